"""Take members out of OVN's two Raft databases, and delete the chassis of removed nodes."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, Not, OnAny, OnEvery, Test
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import GATEWAY, Node
from fournines.layers.common import backends
from fournines.layers.common.departure import Departure, Split
from fournines.layers.common.layer import Site
from fournines.layers.ovn import chassis, health
from fournines.layers.ovn.central import DATABASES, SOUTHBOUND, OvnDatabase

CHASSIS = "ovn.chassis names"
_SBCTL = ("ovn-sbctl", "--db=unix:/var/run/ovn/ovnsb_db.sock", "--no-leader-only", "--timeout=20")
_LIST = Run((*_SBCTL, "--bare", "--columns=name", "list", "Chassis"))


def parse_chassis(reply: JsonValue) -> frozenset[str]:
    """The names of all chassis."""
    return frozenset(replies.words(reply))


def forget(site: Site, departure: Departure) -> Work:
    """A reinstalled node keeps its chassis, which ovn-controller takes over by name."""
    members = departure.split(backends.raft_members(departure.before))
    work = Work(requires=(*(members.majority(f"the OVN {each.title} database", health.is_member(each))
                            for each in DATABASES if members.leaving), *_gateway_stays(departure)))
    for node in members.leaving:
        work = work.then(Work(tuple(_kick(site, members, each, node) for each in DATABASES)))
    removed = () if departure.returns else departure.split(chassis.nodes(departure.before)).names
    return work.then(delete_chassis(members, removed)) if removed else work


def delete_chassis(members: Split, removed: tuple[str, ...]) -> Work:
    """Neutron then gives their routers to other gateways."""
    delete = members.step(
        f"ovn: delete the chassis of {name_list(removed)}", "the other chassis keep tunnels to it",
        lambda _: tuple(Run((*_SBCTL, "--if-exists", "chassis-del", name)) for name in removed),
        done=All(tuple(Not(Fact(CHASSIS, test=Test.HAS, desired=name)) for name in removed)),
        healthy=health.is_member(SOUTHBOUND))
    return Work((delete,), (Probe(CHASSIS, dict.fromkeys(members.staying, _LIST), parse_chassis),))


def forget_neighbours(members: Split) -> Work:
    """For another site, where the external network's router has another MAC address."""
    flush = (Run((*_SBCTL, "--all", "destroy", "MAC_Binding")),)
    return Work((Step("ovn: forget the routers' neighbours", On.FIRST, dict.fromkeys(members.staying, flush),
                      "they were learned at the other site", only_if=health.is_member(SOUTHBOUND),
                      refusal="see fournines status, then run the command again"),))


def _gateway_stays(departure: Departure) -> tuple[Invariant, ...]:
    gateways = departure.split(departure.before.with_role(GATEWAY))
    if set(gateways.names).isdisjoint(departure.running):
        return ()
    return (Invariant("another gateway can take over the routers",
                      OnAny(gateways.staying, All((health.SWITCH_RUNS, health.CONNECTED))),
                      "bring another gateway back, or add one first"),)


def _kick(site: Site, members: Split, database: OvnDatabase, node: Node) -> Step:
    address = database.raft_address(node, encrypted=bool(site.cluster.tls.backends))
    kick = Run(("ovn-appctl", "--timeout=20", "-t", database.control, "cluster/kick", database.schema,
                address))
    return members.step(
        f"ovn: remove {node.name} from the {database.title} database",
        "the others count it towards their majority, and refuse another member at its address",
        lambda _: (kick,), done=OnEvery(members.staying, Not(health.lists(database, address))),
        healthy=All((health.is_member(database), health.lists(database, address))))
