"""Routes between the labs of a cloud's two sites. Each fabric is its site's router."""

from __future__ import annotations

from fournines.cluster.topology import Cluster, Node
from fournines.lab.network.bridges import LabLinks, client_address
from fournines.lab.process import run

ROUTES_FILE = "/etc/network/if-up.d/other-site"
_LINK = "other-site"
_ENDS = {False: "169.254.0.1", True: "169.254.0.2"}   # by whether it is the second site


def _other(cluster: Cluster) -> Cluster:
    assert cluster.sites is not None
    return cluster.sites.cluster_of(cluster.sites.other)


def _routed(cluster: Cluster) -> list[str]:
    names = dict.fromkeys(("management", cluster.specs.ceph.public_network))
    return [str(cluster.networks[name].cidr) for name in names]


def join(cluster: Cluster) -> None:
    """Link the two fabrics, if both exist."""
    sites = (cluster, _other(cluster))
    own, other = fabrics = [LabLinks(site.site_name, (), ()) for site in sites]
    if not other.exists:
        return
    if run(own.inside(["ip", "link", "show", _LINK]), accept=None).returncode:
        run(own.inside(["ip", "link", "add", _LINK, "type", "veth", "peer", "name", _LINK,
                        "netns", other.namespace]))
    for site, fabric in zip(sites, fabrics, strict=True):
        commands = [f"address replace {_ENDS[site.is_second_site]}/30 dev {_LINK}", f"link set {_LINK} up",
                    *(f"route replace {cidr} via {_ENDS[not site.is_second_site]}"
                      for cidr in _routed(_other(site)))]
        run(fabric.inside(["ip", "-batch", "-"]), stdin="\n".join(commands) + "\n")
        run(fabric.inside(["sysctl", "--write", f"net.ipv4.conf.{_LINK}.forwarding=1",
                           *(f"net.ipv4.conf.net{number}.forwarding=1"
                             for number, network in enumerate(site.networks.values())
                             if str(network.cidr) in _routed(site))]))


def routes_script(cluster: Cluster, node: Node) -> str:
    """For ``ROUTES_FILE``. It runs for every interface, and can succeed only for one."""
    network = cluster.specs.ceph.public_network
    router = client_address(cluster, cluster.networks[network if network in node.addresses else "management"])
    routes = "".join(f"ip route replace {cidr} via {router} 2>/dev/null\n"
                     for cidr in _routed(_other(cluster)))
    return f"#!/bin/sh\n{routes}exit 0\n"
