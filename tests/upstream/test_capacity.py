"""The queries for capacity, in the tables of each locked release."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from pathlib import Path

from fournines.api import load
from fournines.blueprint.capacity import FloatingIpCapacity, ResourceCapacity, ZoneCapacity
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.layers.openstack.capacity import floating_ips, hypervisors, zones
from upstream.sandbox import Sandbox

COVERS = ("layers/openstack/capacity/",)
CLOUD = Path(__file__).parents[2] / "examples" / "cloud.yaml"


def answer(sandbox: Sandbox, probe: Probe) -> object:
    request = probe.requests["ctl1"]
    assert isinstance(request, Run)
    return probe.parse({"rc": 0, "stdout": sandbox.run(*request.argv, stdin=request.stdin), "stderr": ""})


def resource_class(sandbox: Sandbox, name: str) -> int:
    """Placement adds the standard classes only when its API starts."""
    found = sandbox.sql("SELECT id FROM placement.resource_classes WHERE name = %s", name)
    return found[0][0] if found else sandbox.insert("placement.resource_classes", name=name)


def add_compute(sandbox: Sandbox, host: str, *used: int, deleted: int = 0, **service: object) -> None:
    """It has 8 CPUs that are not reserved, with a ratio of 1.5, and 1 GiB of free memory."""
    now = datetime.now(UTC).replace(tzinfo=None)
    sandbox.insert("nova.services", host=host, binary="nova-compute", deleted=deleted,
                   **{"created_at": now, "disabled": 0, "forced_down": 0, **service})
    sandbox.insert("nova.compute_nodes", host=host, uuid=f"id-{host}", deleted=deleted,
                   hypervisor_hostname=f"{host}.example", memory_mb=1536, memory_mb_used=512, vcpus=10,
                   vcpus_used=sum(used))
    provider = sandbox.insert("placement.resource_providers", uuid=f"id-{host}", name=f"{host}.example")
    for name, total, reserved, ratio in (("VCPU", 10, 2, 1.5), ("MEMORY_MB", 1536, 512, 1),
                                         ("DISK_GB", 100, 0, 1)):
        sandbox.insert("placement.inventories", resource_provider_id=provider, total=total, reserved=reserved,
                       resource_class_id=resource_class(sandbox, name), allocation_ratio=ratio)
    for number, amount in enumerate(used):
        sandbox.insert("placement.allocations", resource_provider_id=provider, consumer_id=f"{host}-{number}",
                       resource_class_id=resource_class(sandbox, "VCPU"), used=amount)


def test_computes_are_summed_by_zone(sandbox: Sandbox) -> None:
    now = datetime.now(UTC).replace(tzinfo=None)
    long_ago = now - timedelta(hours=1)
    add_compute(sandbox, "busy", 2, 3, created_at=long_ago, last_seen_up=now)
    add_compute(sandbox, "new")
    add_compute(sandbox, "disabled", 1, disabled=1)
    add_compute(sandbox, "forced", forced_down=1)
    add_compute(sandbox, "silent", last_seen_up=long_ago)
    add_compute(sandbox, "removed", deleted=1)
    sandbox.insert("nova.services", host="busy", binary="nova-conductor", deleted=0, created_at=now)
    for aggregate, key, value, hosts in ((1, "availability_zone", "r1", ("busy", "new")),
                                         (2, "availability_zone", "r1", ("busy",)),
                                         (3, "group", "fast", ("busy", "silent"))):
        sandbox.insert("nova_api.aggregate_metadata", aggregate_id=aggregate, key=key, value=value)
        for host in hosts:
            sandbox.insert("nova_api.aggregate_hosts", aggregate_id=aggregate, host=host)
    [probe] = zones.probes(load(CLOUD).cluster)
    assert answer(sandbox, probe) == (
        ZoneCapacity("nova", 3, 0, (ResourceCapacity("VCPU", 24, 36, 1, 0, "disabled", -1),
                                    ResourceCapacity("MEMORY_MB", 3072, 3072, 0, 0, "disabled", 0))),
        ZoneCapacity("r1", 2, 2, (ResourceCapacity("VCPU", 16, 24, 5, 19, "busy", 7),
                                  ResourceCapacity("MEMORY_MB", 2048, 2048, 0, 2048, "busy", 1024))))


def test_hypervisors_are_those_that_are_mapped_to_a_cell(sandbox: Sandbox) -> None:
    long_ago = datetime.now(UTC).replace(tzinfo=None) - timedelta(hours=1)
    computes = {"well": {}, "paused": {"disabled": 1}, "fenced": {"forced_down": 1}, "gone": {"deleted": 1},
                "mute": {"last_seen_up": long_ago}, "unmapped": {}}
    for host, service in computes.items():
        add_compute(sandbox, host, 3, **service)
        if host != "unmapped":
            sandbox.insert("nova_api.host_mappings", host=host, cell_id=1)
    states, usage = (answer(sandbox, probe) for probe in hypervisors.probes(load(CLOUD).cluster))
    assert states == {"hypervisor well", "hypervisor paused", "disabled hypervisor paused"}
    assert len(usage) == 4
    assert ["fenced.example", "down", "enabled", 1536, 512, 10, 3] in usage


def test_only_addresses_that_can_be_floating_ips_are_counted(sandbox: Sandbox) -> None:
    for network, name in (("outside", "öffentlich"), ("inside", "private")):
        sandbox.insert("neutron.networks", id=network, name=name, standard_attr_id=len(network))
    sandbox.insert("neutron.externalnetworks", network_id="outside")
    subnets = (("plain", "outside", 4, "192.0.2.9", "192.0.2.18", ("192.0.2.10", "192.0.2.100")),
               ("floating", "outside", 4, "198.51.100.1", "198.51.100.5", ("198.51.100.5",)),
               ("gateways", "outside", 4, "203.0.113.1", "203.0.113.9", ("203.0.113.1",)),
               ("six", "outside", 6, "2001:db8::1", "2001:db8::ffff", ("2001:db8::1",)),
               ("tenant", "inside", 4, "10.0.0.2", "10.0.0.254", ("10.0.0.2",)))
    for number, (subnet, network, version, first, last, allocated) in enumerate(subnets):
        sandbox.insert("neutron.subnets", id=subnet, network_id=network, ip_version=version,
                       standard_attr_id=100 + number)
        sandbox.insert("neutron.ipallocationpools", id=subnet, subnet_id=subnet, first_ip=first, last_ip=last)
        for address in allocated:
            sandbox.insert("neutron.ipallocations", port_id=address, ip_address=address, subnet_id=subnet,
                           network_id=network)
    for subnet, owner in (("floating", "network:floatingip"), ("floating", "network:router_gateway"),
                          ("gateways", "network:router_gateway")):
        sandbox.insert("neutron.subnet_service_types", subnet_id=subnet, service_type=owner)
    [probe] = floating_ips.probes(load(CLOUD).cluster)
    assert answer(sandbox, probe) == (FloatingIpCapacity("öffentlich", "outside", 2, 13),)
