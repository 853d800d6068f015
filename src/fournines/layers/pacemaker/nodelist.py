"""Change the members of a running Corosync by a reload, and keep Pacemaker's list of nodes in step.

A restart cannot do that: it needs every other member to be connected, and the survivor of a pair would stop
all services and then wait for its peer. Sources: corosync-cfgtool(8); Pacemaker Administration, adding and
removing cluster nodes.
"""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.predicate import All, Fact, Not, Predicate, Surely, Test
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Gate, LiveChange, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import arbitrator, artifacts
from fournines.layers.pacemaker.answers import QUORUM

RUNNING, STALE = "membership.nodelist", "membership.stale_nodes"
PURGE = "membership: remove former members from Pacemaker"
_SEEN_S = 60.0
_HOST = "quorum.device.net.host"
_READ = f'corosync-cmapctl -b nodelist.node. runtime.members. {_HOST} && echo --- && cat "$1"'
_KEY = re.compile(r"^(\S+) \(\w+\) = (.*)$", re.MULTILINE)
_RELOADABLE = re.compile(r"^nodelist \{$.*?^\}$|^ +host: \S+$", re.MULTILINE | re.DOTALL)
# A reload refuses another address for a known node id. So the joining nodes are first left out, with the file
# on standard input. The quorum device reads its server's address only when it starts.
_RELOAD = f"""set -e; host() {{ corosync-cmapctl -g {_HOST} 2>/dev/null || true; }}
before=$(host); cp -p "$1" "$1.next"; cat >"$1.part"; chmod 644 "$1.part"
mv "$1.part" "$1"; corosync-cfgtool -R; mv "$1.next" "$1"; corosync-cfgtool -R
[ "$(host)" = "$before" ] || systemctl restart {arbitrator.QDEVICE_UNIT}"""
# The names of Pacemaker's nodes whose id is not among the arguments.
_STALE = r"""nodes=$(cibadmin --query --scope nodes) || exit
echo "$nodes" | sed -n 's/.*<node id="\([0-9]*\)" uname="\([^"]*\)".*/\1 \2/p' |
while read -r id name; do case " $* " in *" $id "*) ;; *) echo "$name";; esac; done"""


@dataclass(frozen=True, slots=True)
class Nodelist:
    """What a running Corosync knows of its nodes."""

    nodes: frozenset[tuple[str, str, str, str]]
    """The id, the name and the two addresses of each."""
    connected: frozenset[str]
    """The ids of the present members."""
    arbitrator: str
    """Its address, or empty."""
    rest: str
    """A hash of the other settings in its file."""


def _rest(text: str) -> str:
    return hashlib.sha256(_RELOADABLE.sub("", text).encode()).hexdigest()


def parse_nodelist(reply: JsonValue) -> Nodelist:
    """From the keys of ``corosync-cmapctl``, followed by corosync.conf."""
    printed, found, text = replies.stdout(reply).partition("---\n")
    keys = dict(_KEY.findall(printed))
    entries = [key.removesuffix("nodeid") for key in keys
               if re.fullmatch(r"nodelist\.node\.\d+\.nodeid", key)]
    if not (found and entries):
        raise Unreadable("Corosync is not running")
    return Nodelist(
        frozenset((keys[f"{each}nodeid"], keys.get(f"{each}name", ""), keys.get(f"{each}ring0_addr", ""),
                   keys.get(f"{each}ring1_addr", "")) for each in entries),
        frozenset(key.split(".")[2] for key, value in keys.items()
                  if key.startswith("runtime.members.") and key.endswith(".status") and value == "joined"),
        keys.get(_HOST, ""), _rest(text))


def probes(site: Site) -> tuple[Probe, ...]:
    """Both have no value where Corosync or Pacemaker does not run."""
    read = Run(("sh", "-c", _READ, "sh", artifacts.COROSYNC), check=False)
    return (Probe(RUNNING, dict.fromkeys(site.controllers, read), parse_nodelist),
            Probe(STALE, dict.fromkeys(site.controllers, _with_ids(site, _STALE)), replies.words))


def _with_ids(site: Site, script: str) -> Run:
    ids = (str(artifacts.node_id(site.cluster, node)) for node in site.cluster.controllers)
    return Run(("sh", "-c", script, "sh", *ids))


def _only_members_differ(desired: Nodelist, joining: frozenset[str], new_arbitrator: bool) -> Predicate:
    """The running Corosync differs from ``desired``, and only in nodes that are not connected.

    With ``new_arbitrator``, the arbitrator was reinstalled, so its vote is not counted on now."""
    def judge(running: Nodelist, _node: str) -> Judgement:
        changed = sorted({name for _, name, _, _ in running.nodes ^ desired.nodes})
        moved = running.arbitrator != desired.arbitrator
        if moved:
            changed.append("the arbitrator")
        dropped = {entry[0] for entry in running.nodes if entry not in desired.nodes or entry[1] in joining}
        applies = (bool(changed) and running.rest == desired.rest and not dropped & running.connected
                   and (new_arbitrator or not moved))
        said = ", ".join(changed) or "no node"
        return Judgement(applies, f"Corosync's list of nodes differs for {said}", seen=said)

    return Check(RUNNING, Nodelist, "only nodes that are not connected have changed", judge)


def desired_nodelist(site: Site) -> Nodelist:
    """That of the cluster file."""
    cluster, second = site.cluster, "replication" in site.cluster.networks
    return Nodelist(
        frozenset((str(artifacts.node_id(cluster, node)), node.name, str(node.management),
                   str(node.replication) if second else "") for node in cluster.controllers),
        frozenset(), arbitrator.address_of(site), _rest(artifacts.corosync_text(site)))


def live_change(site: Site) -> LiveChange:
    """For the service of Corosync."""
    new_arbitrator = not site.joining.isdisjoint(arbitrator.nodes(site))
    interim = artifacts.corosync_text(site, without=site.joining)
    applies = _only_members_differ(desired_nodelist(site), site.joining, new_arbitrator)
    return LiveChange(artifacts.COROSYNC, applies,
                      (Run(("sh", "-c", _RELOAD, "sh", artifacts.COROSYNC), stdin=interim),),
                      "only its list of nodes changes, which needs no restart", Gate(_loaded(site), _SEEN_S))


def purge(site: Site, needs: tuple[str, ...]) -> Step:
    """Pacemaker keeps a node that Corosync has dropped, and refuses its name under another id."""
    remove = _with_ids(site, f'for name in $({_STALE}); do crm_node --force --remove "$name" || exit; done')
    return Step(PURGE, On.ROLLING, dict.fromkeys(site.established, (remove,)),
                why="their node ids are no longer in Corosync's list",
                unless=Not(Surely(Fact(STALE, "", Test.NE, ()))), only_if=_loaded(site),
                refusal="bring members back until they have quorum, then apply again",
                until=Gate(Fact(STALE, "", Test.EQ, ()), _SEEN_S), needs=needs)


def _loaded(site: Site) -> Predicate:
    return All((Fact(RUNNING, "nodes", Test.EQ, desired_nodelist(site).nodes), Fact(QUORUM, "quorate")))
