"""The section ``second_site``, which is read as a cluster file of its own, and the rules between sites."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from fournines.cluster.defaults import at
from fournines.cluster.document import Data, Problem
from fournines.cluster.topology import FIRST, SECOND, Cluster, Sites

KEY = "second_site"
_REPLACED = ("networks", "vips", "nodes", "drills")


def data_of(written: Data) -> Data:
    """The file with the second site's settings in place of the first's. Its section must be valid."""
    section, layers = _mapping(at(written, KEY)), _mapping(at(written, "layers"))
    for name, differences in _mapping(section.get("layers")).items():
        settings = {**_mapping(layers.get(name)), **_mapping(differences)}
        layers[name] = {key: value for key, value in settings.items() if value is not None}
    replaced = {key: section[key] for key in _REPLACED if key in section}
    return {**_mapping(written), **replaced, "layers": layers}


def _mapping(data: Data) -> dict[str, Data]:
    return dict(data) if isinstance(data, dict) else {}


def relocated(written: Data, problem: Problem) -> Problem:
    """A problem of ``data_of``, at its place in the file."""
    keys = [str(key) for key in problem.path[:3 if problem.path[:1] == ("layers",) else 1]]
    if keys and at(written, KEY, *keys) is not None:
        return replace(problem, path=(KEY, *problem.path))
    return replace(problem, what=f"at the second site, {problem.what}")


def errors(sites: Sites) -> Iterator[Problem]:
    """What keeps one site from taking over from the other."""
    first, second = sites.clusters[FIRST], sites.clusters[SECOND]
    needed = {"a built-in Ceph": first.has_own_ceph and second.has_own_ceph,
              "the layer compute": "compute" in first.layers,
              "the layer backup": "backup" in first.layers,
              "an active-active database": first.pattern("database") == "active-active"}
    if lacking := [what for what, is_there in needed.items() if not is_there]:
        yield Problem((KEY,), f"a second site needs {' and '.join(lacking)}", f"add that, or remove {KEY}",
                      at_key=True)
        return
    if differing := sorted(first.layers.keys() ^ second.layers.keys()):
        yield Problem((KEY, "layers"), f"only one site has the layer {differing[0]}", "name it under layers")
    if first.vips.keys() != second.vips.keys():
        yield Problem((KEY, "vips"), "the sites have different VIPs", f"name {', '.join(first.vips)}")
    yield from _shared_nodes(first, second)
    yield from _networks(first, second)


def _shared_nodes(first: Cluster, second: Cluster) -> Iterator[Problem]:
    """The standby gets the primary's records of hosts and tunnel addresses."""
    names = {node.name for node in first.nodes}
    owners = {address: node.name for node in first.nodes for address in node.addresses.values()}
    for index, node in enumerate(second.nodes):
        if node.name in names:
            yield Problem((KEY, "nodes", index, "name"), f"both sites have a node {node.name}",
                          "write another name")
        for network, address in node.addresses.items():
            if address in owners:
                yield Problem((KEY, "nodes", index, network), f"{owners[address]} has {address} too",
                              "write another address")


def _networks(first: Cluster, second: Cluster) -> Iterator[Problem]:
    routed = [dict.fromkeys(("management", each.specs.ceph.public_network)) for each in (first, second)]
    for here, there in product(*routed):
        subnets = product(first.networks[here].subnets, second.networks[there].subnets)
        if any(one.overlaps(other) for one, other in subnets):
            yield Problem((KEY, "networks", there), f"it overlaps the first site's network {here}",
                          "write another cidr, and route between the two")
    ours, theirs = (each.networks[each.specs.ovn.external_network] for each in (first, second))
    if (ours.cidr, ours.gateway) != (theirs.cidr, theirs.gateway):
        yield Problem((KEY, "networks", theirs.name),
                      "it differs from the first site's, but floating IPs keep their addresses",
                      f"write cidr: {ours.cidr} and gateway: {ours.gateway}")


def never_copied(cluster: Cluster) -> Iterator[str]:
    """The tenants' data that are not in RBD images."""
    api = cluster.specs.api
    if cluster.specs.compute.disks == "local":
        yield "the local disks of instances"
    for name, backend in api.volume_backends.items():
        if not backend.pool:
            yield f"the volumes of the back end {name}"
    if "swift" in cluster.layers:
        yield "Swift's objects"
    if "gnocchi" in api.services:
        yield "Gnocchi's measures"
