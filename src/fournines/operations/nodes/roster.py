"""The record of which nodes belong to the running cluster, and how the cluster file differs from it.

The nodes alone cannot tell a new node from a reinstalled one, and the cluster file no longer has the
addresses of a node that left it. So every controller and arbitrator keeps this record, and the highest serial
number is valid. It is empty until the first apply has run all its steps.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from ipaddress import IPv4Address
from typing import TYPE_CHECKING

from fournines.blueprint import replies
from fournines.blueprint.node_names import name_list
from fournines.blueprint.requests import Failed, FileFacts, JsonValue, ReadFile, WriteFile
from fournines.blueprint.snapshot import Absent, Probe, Unreadable
from fournines.cluster.topology import COMPUTE, CONTROLLER, Cluster, Node, Reach
from fournines.engine.observe import observe_twice
from fournines.engine.steps.service_steps import STAMPS
from fournines.errors import Refused, RequestFailed, Unreachable
from fournines.findings import Finding, Severity
from fournines.formats.document import notice
from fournines.layers.host.artifacts import HOSTS_FILE

if TYPE_CHECKING:
    from fournines.engine.compile import Blueprint
    from fournines.transport.node import Node as Connection

FILE, PROBE = "/var/lib/fournines/members.json", "members.roster"
BLANK, DEPLOYED, FOREIGN = "blank", "deployed", "deployed with another secret store"
_MARKS, _NAMES = "members.marks", "members.host names"


@dataclass(frozen=True, slots=True)
class Roster:
    """The nodes that have been let into the cluster."""

    serial: int = 0
    nodes: tuple[Node, ...] = ()
    """With their addresses, roles and logins only."""
    joining: frozenset[str] = frozenset()
    """Those of them for which no apply has run all its steps yet."""
    vip: str = ""
    """The address through which the services reach one another. An earlier version did not record it."""

    def next(self, nodes: Collection[Node], joining: Collection[str], vip: str = "") -> Roster:
        """The record that follows this one, or this one if nothing differs."""
        entries = tuple(Node(node.name, dict(node.addresses), arbitrator=node.arbitrator, reach=node.reach,
                             roles=node.roles, fqdn=node.fqdn) for node in nodes)
        changed = Roster(self.serial, entries, frozenset(joining).intersection(node.name for node in nodes),
                         vip or self.vip)
        return self if changed == self and self.serial else replace(changed, serial=self.serial + 1)

    def request(self) -> WriteFile:
        """Writes it on a node."""
        nodes = [{"name": node.name, "addresses": {name: str(each) for name, each in node.addresses.items()},
                  "roles": node.roles, "arbitrator": node.arbitrator, "reach": asdict(node.reach),
                  "fqdn": node.fqdn, "joining": node.name in self.joining} for node in self.nodes]
        data = {"serial": self.serial, "nodes": nodes, "vip": self.vip}
        return WriteFile(FILE, json.dumps(data).encode() + b"\n", 0o600)


def parse_roster(reply: JsonValue) -> Roster:
    """The serial number is 0 if the node has no record."""
    if (stored := replies.content(reply)) is None:
        return Roster()
    try:
        data = json.loads(stored)
        nodes = tuple(Node(str(each["name"]),
                           {name: IPv4Address(text) for name, text in each["addresses"].items()},
                           arbitrator=bool(each["arbitrator"]), reach=Reach(**each["reach"]),
                           roles=tuple(each["roles"]), fqdn=str(each["fqdn"])) for each in data["nodes"])
        return Roster(int(data["serial"]), nodes,
                      frozenset(each["name"] for each in data["nodes"] if each["joining"]),
                      str(data.get("vip", "")))
    except (ValueError, KeyError, TypeError, AttributeError):
        raise Unreadable(f"{FILE} is not a list of members") from None


def probe(nodes: Collection[str]) -> Probe:
    """Its value is a ``Roster``."""
    return Probe(PROBE, dict.fromkeys(nodes, ReadFile(FILE, 16 << 20)), parse_roster)


@dataclass(frozen=True, slots=True)
class Survey:
    """The cluster file compared with the valid record. Names are in the order of the file."""

    cluster: Cluster
    roster: Roster
    copies: Mapping[str, object]
    """The record on each reachable controller and arbitrator."""
    blank: frozenset[str]
    """The nodes on which nothing has been deployed."""
    deployed: frozenset[str]
    """The nodes on which this cluster has been deployed."""
    gone: Mapping[str, str]
    """Why each unreachable node is unreachable."""

    @property
    def recorded(self) -> dict[str, Node]:
        """The nodes in the record, by name."""
        return {node.name: node for node in self.roster.nodes}

    @property
    def new(self) -> tuple[Node, ...]:
        """The nodes that the file adds to a running cluster."""
        recorded = self.recorded
        return tuple(node for node in self.cluster.nodes if recorded and node.name not in recorded)

    @property
    def joining(self) -> frozenset[str]:
        """The nodes that the next apply brings into the cluster, or into a further role."""
        recorded = self.recorded
        promoted = (node.name for node in self.cluster.nodes
                    if node.name in recorded and not set(node.roles) <= set(recorded[node.name].roles))
        return self.roster.joining.union((node.name for node in self.new), promoted)

    @property
    def reinstalled(self) -> tuple[str, ...]:
        """The members that have become blank."""
        members = self.recorded.keys() - self.roster.joining
        return tuple(node.name for node in self.cluster.nodes
                     if node.name in members and node.name in self.blank)

    @property
    def departed(self) -> tuple[str, ...]:
        """The recorded nodes that the file no longer has."""
        names = {node.name for node in self.cluster.nodes}
        return tuple(name for name in self.recorded if name not in names)

    @property
    def vip(self) -> str:
        """The address of the file's internal VIP, if it has VIPs."""
        return str(self.cluster.service_vip.address) if self.cluster.vips else ""

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The differences that an apply must not act on."""
        return tuple(Finding(Severity.ERROR, *words) for words in self._differences())

    @property
    def unrecorded_vip(self) -> tuple[Finding, ...]:
        """Refuses another VIP. For a cluster without a record of the applied file, which a move needs."""
        was = self.roster.vip
        return (Finding(Severity.ERROR, f"the internal VIP cannot change from {was} to {self.vip} yet",
                        f"the controllers have no record of the applied file. Apply once with {was}"),
                ) if self.vip and was not in ("", self.vip) else ()

    def _differences(self) -> Iterator[tuple[str, str]]:
        if names := self.reinstalled:
            yield (f"reinstalled, but still a member for the other nodes: {name_list(names)}",
                   f"run fournines node replace {' '.join(names)}")
        # An apply removes an arbitrator, which holds no data.
        if names := tuple(name for name in self.departed if not self.recorded[name].arbitrator):
            yield (f"no longer in the cluster file, but still a member: {name_list(names)}",
                   f"run fournines node remove {' '.join(names)}, or restore the entry in the file")
        if used := [node.name for node in self.new if node.name in self.deployed]:
            yield (f"removed from the cluster earlier, and not reinstalled since: {name_list(used)}",
                   "reinstall the operating system there, so that no outdated data enters the cluster")
        recorded = self.recorded
        if demoted := [node.name for node in self.cluster.nodes if not node.has(CONTROLLER)
                       and node.name in recorded and recorded[node.name].has(CONTROLLER)]:
            yield (f"a running controller cannot give up that role: {name_list(demoted)}",
                   "take it out of the file, run fournines node remove, reinstall it, and add it again")
        # A node whose first apply never reached it may have been recorded with a mistake.
        unused = self.blank | (self.roster.joining - self.deployed)
        running = [(recorded[node.name], node) for node in self.cluster.nodes
                   if node.name in recorded and node.name not in unused]
        if dropped := [now.name for was, now in running if was.has(COMPUTE) and not now.has(COMPUTE)]:
            yield (f"a running compute cannot give up that role: {name_list(dropped)}",
                   "its instances would be cut off. Restore the role, or run fournines node drain, take the "
                   "node out of the file, run fournines node remove, reinstall it, and add it again")
        for was, now in running:
            for network, address in now.addresses.items():
                if (former := was.addresses.get(network, address)) != address:
                    yield (f"{now.name} was deployed with the {network} address {former}, and the file has "
                           f"{address}",
                           f"the other nodes would cut it off. Write {former} again, or reinstall it with "
                           f"the new address and run fournines node replace {now.name}")

    def begun(self) -> Roster:
        """The record while an apply runs."""
        return self.roster.next((*self.roster.nodes, *self.new), self.joining)

    def finished(self, skipped: Collection[str]) -> Roster:
        """The record after an apply has run all its steps, except on the ``skipped`` nodes."""
        members = self.recorded.keys() - self.joining
        return self.begun().next(self.cluster.nodes, set(skipped) - members, self.vip)


async def survey(cluster: Cluster, blueprint: Blueprint, nodes: Mapping[str, Connection]) -> Survey:
    """Read the record, and find the blank nodes. Raises ``Refused`` if a node's answer is unreadable."""
    voters = [node.name for node in cluster.voters]
    names = [node.name for node in cluster.nodes]
    found = await observe_twice({name: nodes[name] for name in names},
                                (probe(voters), marks_probe(blueprint, names)))
    for name, values in found.values.items():
        if problem := next((each for each in values.values() if isinstance(each, Absent)), None):
            raise Refused(f"{name}: cannot tell which nodes are members: {problem.reason}",
                          hint=f"check the node. If {FILE} is damaged there, remove it")
    marks = found.known(_MARKS)
    deployed = frozenset(name for name, mark in marks.items() if mark == DEPLOYED)
    copies = found.known(PROBE)
    valid = max((each for name, each in copies.items() if name in deployed and isinstance(each, Roster)),
                key=lambda each: each.serial, default=Roster())
    if not valid.serial and (observers := [name for name in voters if name in deployed]):
        valid = await _unrecorded(cluster, {name: nodes[name] for name in observers})
    # A node without services may never get a mark.
    stamped = {name for by_node in blueprint.stamps.values() for name in by_node}
    blank = frozenset(name for name, mark in marks.items() if mark == BLANK and name in stamped)
    gone = {name: str(why) for name, why in found.gone.items()}
    return Survey(cluster, valid, copies, blank, deployed, gone)


