"""Probes and invariants for HAProxy, Keepalived and the VIPs."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant, Listener, Members, Singleton, Spread
from fournines.blueprint.drained import InService, UnlessDrained
from fournines.blueprint.predicate import (
    Agree,
    All,
    Answers,
    Evaluation,
    Fact,
    OnEvery,
    OnExactly,
    Predicate,
    Test,
)
from fournines.blueprint.reasons import about, overall
from fournines.blueprint.requests import JsonValue, ReadFile, Run, UnixAsk
from fournines.blueprint.snapshot import Gone, Probe, Snapshot, Unreadable
from fournines.cluster.topology import Vip
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import haproxy_config, keepalived_config
from fournines.layers.haproxy.keepalived_config import instance_vips

HAPROXY, VIPS, VRRP = "loadbalancer.haproxy", "loadbalancer.vips", "loadbalancer.vrrp"
# HAProxy's management guide, 9.3. The statistics cover only servers.
_ITSELF, _SERVERS = "show info", "show stat -1 4 -1"


@dataclass(frozen=True, slots=True)
class Balancer:
    """The state of one HAProxy."""

    down: tuple[str, ...]
    """Servers, as ``listener/member``, that are down or have weight 0."""
    empty: tuple[str, ...]
    """Listeners with no server up."""
    active: Mapping[str, str]
    """For each single-server listener, the server in use, or empty."""
    unknown: tuple[str, ...] = ()
    """Listeners that the running configuration lacks."""
    configuration: str = ""
    """The running configuration's ``haproxy_config.digest``, or empty if Fournines did not write it."""


def parse_haproxy(reply: JsonValue, listeners: Sequence[Listener]) -> Balancer:
    """Parse the output of ``show info``, ``show stat`` and one ``show table`` per single-server listener."""
    answer = UnixAsk.answer(reply).decode("utf-8", "replace")
    itself, found, rest = answer.partition("# pxname,")
    if not found:
        raise Unreadable("not HAProxy's statistics")
    statistics, *tables = rest.split("# table: ")
    # For a listener that it does not have yet, HAProxy adds the line "No such table".
    rows = [row for row in csv.DictReader(io.StringIO(f"pxname,{statistics.strip()}")) if row["status"]]
    up = {(row["pxname"], row["svname"]): row["status"].startswith("UP") for row in rows}
    useless = {(row["pxname"], row["svname"]) for row in rows if row["weight"] == "0"}
    chosen = {table.partition(",")[0]: _entry(table) for table in tables}
    active = {listener.name: _active(listener, chosen.get(listener.name, ""), up)
              for listener in listeners if listener.spread is Spread.ONE_ACTIVE}
    desired = [(listener.name, member) for listener in listeners for member in listener.members]
    return Balancer(
        down=tuple(f"{listener}/{member}" for listener, member in desired
                   if not up.get((listener, member)) or (listener, member) in useless),
        empty=tuple(listener.name for listener in listeners
                    if not any(up.get((listener.name, member)) for member in listener.members)),
        active=active,
        unknown=tuple(listener.name for listener in listeners
                      if not any((listener.name, member) in up for member in listener.members)),
        configuration=_configuration(itself))


def _configuration(itself: str) -> str:
    """The digest in the description."""
    found = re.search(r"^description: configuration (\w+)$", itself, re.MULTILINE)
    return found[1] if found else ""


def _entry(table: str) -> str:
    """The server in a single-entry stick table. Empty until a client has connected."""
    found = re.search(r"\bserver_key=(\S+)", table)
    return found[1] if found else ""


def _active(listener: Listener, chosen: str, up: Mapping[tuple[str, str], bool]) -> str:
    """Where the next connection goes: the chosen server if it is up, else the first that is."""
    alive = [member for member in listener.members if up.get((listener.name, member))]
    return chosen if chosen in alive else next(iter(alive), "")


def parse_addresses(reply: JsonValue, vips: Mapping[str, Vip]) -> tuple[str, ...]:
    """Names of the VIPs among the node's addresses, from the one-line output of ip(8)."""
    held = set(re.findall(r"\binet ([0-9.]+)/", replies.stdout(reply)))
    return tuple(name for name, vip in vips.items() if str(vip.address) in held)


def parse_vrrp(reply: JsonValue) -> str:
    """MASTER, BACKUP or FAULT, as Keepalived last recorded it."""
    return noted(reply, "Keepalived is not running, or has no VRRP state yet")


def noted(reply: JsonValue, missing: str) -> str:
    """The line in a state file. Raises Unreadable with ``missing`` if there is no file."""
    content = replies.content(reply)
    if content is None:
        raise Unreadable(missing)
    return content.decode("ascii", "replace").strip()


