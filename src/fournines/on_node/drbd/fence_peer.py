#!/usr/bin/python3
"""DRBD's fence-peer handler: makes sure that the lost peer can neither write nor be promoted.

The kernel calls it through drbdadm while writes or a promotion are blocked. It waits until Pacemaker knows
that the peer is off or healthy, and then adds a constraint against the peer's promotion, which
crm-unfence-peer.sh later removes. Exit codes follow drbd.conf(5): 4 peer banned, 7 peer fenced, 5 local data
outdated, 1 unknown.

The constraint is that of drbd-utils' crm-fence-peer.sh. Unlike that script, it assumes nothing after 90 s
about a node in an unknown state, it recognises a fenced node that is booting (Corosync up, Pacemaker not
yet), and it starts three processes instead of a hundred.

Installed as /usr/lib/fournines/fence_peer.py. Standard library only.
"""

import json
import os
import re
import sys
import syslog
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import Refused

SETTINGS = Path("/etc/fournines/storage.json")
STATE = Path("/proc/drbd")
UNKNOWN, BARRED, TOO_OLD, FENCED = 1, 4, 5, 7
GIVE_UP_S = 86400.0   # blocked writes are safe, and an operator will have noticed by then
POLL_S, TELL_AGAIN_S, TOOL_S = 1.0, 30.0, 5.0
_STATE = re.compile(r"^ *(\d+): cs:\S+ ro:\S+ ds:([^/ ]+)/(\S+)", re.MULTILINE)


@dataclass
class World:
    """The handler's inputs and actions. Tests replace them."""

    cib: Callable[[], Element | None]                   # None without quorum and a DC
    answers: Callable[[], bool]                         # whether the peer's Pacemaker responds
    disks: Callable[[], tuple[str, str]]                # the local and the peer's disk state
    place: Callable[[str], bool]                        # add the constraint; False if it exists
    remove: Callable[[str], None]
    tell: Callable[[str], None]
    now: Callable[[], float] = time.monotonic
    sleep: Callable[[float], None] = time.sleep


def main() -> int:
    volume, minor, peer = (os.environ[name] for name in ("DRBD_RESOURCE", "DRBD_MINOR", "DRBD_PEER"))
    devices = json.loads(SETTINGS.read_text())["devices"]
    clone = next(each["clone"] for each in devices if each["name"] == volume)
    syslog.openlog("fence_peer", syslog.LOG_PID)
    world = World(cib, lambda: node_answers(peer), lambda: disks(STATE.read_text(), int(minor)), place,
                  remove, lambda text: syslog.syslog(f"{volume}: {text}"))
    return fence(world, volume, clone, peer, os.uname().nodename)


def fence(world: World, volume: str, clone: str, peer: str, here: str) -> int:
    """The handler's exit code."""
    name, end = constraint_name(volume, clone), world.now() + GIVE_UP_S
    while found := settled(world, peer, end):
        state, configuration = found
        allowed = allowed_by(configuration, name)
        if refused := refusal(state, *world.disks(), allowed, here):
            answer, why = refused
            world.tell(f"{why} ({peer}, {name})")
            return answer
        if allowed == here or world.place(constraint(name, volume, clone, here)):
            return placed(world, name, peer, state)
        world.sleep(POLL_S)   # the peer was faster, or a DC is being elected
    world.tell(f"{peer} is not known to be off: writes stay blocked until it returns")
    return UNKNOWN


def refusal(state: int, own: str, other: str, allowed: str | None, here: str) -> tuple[int, str] | None:
    """The exit code and the reason if the peer must not be banned, else None."""
    if other == "UpToDate":
        return UNKNOWN, "the peer is connected again and up to date"
    if own != "UpToDate" and (own, state) != ("Consistent", BARRED):
        return TOO_OLD, f"the local replica is {own}, and may lack writes of the peer"
    if allowed is not None and allowed != here:
        return UNKNOWN, f"promotion is already restricted to {allowed or 'an unknown node'}"
    return None


def placed(world: World, name: str, peer: str, state: int) -> int:
    """The exit code once the constraint exists. The constraint is removed if the peer is back."""
    if world.disks()[1] == "UpToDate":
        world.remove(name)
        world.tell(f"{peer} is connected again and up to date: removed {name}")
        return UNKNOWN
    world.tell(f"{peer} is {'fenced' if state == FENCED else 'online, and banned from promotion'}, see "
               f"{name}")
    return state


