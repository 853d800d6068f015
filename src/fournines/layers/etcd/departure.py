"""Take members out of the etcd cluster."""

from __future__ import annotations

import re

from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Not, Test
from fournines.blueprint.requests import JsonValue, Request, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Step
from fournines.cluster.topology import Node
from fournines.layers.common import backends
from fournines.layers.common.departure import Departure, Split
from fournines.layers.common.layer import Site
from fournines.layers.etcd import artifacts, health
from fournines.layers.etcd.encryption import parse_members

ADDRESSES = "etcd.addresses"
# $1: the member's address, the rest: etcdctl. etcd refuses a change until its members have been connected
# for 5 s.
_REMOVE = ('address=$1; shift; for try in 1 2 3 4 5 6; do list=$("$@" member list) && '
           """id=$(echo "$list" | awk -F', ' -v url="//$address:" 'index($4, url) {print $1}') && """
           '{ [ -z "$id" ] || "$@" member remove "$id"; } && exit; sleep 3; done; exit 1')


def parse_addresses(reply: JsonValue) -> tuple[str, ...]:
    """The address in each member's peer URL. A member that has never started has no name."""
    return tuple(address for url in parse_members(reply) for address in re.findall("//([^:]+):", url))


def forget(site: Site, departure: Departure) -> Work:
    """One member at a time."""
    members = departure.split(backends.raft_members(departure.before))
    if not members.leaving:
        return Work()
    listing = {name: Run((*artifacts.etcdctl(site.cluster, site.cluster.node(name)), "member", "list"))
               for name in members.staying}
    work = Work(probes=(Probe(ADDRESSES, listing, parse_addresses),),
                requires=(members.majority("etcd", health.HEALTHY),))
    for node in members.leaving:
        work = work.then(Work((_remove(site, members, node),)))
    return work


def _remove(site: Site, members: Split, node: Node) -> Step:
    def requests(name: str) -> tuple[Request, ...]:
        etcdctl = artifacts.etcdctl(site.cluster, site.cluster.node(name))
        return (Run(("sh", "-c", _REMOVE, "sh", str(node.replication), *etcdctl), timeout_s=120.0),)

    return members.step(f"etcd: remove the member {node.name}", "the others count it towards their majority",
                        requests, done=Not(Fact(ADDRESSES, test=Test.HAS, desired=str(node.replication))),
                        healthy=health.HEALTHY)
