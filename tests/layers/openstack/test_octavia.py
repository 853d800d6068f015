"""Octavia with the OVN provider, as examples/everything.yaml has it."""

from __future__ import annotations

import configparser
from pathlib import Path

import pytest

from fournines.engine import graph
from fournines.errors import ClusterFileError
from fournines.layers.openstack.services import SERVICES, descriptions, octavia
from fournines.operations.context import open_cluster

EVERYTHING = Path(__file__).parents[3] / "examples" / "everything.yaml"


@pytest.fixture(scope="module")
def blueprint():
    return open_cluster(EVERYTHING).blueprint_with_placeholders()


def test_the_example_has_every_service_of_its_release():
    supported = {service.name for service in SERVICES
                 if any("2026.1" in each.releases for each in descriptions(service.name))}
    assert set(open_cluster(EVERYTHING).cluster.layers["api"].services) == supported


def test_the_provider_reaches_every_ovn_member_with_the_certificate_that_it_gets(blueprint):
    files = {each.path: each for each in blueprint.files["ctl2"]}
    config = configparser.RawConfigParser()
    config.read_string(files[octavia.CONFIG].content.decode())
    assert config["api_settings"]["default_provider_driver"] == "ovn"
    assert config["ovn"]["ovn_nb_connection"].split(",") == [f"ssl:192.168.62.1{n}:16641" for n in (1, 2, 3)]
    assert files[config["ovn"]["ovn_sb_private_key"]].group == "octavia"
    assert config["neutron"]["endpoint_override"] == "https://192.168.62.101:9696"


def test_it_starts_after_its_schema_and_neutron(blueprint):
    for unit in octavia.SERVICE.units:
        assert {"api: migrate the schema of octavia", "api: start neutron-api.service"} <= graph.ancestors(
            blueprint.needs, f"api: start {unit}")


def test_it_is_refused_without_ovn(tmp_path):
    plain = EVERYTHING.with_name("three-controllers.yaml").read_text()
    (tmp_path / "cluster.yaml").write_text(plain.replace("[keystone, glance", "[keystone, octavia, glance"))
    with pytest.raises(ClusterFileError) as refused:
        open_cluster(tmp_path / "cluster.yaml").blueprint_with_placeholders()
    assert "octavia needs the layer ovn" in " ".join(map(str, refused.value.findings))
