"""The capacity that ``status`` shows is what Placement, Nova, Neutron and Ceph report."""

from __future__ import annotations

from typing import Any

import pytest

from lab.ceph import ceph
from lab.cloud import create_instance, openstack
from lab.controlplane import ControlPlane
from lab.rest import NEUTRON, NOVA, Cloud, User

pytestmark = pytest.mark.on_lab("cloud", area="cloud-status")
PLACEMENT = 8778
DRIFT_BYTES = 64 << 20   # the guest and the OSDs write between two readings


def capacity(plane: ControlPlane) -> Any:
    return plane.run("status", "--json").data["capacity"]


def in_placement(admin: User, resource: str) -> dict[str, dict[str, int]]:
    """Each compute's amounts."""
    def get(path: str) -> Any:
        return admin.send("GET", PLACEMENT, f"/resource_providers{path}").ok()

    found = {}
    for provider in get("")["resource_providers"]:
        inventory = get(f"/{provider['uuid']}/inventories")["inventories"][resource]
        physical = inventory["total"] - inventory["reserved"]
        found[provider["name"].partition(".")[0]] = {
            "physical": physical, "capacity": int(physical * inventory["allocation_ratio"]),
            "used": get(f"/{provider['uuid']}/usages")["usages"][resource]}
    return found


def test_the_computes_are_as_in_placement(plane: ControlPlane) -> None:
    create_instance(plane)
    admin = Cloud(plane).administrator()
    [zone] = capacity(plane)["zones"]
    [listed] = admin.send("GET", NOVA, "/v2.1/os-availability-zone").ok()["availabilityZoneInfo"]
    assert (zone["name"], zone["computes"], zone["in_service"]) == (listed["zoneName"], 2, 2)
    assert [shown["name"] for shown in zone["resources"]] == ["VCPU", "MEMORY_MB"]
    for shown in zone["resources"]:
        computes = in_placement(admin, shown["name"])
        for figure in ("physical", "capacity", "used"):
            assert shown[figure] == sum(amounts[figure] for amounts in computes.values()), figure
        largest = max(amounts["capacity"] for amounts in computes.values())
        assert shown["used"] > 0
        assert shown["free"] == shown["capacity"] - shown["used"]
        assert shown["free_after_loss"] == shown["free"] - largest


def test_a_disabled_compute_has_nothing_free(plane: ControlPlane) -> None:
    openstack(plane, "compute", "service", "set", "--disable", "cmp2", "nova-compute")
    try:
        [zone] = capacity(plane)["zones"]
    finally:
        openstack(plane, "compute", "service", "set", "--enable", "cmp2", "nova-compute")
    other = in_placement(Cloud(plane).administrator(), "VCPU")["cmp1"]
    assert (zone["in_service"], zone["resources"][0]["free"]) == (1, other["capacity"] - other["used"])


def test_floating_ips_and_pools_are_as_in_neutron_and_ceph(plane: ControlPlane) -> None:
    create_instance(plane)
    admin, shown = Cloud(plane).administrator(), capacity(plane)
    stats = {pool["name"]: pool["stats"] for pool in ceph(plane, "df")["pools"]}
    assert {pool["name"] for pool in shown["pools"]} == stats.keys() - {".mgr"}
    for pool in shown["pools"]:
        assert pool["used_bytes"] == pytest.approx(stats[pool["name"]]["stored"], abs=DRIFT_BYTES)
        assert pool["free_bytes"] == pytest.approx(stats[pool["name"]]["max_avail"], abs=DRIFT_BYTES)

    [public] = [each for each in shown["floating_ips"] if each["network"] == "public"]
    path = f"/v2.0/network-ip-availabilities/{public['id']}"
    addresses = admin.send("GET", NEUTRON, path).ok()["network_ip_availability"]
    ports = admin.send("GET", NEUTRON, f"/v2.0/ports?network_id={public['id']}").ok()["ports"]
    assert public["used"] == sum(len(port["fixed_ips"]) for port in ports) >= 2   # a router and a floating IP
    assert public["used"] + public["free"] == addresses["total_ips"]
