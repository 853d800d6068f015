"""``status`` reports an outage when the public VIP is blocked or no scheduler or volume daemon runs, and
names a disabled compute."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import pytest

from lab.cloud import openstack
from lab.cloud_work.tenant import CONTROLLERS
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-status")
PUBLIC_VIP = "198.51.100.10"
APIS = {"keystone", "glance", "placement", "cinder", "neutron", "nova"}


def on_controllers(plane: ControlPlane, *argv: str) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: on(plane.lab, node, *argv), CONTROLLERS))


@contextmanager
def blocked(plane: ControlPlane, ports: str, action: str) -> Iterator[None]:
    """Block ports of the public VIP as a firewall does: its holder still reaches them over loopback."""
    rules = ("add table inet outage; add chain inet outage input { type filter hook input priority -20; }; "
             f'add rule inet outage input iifname != "lo" ip daddr {PUBLIC_VIP} tcp dport {ports} {action}')
    try:
        on_controllers(plane, "nft", rules)
        yield
    finally:
        on_controllers(plane, "nft", "add table inet outage; delete table inet outage")


@contextmanager
def stopped(plane: ControlPlane, unit: str) -> Iterator[None]:
    try:
        on_controllers(plane, "systemctl", "stop", unit)
        yield
    finally:
        on_controllers(plane, "systemctl", "start", unit)
        plane.wait_healthy()


def outages(plane: ControlPlane) -> dict[str, str]:
    """The reason for each service that fails. ``status`` must exit with 1."""
    done = plane.run("status", "--json")
    status: Any = done.data
    assert (done.code, status["state"]) == (1, "outage"), done.out
    return {each["name"]: each["reason"] for each in status["services"] if each["holds"] is False}


def test_a_blocked_public_vip_is_an_outage_of_every_api(plane: ControlPlane) -> None:
    with blocked(plane, "1-65535", "drop"):
        failing = outages(plane)
    assert failing.keys() >= APIS, failing
    assert ":5000" in failing["keystone"]
    assert plane.run("status").code == 0


def test_one_blocked_public_port_is_an_outage_of_that_api_for_verify_too(plane: ControlPlane) -> None:
    with blocked(plane, "9292", "reject with tcp reset"):
        metrics = plane.run("verify", "--format", "prometheus")
    assert metrics.code == 1, metrics.out
    assert 'fournines_available{cluster="cloudtest"} 0.0' in metrics.out
    assert 'fournines_service_available{cluster="cloudtest",service="glance"} 0.0' in metrics.out
    assert 'fournines_service_available{cluster="cloudtest",service="keystone"} 1.0' in metrics.out


def test_nova_has_an_outage_without_a_scheduler(plane: ControlPlane) -> None:
    with stopped(plane, "nova-scheduler"):
        text = plane.run("status")
    assert (text.code, text.out.splitlines()[0]) == (1, "cloudtest has an outage: nova"), text.out
    assert "nova-scheduler" in text.out


def test_cinder_has_an_outage_without_a_volume_daemon(plane: ControlPlane) -> None:
    with stopped(plane, "cinder-volume"):
        failing = outages(plane)
    assert list(failing) == ["cinder"], failing
    assert "cinder-volume" in failing["cinder"]


def test_a_disabled_compute_is_named_and_is_no_spare(plane: ControlPlane) -> None:
    try:
        openstack(plane, "compute", "service", "set", "--disable", "cmp2", "nova-compute")
        done = plane.run("status", "--json")
    finally:
        openstack(plane, "compute", "service", "set", "--enable", "cmp2", "nova-compute")
    status: Any = done.data
    (computes,) = (row for row in status["members"] if row["layer"] == "computes")
    assert (computes["healthy"], computes["margin"]) == (["cmp1"], 0), computes
    assert "disabled" in computes["unhealthy"]["cmp2"]
    (loss,) = (each for each in status["losses"] if each["what"] == "node cmp1")
    assert "computes" in loss["stops"]
    assert done.code == 0, done.out
