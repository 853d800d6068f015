"""keystonemiddleware accepts a token with access rules only if ``service_type`` is in the token's catalog."""

from __future__ import annotations

import configparser
import json
import re
from pathlib import Path

import pytest

from fournines import api
from fournines.layers.openstack.services import barbican, heat
from fournines.layers.openstack.services.keystone import records

EXAMPLES = Path(__file__).parents[3] / "examples"
# From the OpenStack service types authority. Our catalog has Cinder under its alias.
TYPES = {"glance": "image", "placement": "placement", "cinder": "volumev3", "neutron": "network",
         "nova": "compute", "swift": "object-store", "octavia": "load-balancer", "heat": "orchestration",
         "gnocchi": "metric", "aodh": "alarming", "masakari": "instance-ha", "barbican": "key-manager",
         "designate": "dns"}


def parsed(content: bytes) -> configparser.RawConfigParser:
    parser = configparser.RawConfigParser(strict=False)
    parser.read_string(content.decode())
    return parser


@pytest.mark.parametrize("example", ["everything", "three-node-active-passive-zed"])
def test_every_api_names_its_type_in_the_catalog(example: str) -> None:
    blueprint = api.load(EXAMPLES / f"{example}.yaml").blueprint_with_placeholders()
    requests = (request for step in blueprint.steps for each in step.do.values() for request in each)
    applied = next(request for request in requests
                   if getattr(request, "argv", ())[-2:] == (records.SCRIPT, "apply"))
    catalog = {each["name"]: each["type"] for each in json.loads(applied.stdin)["services"]}
    configured = {}
    for file in blueprint.files[blueprint.nodes[0]]:
        for name in ("keystone_authtoken", "filter:authtoken"):
            if f"[{name}]".encode() in file.content and not file.path.endswith(".py"):
                section = parsed(file.content)[name]
                if "use" in section and set(section) <= {"use", "oslo_config_project"}:
                    continue   # the packaged filter, which reads [keystone_authtoken]
                service = "heat-cfn" if file.path == heat.CFN_PASTE else file.path.split("/")[2]
                configured[service] = section["service_type"]
                assert section.getboolean("include_service_catalog", True), file.path
    assert configured == catalog
    assert configured.items() <= {**TYPES, "heat-cfn": "cloudformation"}.items()
    assert "glance" in configured


def test_only_the_users_that_move_instances_read_every_secret() -> None:
    blueprint = api.load(EXAMPLES / "everything.yaml").blueprint_with_placeholders()
    requests = (request for step in blueprint.steps for each in step.do.values() for request in each)
    applied = next(request for request in requests
                   if getattr(request, "argv", ())[-2:] == (records.SCRIPT, "apply"))
    users = json.loads(applied.stdin)["users"]
    readers = {user["name"] for user in users if user["role"] == barbican.READER_ROLE}
    assert readers == {"fournines", "masakari"}
    [policy] = (file.content.decode() for file in blueprint.files["ctl1"]
                if file.path.startswith(barbican.POLICIES))
    assert re.findall(r"role:([\w-]+)", policy) == [barbican.READER_ROLE]
