"""Nothing in a lab has a route out. Guests have no other exit than the nodes and the client namespace."""

from __future__ import annotations

import json
from ipaddress import ip_network

import pytest

from fournines.lab.process import run
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.quick, pytest.mark.only_on(*ONE_PER_DEBIAN)]

LAB_NETWORKS = [ip_network(cidr) for cidr in ("192.168.42.0/24", "10.0.42.0/24", "127.0.0.0/8",
                                              "::1/128", "fe80::/64", "ff00::/8")]


def ip(prefix, *words):
    return json.loads(run([*prefix, "ip", "-json", *words]).output)


def namespaces(lab):
    return [lab.inside(), *(machine.enter_argv() for machine in lab.machines)]


def test_every_route_stays_within_the_labs_networks(lab):
    for prefix in namespaces(lab):
        routes = ip(prefix, "route", "show", "table", "all")
        assert routes
        for route in routes:
            assert route["dst"] != "default", route
            assert "gateway" not in route, route
            target = ip_network(route["dst"])
            assert any(target.version == own.version and target.subnet_of(own) for own in LAB_NETWORKS), route


def test_every_veth_connects_a_node_to_the_client_namespace(lab):
    def ends(prefix):
        return [(link["ifindex"], link["link_index"]) for link in ip(prefix, "link", "show", "type", "veth")]

    clients, *nodes = namespaces(lab)

    assert sorted(ends(clients)) == sorted((peer, own) for node in nodes for own, peer in ends(node))
    for prefix in namespaces(lab):
        kinds = {link.get("linkinfo", {}).get("info_kind", link["ifname"])
                 for link in ip(prefix, "-details", "link", "show", "up")}
        assert kinds <= {"lo", "bridge", "veth"}
