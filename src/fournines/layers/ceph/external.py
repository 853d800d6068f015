"""Clients of a Ceph cluster that Fournines does not manage: their files, and a check of their access."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.snapshot import Probe
from fournines.layers.ceph import existing_data, health, users
from fournines.layers.ceph.artifacts import CONFIG, QUERY
from fournines.layers.ceph.spec import ExternalCeph
from fournines.layers.layer import Site
from fournines.layers.shipped_library import script

ACCESS = "ceph.access"


def contribute(site: Site, external: ExternalCeph) -> Contribution:
    """Changes nothing in the external cluster."""
    shared = (NodeFile(CONFIG, site.secret(users.external_config(external).name).encode(), secret=True),
              script("ceph", QUERY))
    files: dict[str, tuple[NodeFile, ...]] = {}
    grants: dict[str, list[str]] = {}
    for client in site.exchange.rbd_clients:
        keyring = site.secret(users.external_keyring(external, client).name).encode()
        for node in client.nodes:
            files[node] = (*files.get(node, shared),
                           NodeFile(client.keyring, keyring, 0o640, group=client.group, secret=True))
            grants.setdefault(node, []).extend((
                *(f"{client.user}:{pool}:write" for pool in client.pools),
                *(f"{client.user}:{pool}:read" for pool in client.read_only_pools)))
    nodes = tuple(files)
    if not nodes:
        return Contribution()
    has_access = Fact(ACCESS, "ok", reason="reason")
    remedy = (f"check that the monitors in {external.config} are reachable, that the pools exist, and that "
              f"the keyrings in {external.keyrings} match `ceph auth get client.USER`")
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.ceph_client),
        files={node: tuple(dict.fromkeys(items)) for node, items in files.items()},
        checks=(precondition("ceph: check for Ceph daemons", nodes, existing_data.NoOtherCluster(None),
                             why=f"they read {CONFIG}, which would be replaced",
                             refusal="move the node's monitor and OSDs away, or use another node"),),
        steps=(precondition("ceph: check the users' access", nodes, has_access,
                            why="the services need their pools", refusal=remedy),),
        probes=(existing_data.probe(nodes),
                Probe(ACCESS, {node: health.query("access", *dict.fromkeys(grants[node])) for node in nodes},
                      health.parse_permission, costly=True)),
        invariants=(Invariant("every Ceph user reaches its pools", OnEvery(nodes, has_access), remedy),))
