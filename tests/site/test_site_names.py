"""DNS names for the internal endpoints and for nodes."""

from __future__ import annotations

import re

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.layers.common import tls
from fournines.layers.host import health

INTERNAL = "internal: 10.1.0.100", "internal: {address: 10.1.0.100, fqdn: api.example.org}"
NODE = "name: ctl1,", "name: ctl1.dc1.example.org,"


@pytest.mark.parametrize("more", ["tls: false", "tls: {}"])
def test_every_api_url_has_the_internal_name(site, more):
    blueprint, files = site.blueprint(more, INTERNAL), site.files(more, INTERNAL)
    requests = " ".join(str(getattr(request, "stdin", "")) for step in blueprint.steps
                        for each in step.do.values() for request in each)
    assert "://api.example.org:8774/v2.1" in requests
    assert not re.findall(r"(?<!etcd3\+)https?://10\.1\.0\.100\S*", requests + " ".join(files.values()))
    assert "10.1.0.100\tapi.example.org\n" in files["cmp1", "/etc/hosts"]


def test_a_node_with_a_domain_keeps_its_short_name(site):
    before, after = site.files(), site.files("", NODE)
    assert {path for node, path in after if after[node, path] != before[node, path]} == {"/etc/hosts"}
    assert "10.1.0.11\tctl1.dc1.example.org\tctl1\n" in after["cmp1", "/etc/hosts"]


def test_certificates_have_the_names(site):
    names = {need.name: need.names for need in tls.needs(site.open("tls: {}", INTERNAL, NODE).cluster)}
    assert {"ctl1", "ctl1.dc1.example.org"} <= set(names["tls.node.ctl1"])
    assert "api.example.org" in names["tls.internal"]


@pytest.mark.parametrize(("name", "holds"), [("ctl1", True), ("ctl1.dc1.example.org", True),
                                             ("ctl1.example.org", False)])
def test_the_kernel_may_have_either_name(site, name, holds):
    cluster = site.open("", NODE).cluster
    seen = {node.name: {health.NAME: node.name} for node in cluster.nodes} | {"ctl1": {health.NAME: name}}
    assert health.invariants(cluster, {})[0].holds.evaluate(Snapshot(seen, {}), "ctl1").truth is holds


@pytest.mark.parametrize(("changes", "problem"), [
    ((("name: ctl2,", "name: ctl1.dc2.example.org,"),), "two nodes are named ctl1"),
    ((("name: ctl2,", "name: ctl2.Example.org,"),), "not a fully qualified DNS name"),
    ((INTERNAL, ("name: ctl2,", "name: api.example.org,")), "also the name of node api"),
    ((INTERNAL, ("host: {}", "host: false")), "needs layer host"),
])
def test_refusals(site, changes, problem):
    assert problem in site.refusal("", *changes).summary