def probes(site: Site) -> tuple[Probe, ...]:
    """Two cheap probes per controller, and one for each VRRP instance."""
    listeners = site.exchange.listeners
    tables = [f"show table {each.name}" for each in listeners if each.spread is Spread.ONE_ACTIVE]
    question = f"{';'.join((_ITSELF, _SERVERS, *tables))}\n".encode()
    vips = site.free_vips
    return (
        Probe(HAPROXY, {name: UnixAsk(haproxy_config.SOCKET, question) for name in site.controllers},
              lambda reply: parse_haproxy(reply, listeners)),
        Probe(VIPS, {name: Run(("ip", "-4", "-o", "address", "show"), timeout_s=5.0)
                     for name in site.controllers}, lambda reply: parse_addresses(reply, vips)),
        *(Probe(f"{VRRP}.{vip}", {name: ReadFile(f"{keepalived_config.STATES}/{vip}")
                                  for name in holders(site, vip)}, parse_vrrp)
          for vip in instance_vips(site)),
    )


def holders(site: Site, vip: str) -> tuple[str, ...]:
    """The controllers that can hold the VIP."""
    network = site.free_vips[vip].network
    return tuple(node.name for node in site.cluster.controllers if network in node.addresses)


def holds(vip: str) -> Predicate:
    """The node has the VIP on one of its interfaces."""
    return Fact(VIPS, test=Test.HAS, desired=vip)


def takes_part(site: Site, node_vips: Sequence[str]) -> Predicate:
    """Keepalived runs on the node and is master or backup for these VIPs."""
    return All(tuple(Fact(f"{VRRP}.{vip}", test=Test.IN, desired=("MASTER", "BACKUP")) for vip in node_vips))


def runs_with_desired(site: Site) -> Predicate:
    """The node's HAProxy runs its desired configuration.

    A response alone does not show that, because a failed reload leaves the old process running."""
    desired = {node.name: haproxy_config.digest(site, node) for node in site.cluster.controllers}

    def judge(balancer: Balancer, node: str) -> Judgement:
        is_desired = balancer.configuration == desired[node]
        which = "the desired" if is_desired else "another"
        return Judgement(is_desired, f"HAProxy runs {which} configuration", seen=balancer.configuration)

    return Check(HAPROXY, Balancer, "HAProxy runs the desired configuration", judge, fact="configuration")


@dataclass(frozen=True, slots=True)
class RoutedByHolder:
    """The VIP holder's HAProxy sends ``listener`` to this node. Unknown unless there is exactly one holder.
    """

    listener: Listener
    holders: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        holding = holds(self.listener.vip)
        # Every HAProxy is read, so that ``consulted`` finds their probes without knowing the holder.
        routes = Fact(HAPROXY, f"active.{self.listener.name}", desired=node)
        evaluated = {each: routes.evaluate(snapshot, each) for each in self.holders}
        having = [each for each in self.holders if holding.evaluate(snapshot, each).truth is True]
        if len(having) != 1:
            return Evaluation(None, overall(f"{len(having)} nodes hold the VIP {self.listener.vip}"))
        return evaluated[having[0]]

    def __str__(self) -> str:
        return f"the holder of {self.listener.vip} sends {self.listener.name} here"


@dataclass(frozen=True, slots=True)
class Balanced:
    """Every running HAProxy sends requests to this node again.

    That happens a check or two after the node itself is healthy. Restarting the next node sooner would leave
    clients one server short. A HAProxy that is not running, or lacks the listener, is ignored."""

    listener: str
    balancers: tuple[str, ...]
    joining: frozenset[str] = frozenset()
    """Not awaited, because the HAProxies learn their addresses only after the back ends have started."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        if node in self.joining:
            return Evaluation(True, overall(f"{node} is joining"))
        seen = [self._seen_by(snapshot, each, node) for each in self.balancers]
        consulted = tuple(fact for item in seen for fact in item.consulted)
        for truth in (False, None):
            if reasons := tuple(reason for item in seen if item.truth is truth for reason in item.reasons):
                return Evaluation(truth, reasons, consulted)
        return Evaluation(True, overall(f"every HAProxy sends {self.listener} to {node}"), consulted)

    def _seen_by(self, snapshot: Snapshot, balancer: str, node: str) -> Evaluation:
        view = snapshot.value(balancer, HAPROXY)
        if not isinstance(view, Balancer):
            unknown = isinstance(view, Gone)
            return Evaluation(None if unknown else True, about(balancer, f"{HAPROXY}: {view}"),
                              ((balancer, HAPROXY, str(view)),))
        member = f"{self.listener}/{node}"
        down = member in view.down and self.listener not in view.unknown
        return Evaluation(not down, about(balancer, f"HAProxy has {member} marked down"),
                          ((balancer, f"{HAPROXY}.down", str(view.down)),))

    def __str__(self) -> str:
        return f"every HAProxy sends {self.listener} to it"


@dataclass(frozen=True, slots=True)
class SeesAllUp:
    """The node's HAProxy has no server down, except those on drained nodes."""

    members: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        drained = tuple(f"/{each}"
                        for each in self.members if not InService().evaluate(snapshot, each).truth)
        view = snapshot.value(node, HAPROXY)
        expected = tuple(each for each in view.down if each.endswith(drained)) \
            if isinstance(view, Balancer) else ()
        return Fact(HAPROXY, "down", desired=expected).evaluate(snapshot, node)

    def __str__(self) -> str:
        return f"{HAPROXY}.down is empty"