def marks_probe(blueprint: Blueprint, nodes: Collection[str]) -> Probe:
    """Whether each node is ``BLANK``, ``DEPLOYED`` or ``FOREIGN``."""
    ours = {item.path: item.sha256 for item in blueprint.files[blueprint.nodes[0]] if item.claims}

    def parse(reply: JsonValue) -> str:
        if not isinstance(reply, dict):
            raise Unreadable("no table of files")
        if owned := [facts.get("sha256") == ours[path] for path, facts in reply.items()
                     if path in ours and isinstance(facts, dict)]:
            return DEPLOYED if all(owned) else FOREIGN
        return BLANK if reply.get(STAMPS) is None else DEPLOYED

    return Probe(_MARKS, dict.fromkeys(nodes, FileFacts((*ours, STAMPS))), parse)


async def _unrecorded(cluster: Cluster, observers: Mapping[str, Connection]) -> Roster:
    """The members of a cluster that an earlier version deployed: the nodes in a controller's /etc/hosts."""
    def parse(reply: JsonValue) -> frozenset[str]:
        text = (replies.content(reply) or b"").decode(errors="replace")
        return frozenset(text.split() if text.startswith(notice()) else ())

    hosts = Probe(_NAMES, dict.fromkeys(observers, ReadFile(HOSTS_FILE)), parse)
    found = await observe_twice(observers, (hosts,))
    listed = [each for each in found.known(_NAMES).values() if isinstance(each, frozenset)]
    members = [node for node in cluster.nodes if any(node.name in each for each in listed)]
    return replace(Roster().next(members, ()), serial=0)


async def record(roster: Roster, surveyed: Survey, nodes: Mapping[str, Connection]) -> None:
    """Write the record on every controller and arbitrator that had another."""
    async def write(name: str) -> None:
        with suppress(Unreachable):   # the others have the higher serial number
            if isinstance(reply := (await nodes[name].ask([request]))[0], Failed):
                raise RequestFailed(name, f"{request.describe()}: {reply.reason}")

    request = roster.request()
    await asyncio.gather(*(write(name) for name, copy in surveyed.copies.items() if copy != roster))
