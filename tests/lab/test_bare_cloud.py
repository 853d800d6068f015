"""The cloud example over SSH on hosts that have only a base system, with what a real site adds to it.

test_exchange.py can go on with the lab that this leaves in $KEEP_LAB.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.operations.context import open_cluster
from lab.cloud import create_instance, in_guest, openstack
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.exposure import undocumented
from lab.labs import LABS
from tls_cluster import write_own

NAMES = {"public": "cloud.example.org", "internal": "api.internal.example.org"}
OWN = "".join(f"\n  {each}: {{certificate: {each}/cloud.pem, key: {each}/cloud.key, ca: {each}/root.pem}}"
              for each in NAMES)
CONFIG = "config:\n  neutron: {ovn: {dns_servers: [192.0.2.53]}}\n  nova: {quota: {key_pairs: 7}}"
CHANGES = {
    **LABS["cloud"].changes,
    "internal: 192.168.52.101": f"internal: {{address: 192.168.52.101, fqdn: {NAMES['internal']}}}",
    "tls: {}": f"tls:{OWN}\n{CONFIG}",
}
BOOT_S = 1500.0


def write_certificates(folder: Path) -> None:
    """Each has its own root, so a client that trusts the wrong one fails. Neither covers an address."""
    for each, name in NAMES.items():
        (folder / each).mkdir(exist_ok=True)
        write_own(folder / each, name, organization=each)


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("bare"), EXAMPLE.with_name("cloud.yaml"), CHANGES, bare=True,
                        write_files=write_certificates) as made:
        yield made


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plan = plane.run("plan", *plane.over_ssh)
    assert plan.code == 0, plan.out + plan.err


@pytest.mark.parametrize("interface", NAMES)
def test_endpoints_have_the_name_and_the_operators_certificate(plane: ControlPlane, interface: str) -> None:
    name = NAMES[interface]
    urls = openstack(plane, "endpoint", "list", "--interface", interface, "-fvalue", "-cURL").split()
    assert {url.split(":")[1] for url in urls} == {f"//{name}"}
    said = on(plane.lab, "ctl1", "sh", "-c",
              f"openssl s_client -connect {name}:5000 -verify_hostname {name} </dev/null")
    assert "Verification: OK" in said
    assert re.search(rf"(?m)^issuer=.*O ?= ?{interface}", said), said


def test_config_reaches_the_service(plane: ControlPlane) -> None:
    limits = openstack(plane, "limits", "show", "--absolute", "-fvalue")
    assert re.search(r"(?im)key.?pairs 7$", limits), limits


def test_an_instance_boots(plane: ControlPlane) -> None:
    assert in_guest(plane, create_instance(plane), "echo alive") == "alive"


def test_after_a_reboot_the_instance_runs_and_every_port_is_documented(plane: ControlPlane) -> None:
    address = create_instance(plane)

    plane.lose_all_power(BOOT_S)

    assert undocumented(plane.lab, open_cluster(plane.file).cluster) == {}
    assert in_guest(plane, address, "echo alive") == "alive"