def settled(world: World, peer: str, end: float) -> tuple[int, Element] | None:
    """Wait until the peer is FENCED or BARRED. Returns that state and the CIB that showed it."""
    told = world.now()
    while True:
        configuration = world.cib()
        state = UNKNOWN if configuration is None else state_of(configuration, peer)
        if configuration is not None and (state == FENCED or (state == BARRED and world.answers())):
            return state, configuration
        if world.now() >= end:
            return None
        if world.now() >= told + TELL_AGAIN_S:
            told = world.now()
            world.tell(f"waiting until {peer} is known to be off, or responds: "
                       f"{said_of(configuration, peer)}")
        world.sleep(POLL_S)


def state_of(configuration: Element, peer: str) -> int:
    """Pacemaker's view of the peer.

    Expected down and not online means fenced or stopped gracefully, even if its Corosync is back
    (determine_online_status_fencing in Pacemaker's lib/pengine/unpack.c). A node that is about to be fenced,
    or was never seen, is UNKNOWN."""
    node = node_state(configuration, peer)
    if node is None or node.get("in_ccm") is None:
        return UNKNOWN
    is_member, is_online = is_set(node.get("in_ccm", "")), is_set(node.get("crmd", ""))
    if is_member and is_online:
        return BARRED
    return FENCED if not is_online and node.get("expected", "down") == "down" else UNKNOWN


def is_set(word: str) -> bool:
    """true or online. Since Pacemaker 2.1.7 the value is a timestamp, or 0."""
    return word in ("true", "online") or (word.isdigit() and int(word) > 0)


def node_state(configuration: Element, peer: str) -> Element | None:
    return next((each for each in configuration.iterfind("status/node_state")
                 if each.get("uname") == peer), None)


def said_of(configuration: Element | None, peer: str) -> str:
    if configuration is None:
        return "no quorum, or no DC"
    node = node_state(configuration, peer)
    return "Pacemaker has no state for it" if node is None else ", ".join(
        f"{name} {node.get(name, 'unknown')}" for name in ("in_ccm", "crmd", "join", "expected"))


def constraint_name(volume: str, clone: str) -> str:
    return f"drbd-fence-by-handler-{volume}-{clone}"


def constraint(name: str, volume: str, clone: str, here: str) -> str:
    """Allow promotion only here. The ids are those of crm-fence-peer.sh, so that crm-unfence-peer.sh
    removes it. That script's role is Master, about which Pacemaker 3 warns."""
    ids = f"drbd-fence-by-handler-{volume}"
    return (f'<rsc_location rsc="{clone}" id="{name}">'
            f'<rule role="Promoted" score="-INFINITY" id="{ids}-rule-{clone}">'
            f'<expression attribute="#uname" operation="ne" value="{here}" id="{ids}-expr-{clone}"/>'
            '</rule></rsc_location>')


def allowed_by(configuration: Element, name: str) -> str | None:
    """The only node that the constraint allows to be promoted, or None without a constraint."""
    found = next((each for each in configuration.iterfind("configuration/constraints/rsc_location")
                  if each.get("id") == name), None)
    if found is None:
        return None
    expression = found.find("rule/expression")
    return "" if expression is None else expression.get("value", "")


# Commands and files


def disks(text: str, minor: int) -> tuple[str, str]:
    """The local and the peer's disk state from /proc/drbd. drbdadm would block on this handler."""
    return next(((own, other) for number, own, other in _STATE.findall(text) if int(number) == minor),
                ("Unconfigured", "DUnknown"))


def cib() -> Element | None:
    """The local copy of the CIB. A query to the DC would hang during an election, and a DC with quorum keeps
    every copy current."""
    try:
        found = ElementTree.fromstring(tool("cibadmin", "--query", "--local"))  # noqa: S314 - root's own tool
    except (Refused, ElementTree.ParseError):
        return None
    return found if found.get("have-quorum") == "1" and found.get("dc-uuid") else None


def node_answers(peer: str) -> bool:
    try:
        return "ok" in re.findall(r"\w+", tool("crmadmin", f"--timeout={TOOL_S:.0f}s", f"--status={peer}"))
    except Refused:
        return False


def place(xml: str) -> bool:
    try:
        tool("cibadmin", "--create", "--scope=constraints", f"--xml-text={xml}")
    except Refused:
        return False
    return True


def remove(name: str) -> None:
    tool("cibadmin", "--delete", f'--xml-text=<rsc_location id="{name}"/>')


def tool(*argv: str) -> str:
    return commands.run(*argv, timeout_s=2 * TOOL_S)


if __name__ == "__main__":
    sys.exit(main())
