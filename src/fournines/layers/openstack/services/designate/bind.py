"""BIND on every controller, as a secondary of Designate's mini DNS.

It learns of the zones from a catalog zone (RFC 9432), so a new or returning controller catches up by itself.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.ports import Port, Source
from fournines.blueprint.predicate import Fact, OnAny, OnEvery
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster, Node
from fournines.formats.document import notice
from fournines.layers.common.layer import Site
from fournines.layers.openstack import units

UNIT, PROBE = "named.service", "api.catalog_zone"
PORT, MDNS_PORT = 53, 5354
CATALOG = "catalog.fournines.invalid"


def _list(items: Iterable[object]) -> str:
    return "{ " + "".join(f"{each}; " for each in dict.fromkeys(items)) + "}"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration and unit. BIND begins to listen on the VIP when the node gets it."""
    layout, vip = site.distribution.layout, site.cluster.tenant_vip
    path = f"{layout.bind_config}/fournines.conf"
    controllers = _list(each.management for each in site.cluster.controllers)
    # Its own mini DNS first: that one is up whenever this node is.
    primaries = _list((node.management, *(each.management for each in site.cluster.controllers)))
    config = f"""{notice()}options {{
    directory "{layout.bind_zones}";
    pid-file none;
    session-keyfile none;
    version none;
    listen-on {_list((node.management, node.addresses[vip.network], vip.address))};
    listen-on-v6 {{ none; }};
    recursion no;
    dnssec-validation no;
    notify no;
    allow-notify {controllers};
    allow-transfer {{ none; }};
    transfer-source {node.management};
    request-ixfr no;
    max-refresh-time 300;
    max-retry-time 60;
    min-retry-time 10;
    catalog-zones {{
        zone "{CATALOG}" default-primaries port {MDNS_PORT} {primaries} min-update-interval 1;
    }};
}};
controls {{ }};
zone "{CATALOG}" {{
    type secondary;
    file "{CATALOG}";
    primaries port {MDNS_PORT} {primaries};
    min-refresh-time 60;
    allow-query {controllers};
}};
"""
    return (NodeFile(path, config.encode()),
            units.companion_file(site, UNIT, layout.bind_user, "Name server for Designate's zones",
                                 ("/usr/sbin/named", "-g", "-c", path),
                                 {"AmbientCapabilities": "CAP_NET_BIND_SERVICE"}, service="designate"))


def ports(cluster: Cluster) -> Iterator[Port]:
    """Anyone may query the zones, at the VIP or at a controller's own address in its network."""
    vip = cluster.tenant_vip
    for protocol in ("tcp", "udp"):
        for at in (vip, vip.network):
            yield Port(PORT, "DNS", cluster.controllers, at, (Source.ANYONE,), protocol=protocol)
        yield Port(MDNS_PORT, "Designate's zone transfers", cluster.controllers, "management",
                   (Source.CONTROLLERS,), protocol=protocol)


@replies.command
def has_answer(done: Completed) -> bool:
    """Whether ``dig +short`` printed a record."""
    return done.code == 0 and bool(done.stdout.strip())


def probes(site: Site) -> tuple[Probe, ...]:
    """Each controller asks its own server."""
    return (Probe(PROBE, {node.name: Run(("dig", "+short", "+norecurse", "+time=3", f"@{node.management}",
                                          CATALOG, "SOA"), check=False, timeout_s=15.0)
                          for node in site.cluster.controllers}, has_answer),)


def invariants(site: Site) -> tuple[Invariant, ...]:
    """A server without the catalog zone has no other zone either."""
    journal = f"read journalctl -u {UNIT} -u designate-mdns.service"
    return (Invariant("every name server has the catalog zone", OnEvery(site.controllers, Fact(PROBE)),
                      f"{journal} on that node"),
            Invariant("at least one name server has the catalog zone", OnAny(site.controllers, Fact(PROBE)),
                      f"{journal} on the controllers", service="designate"))
