#!/usr/bin/python3 -IS
"""A fence agent that switches nothing. It is the first device of each fencing level of a compute, and fails
the level if fencing would make an outage larger.

Pacemaker runs it on one member, whose own link may be the broken one. So it asks all members: it raises the
number in the attribute QUESTION, and the monitor of ocf:openstack:compute-reach on each runs

    fence_compute_guard answer NODE

which tries every compute, and puts that number and the silent computes into the attribute ANSWER.
"""

from __future__ import annotations

import json
import socket
import sys
import time
from collections.abc import Mapping, Sequence
from xml.etree.ElementTree import fromstring

from fournines.on_node.lib import polling
from fournines.on_node.lib.commands import run
from fournines.on_node.pacemaker_remote import node_attributes as attributes

QUESTION, ANSWER, MANY_LOST = "fournines-question", "fournines-answer", "fournines-many-lost"
BANS, ANSWERING, PORT = "/usr/lib/fournines/remote_bans.py", "p_compute_reach", 3121
REACH_S, ANSWERS_S, POLL_S, THREADS = 2.0, 15.0, 0.3, 512
SETTLE_S = 60   # links do not all return at once, and the last compute is not a failed one
METADATA = """<?xml version="1.0" ?>
<resource-agent name="fence_compute_guard" shortdesc="Condition for fencing a compute">
<longdesc>Switches nothing. Fails unless a compute is lost to all members, and few others are.</longdesc>
<parameters>
<parameter name="action" unique="0" required="1"><content type="string"/>
<shortdesc lang="en">Fencing action</shortdesc></parameter>
<parameter name="at_most" unique="0" required="1"><content type="integer"/>
<shortdesc lang="en">How many computes may be lost at once</shortdesc></parameter>
<parameter name="racks" unique="0" required="0"><content type="string"/>
<shortdesc lang="en">Groups of computes that may be lost together, as a,b c,d</shortdesc></parameter>
</parameters>
<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="monitor"/>
<action name="metadata"/></actions>
</resource-agent>"""


def responds(address: str, port: int = PORT) -> bool:
    """Whether pacemaker-remote closes a connection that we have closed. The kernel of a hung compute would
    still answer a ping, and accept the connection."""
    try:
        with socket.create_connection((address, port), REACH_S) as link:
            link.shutdown(socket.SHUT_WR)
            link.recv(1)
    except OSError as error:
        return isinstance(error, ConnectionResetError)
    return True


def answer(member: str) -> None:
    """Computes are tried only for a new question, because each attempt is an error in their logs."""
    number = attributes.latest(QUESTION)[0]
    if number <= attributes.numbered(attributes.values(ANSWER).get(member, "0"))[0]:
        return
    from concurrent.futures import ThreadPoolExecutor  # slow to import, and most runs end above

    computes = survey()[0]
    with ThreadPoolExecutor(THREADS) as pool:
        reached = pool.map(responds, computes.values())
        silent = [name for name, does in zip(computes, reached, strict=True) if not does]
    attributes.update(ANSWER, " ".join((str(number), *silent)))


def survey() -> tuple[dict[str, str], set[str]]:
    """The computes' addresses, and the members that can answer."""
    resources, status = (fromstring(run(*argv)) for argv in (  # noqa: S314 - from root's tools
        ("cibadmin", "--query", "--scope=resources"), ("crm_mon", "--one-shot", "--output-as=xml")))
    online = {each.get("name") for each in status.iterfind("nodes/node[@online='true'][@unclean='false']")}
    addresses = {}
    for remote in resources.iterfind("*[@type='remote']"):
        for pair in remote.iterfind("instance_attributes/nvpair[@name='server']"):
            addresses[remote.get("id", "")] = pair.get("value", "")
    answering: set[str] = set()
    for resource in status.iterfind("resources//resource"):
        if resource.get("id", "").partition(":")[0] == ANSWERING:
            answering.update(node.get("name", "") for node in resource.iterfind("node"))
    return addresses, answering & online


def ask(members: set[str]) -> dict[str, set[str] | None]:
    """By member: the computes that it cannot reach now, or None if it has not answered."""
    number = max(attributes.latest(QUESTION)[0], attributes.latest(ANSWER)[0]) + 1
    attributes.update(QUESTION, str(number))
    for _ in polling.attempts(ANSWERS_S, POLL_S):
        said = {member: attributes.numbered(value) for member, value in attributes.values(ANSWER).items()}
        fresh = {member: set(silent.split()) for member, (its, silent) in said.items() if its >= number}
        if members <= fresh.keys():
            break
    return {member: fresh.get(member) for member in members}


def in_service() -> set[str]:
    """The computes that are not fenced, drained or shut down."""
    return {name for name, each in json.loads(run(BANS, "states")).items()
            if each["state"] != "offline" and not each["ban"]}


def objection(target: str, at_most: int, racks: Sequence[set[str]] = ()) -> str:
    """Why the compute must not be fenced now. Empty if it may be.

    More than ``at_most`` may be lost if they share one of the ``racks``, and no member has lost another."""
    views = ask(survey()[1])
    silent = {member: view for member, view in views.items() if view is not None}
    if not views or len(silent) < len(views):
        who = ", ".join(sorted(views.keys() - silent.keys())) or "any controller"
        return f"{ANSWERING} has not told whether {who} reaches it"
    computes, now = in_service() | {target}, int(time.time())
    lost = computes.intersection(*silent.values())
    doubtful = computes.intersection(set().union(*silent.values()))
    are_too_many = len(lost) > at_most and not any(doubtful <= rack for rack in racks)
    if are_too_many:
        attributes.update(MANY_LOST, str(now))
    if target not in lost:
        return f"it still answers {', '.join(sorted(each for each in silent if target not in silent[each]))}"
    if are_too_many:
        return (f"{len(lost)} computes are lost at once, and fence_at_most is {at_most}: that is taken for a "
                "network fault")
    if abs(now - attributes.latest(MANY_LOST)[0]) < SETTLE_S:
        return f"more computes than fence_at_most were lost less than {SETTLE_S} s ago"
    return "no other compute could take its instances" if lost == computes else ""


def act(options: Mapping[str, str]) -> int:
    """The exit status. Pacemaker turns a reboot by several devices into off and on. It asks for a reboot only
    if this device stands alone, and success would then pass for fencing."""
    action = options.get("action")
    if action == "metadata":
        print(METADATA)
    if action != "off":
        return 0 if action in ("metadata", "monitor", "on") else 1
    target = options["nodename"]
    racks = [set(rack.split(",")) for rack in options.get("racks", "").split()]
    reason = objection(target, int(options["at_most"]), racks)
    attributes.update(attributes.REFUSED + target, f"{int(time.time())} {reason}".strip())
    if reason:
        print(f"{target} is not fenced, because {reason}", file=sys.stderr)
    return 1 if reason else 0


if __name__ == "__main__":
    if sys.argv[1:2] == ["answer"]:
        answer(sys.argv[2])
    else:
        sys.exit(act(dict(line.strip().partition("=")[::2] for line in sys.stdin)))
