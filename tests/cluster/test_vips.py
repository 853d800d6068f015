"""The public VIP in the cluster file, and VIPs or networks that would not be used."""

from __future__ import annotations

import jsonschema
import pytest
from ruamel.yaml import YAML

from fournines.cluster.file import load
from fournines.cluster.rules import advice
from fournines.cluster.rules.refusals import refusals
from fournines.cluster.schema import schema
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

FILE = """\
cluster: t
release: {release}
recovery: {{recover_within: 20s}}
networks: {{management: {{cidr: 10.0.0.0/22}}, outside: {{cidr: 203.0.113.0/24}}}}
vips: {vips}
nodes:
  - {{name: a, management: 10.0.0.1, outside: 203.0.113.1}}
  - {{name: b, management: 10.0.0.2, outside: 203.0.113.2}}
  - {{name: c, management: 10.0.0.3, outside: 203.0.113.3}}
layers: {layers}
"""
BALANCED = "{host: {}, database: {}, loadbalancer: {}}"
BOTH = "{internal: 10.0.0.9, public: 203.0.113.9}"
NAMED = "{public: {address: 203.0.113.9, fqdn: cloud.example.org}, internal: 10.0.0.9}"


@pytest.fixture
def loaded(tmp_path):
    def read(vips, release="epoxy", layers=BALANCED):
        layers = layers.replace("{", "{backup: false, ", 1)
        (tmp_path / "c.yaml").write_text(FILE.format(vips=vips, release=release, layers=layers))
        return load(tmp_path / "c.yaml", SPECS)

    return read


@pytest.mark.parametrize(("vips", "host"), [(BOTH, "203.0.113.9"), (NAMED, "cloud.example.org")])
def test_public_vip_in_both_notations(loaded, vips, host):
    cluster = loaded(vips)
    assert (cluster.service_vip.name, cluster.public_vip.network) == ("internal", "outside")
    assert cluster.public_vip.host == host
    assert advice(cluster) == ()
    text = FILE.format(vips=vips, release="zed", layers=BALANCED)
    jsonschema.validate(YAML(typ="safe").load(text), schema(SPECS))


def test_a_single_vip_named_public_is_the_service_vip(loaded):
    cluster = loaded("{public: 203.0.113.9}")
    assert (cluster.service_vip.name, cluster.public_vip, advice(cluster)) == ("public", None, ())


@pytest.mark.parametrize(("vips", "layers", "said"), [
    ("{public: 203.0.113.9, admin: 10.0.0.9}", BALANCED, "database would be served on the first, public"),
    ("{edge: 203.0.113.9, admin: 10.0.0.9}", BALANCED, "database would be served on the first, edge"),
    (BOTH, "{host: {}}", "VIP public serves nothing"),
    ("{internal: 10.0.0.9, db: 203.0.113.9}", "{database: {vip: db}}", "vip of layer database has no effect"),
])
def test_usage_mistakes_open_on_zed_and_are_refused_later(loaded, vips, layers, said):
    cluster = loaded(vips, "zed", layers)
    (reported,) = (*advice(cluster), *refusals(cluster))
    assert said in reported.summary
    with pytest.raises(ClusterFileError) as refused:
        loaded(vips, "epoxy", layers)
    assert [finding.summary for finding in refused.value.findings] == [reported.summary]


@pytest.mark.parametrize(("vips", "said"), [
    (NAMED.replace("cloud.example.org", "'https://Cloud.example.org:5000/'"), "write cloud.example.org"),
    (NAMED.replace("cloud.example.org", "cloud"), "not a fully qualified DNS name"),
    (NAMED.replace("fqdn", "fdqn"), "did you mean fqdn?"),
    (NAMED.replace("address: 203.0.113.9, ", ""), "VIP public needs address"),
    (NAMED.replace("203.0.113.9", "198.51.100.9"), "in none of the networks"),
    ("{internal: {address: 10.0.0.9, fqdn: in.example.org}}", "no API endpoint"),
    ("{" + ", ".join(f"v{n}: 10.0.1.{n}" for n in range(256)) + "}", "VRRP has 255 router ids"),
], ids=range(7))
def test_wrong_vips_get_one_error_at_their_line(loaded, vips, said):
    with pytest.raises(ClusterFileError) as refused:
        loaded(vips, "zed")
    (finding,) = refused.value.findings
    assert said in str(finding)
    assert finding.where.line == 5


def test_a_network_that_nothing_uses_is_reported(loaded):
    (warning,) = advice(loaded("{internal: 10.0.0.9}"))
    assert "no layer or VIP uses network outside" in warning.summary
