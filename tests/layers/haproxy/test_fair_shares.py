"""A real HAProxy shares an API's 18 slots between its clients."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import real_haproxy

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts
from fournines.layers.haproxy.spec import LoadbalancerSpec


@real_haproxy.needed
def test_no_client_and_no_directory_takes_all_slots(example_site: Site, tmp_path: Path) -> None:
    keystone = next(listener for listener in example_site.exchange.listeners if listener.name == "keystone")
    listeners = (replace(keystone, ldap_domains=("corp",)),
                 replace(keystone, name="metadata", port=8775, client_header="X-Instance-ID"))
    layers = {**example_site.cluster.layers, "loadbalancer": LoadbalancerSpec(requests_per_client=30)}
    site = replace(example_site, cluster=replace(example_site.cluster, layers=layers),
                   exchange=replace(example_site.exchange, listeners=listeners))
    text = artifacts.haproxy_text(site, site.cluster.node("ctl1"))
    seen = real_haproxy.play(Path(__file__).with_name("fair_scene.py"), text, tmp_path)

    assert seen["address"] == seen["instance"] == {
        "slots": 15, "refusal": [429, "5"], "other": 200, "statuses": {"500": 30}, "sent": 30,
        "afterwards": 200}
    assert seen["management"]["statuses"] == {"200": 40}
    assert seen["order"][:2] == ["/v3/auth/tokens", "/service"]
    assert seen["order"][-4:] == ["/busy"] * 4
    assert seen["directory"] == {"slots": 6, "local": [200] * 3, "statuses": {"500": 24}, "sent": 24}


def test_services_are_no_tenants_on_a_vip_outside_management(example_site: Site) -> None:
    def sources(site: Site) -> set[str]:
        lines = artifacts.haproxy_text(site, site.cluster.node("ctl1")).splitlines()
        return {line.split()[-1] for line in lines if "acl management src" in line}

    cluster = example_site.cluster
    management = str(cluster.networks["management"].cidr)
    vip = replace(cluster.service_vip, network="replication", address=cluster.networks["replication"].cidr[5])
    moved = replace(example_site, cluster=replace(cluster, vips={**cluster.vips, vip.name: vip}))
    nodes = {str(node.replication) for node in cluster.nodes}
    assert sources(example_site) == {management}
    assert sources(moved) == {management, str(vip.address), *nodes}