@dataclass(frozen=True, slots=True)
class ReachesServers:
    """The node's HAProxy has a server for every listener for which another HAProxy has one. If none has, the
    service is at fault."""

    balancers: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        views = {each: snapshot.value(each, HAPROXY) for each in self.balancers}
        own = views[node]
        if not isinstance(own, Balancer):
            return Evaluation(None, about(node, f"{HAPROXY}: {own}"), ((node, HAPROXY, str(own)),))
        lost = [listener for listener in own.empty
                if any(isinstance(view, Balancer) and listener not in view.empty for view in views.values())]
        because = f"HAProxy reaches no server of {', '.join(lost)}, although others do" if lost else str(self)
        return Evaluation(not lost, about(node, because), ((node, f"{HAPROXY}.empty", str(own.empty)),))

    def __str__(self) -> str:
        return "HAProxy reaches a server of every listener that has one"


def gates(site: Site) -> dict[str, Predicate]:
    """A restarted server is back when every HAProxy has marked it up."""
    return {each.unit: UnlessDrained(Balanced(each.name, site.controllers, site.joining))
            for each in site.exchange.listeners if each.unit}


def singletons(site: Site) -> tuple[Singleton, ...]:
    """The holder of each VIP, and the active server of each single-server listener."""
    single = [each for each in site.exchange.listeners if each.spread is Spread.ONE_ACTIVE]
    return (*(Singleton(f"vip {name}", holds(name), holders(site, name)) for name in site.free_vips),
            *(Singleton(f"{each.name} {'writer' if each.kind == 'database' else 'in use'}",
                        RoutedByHolder(each, holders(site, each.vip)), each.members) for each in single))


def members(site: Site) -> Members:
    """One controller can carry all traffic."""
    vips = tuple(instance_vips(site))
    healthy = All((Answers(HAPROXY), takes_part(site, vips)))
    return Members("loadbalancer", healthy, site.controllers, needs=1, works=ReachesServers(site.controllers))


def _together(site: Site) -> tuple[Invariant, ...]:
    public, service = site.cluster.public_vip, site.cluster.service_vip
    return (Invariant(
        f"the VIPs {public.name} and {service.name} are on the same node",
        OnExactly(1, site.controllers, All((holds(public.name), holds(service.name)))),
        "restart keepalived on the nodes that hold one of them"),
    ) if public in keepalived_config.followers(site, service) and public else ()


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    vips, names = site.free_vips, site.controllers
    one_holder = (Invariant(
        f"exactly one node holds the address {vip.name} ({vip.address})",
        OnExactly(1, site.controllers, holds(vip.name)),
        "if none does, see journalctl -u keepalived on the controllers; if several do, restart keepalived on "
        "all but one") for vip in vips.values())
    ready = (Invariant(
        f"every controller is ready to take over the address {name}",
        OnEvery(holders(site, name), UnlessDrained(takes_part(site, (name,)))),
        "Keepalived is not running there, HAProxy does not respond, or the VIP's link is down: "
        "see systemctl status keepalived haproxy")
        for name in instance_vips(site))
    agreed = (Invariant(
        f"all HAProxies send {each.name} to the same member", Agree(names, HAPROXY, f"active.{each.name}"),
        "check that the HAProxies reach each other's port 10000 on the replication network")
        for each in site.exchange.listeners if each.spread is Spread.ONE_ACTIVE)
    return (
        *one_holder, *ready, *_together(site),
        Invariant("every HAProxy sees every member up", OnEvery(names, SeesAllUp(names)),
                  "check the service that is down, then the network between it and that HAProxy"),
        Invariant("every listener has a member that is up",
                  OnEvery(names, Fact(HAPROXY, "empty", desired=())),
                  "start the service behind it: fournines apply"),
        *agreed,
    )
