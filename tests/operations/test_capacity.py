"""Capacity, from the nodes' replies to the screen, the JSON and the metrics."""

from __future__ import annotations

import asyncio
import json
import textwrap
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from fake_node import FakeNode
from fournines.api import load
from fournines.blueprint.capacity import Capacity, FloatingIpCapacity, PoolCapacity, ResourceCapacity
from fournines.blueprint.requests import Failed
from fournines.engine.observe_for import observe_for
from fournines.engine.status import Status
from fournines.layers.ceph import pool_capacity, room
from fournines.layers.openstack.capacity import floating_ips, zones
from fournines.operations import capacity
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll
from fournines.report.cluster.tables import show_status

ROOT = Path(__file__).parents[2]
CLOUD = (ROOT / "examples" / "cloud.yaml").read_text()
CONTROLLERS = ("ctl1", "ctl2", "ctl3")
GIB = 1 << 30


def printed(*documents):
    return {"rc": 0, "stdout": "".join(json.dumps(each) + "\n" for each in documents), "stderr": ""}


def inventory(host, physical, used, *, resource="VCPU", ratio=1.0, zone=None, withdrawn=False, silent_s=5):
    return [host, zone, withdrawn, silent_s, resource, physical, ratio, used]


def df(*pools, total_bytes=3000 * GIB):
    listed = [{"name": name, "stats": {"stored": stored, "max_avail": 800 * GIB, "quota_bytes": quota}}
              for name, stored, quota in pools]
    return printed({"stats": {"total_bytes": total_bytes}, "pools": listed})


REPLIES = {
    zones.PROBE: printed(inventory("cmp1", 32, 30, ratio=4.0), inventory("cmp2", 16, 10, ratio=4.0),
                         inventory("cmp1", 126 << 10, 64 << 10, resource="MEMORY_MB"),
                         inventory("cmp2", 62 << 10, 32 << 10, resource="MEMORY_MB")),
    pool_capacity.PROBE: df((".mgr", 1, 0), ("vms", 120 * GIB, 0)),
    floating_ips.PROBE: printed(["public", "id1", 101, 12]),
    room.USAGE: printed({"nodes": []})}


@pytest.fixture
def cluster_of(tmp_path):
    def loaded(text=CLOUD):
        (tmp_path / "cluster.yaml").write_text(text)
        return load(tmp_path / "cluster.yaml").cluster

    return loaded


def polled(cluster, changed=None, gone=()):
    """The status, and how many requests each node got."""
    def judge(snapshot):
        return capacity.added(Status(cluster.name, CONTROLLERS, {}, (), (), ()), cluster, snapshot)

    probes = (*capacity.probes(cluster), room.probe(CONTROLLERS))
    nodes = {node.name: FakeNode(node.name) for node in cluster.nodes}
    for name in gone:
        nodes[name].unreachable = "no route to host"
    for probe in probes:
        for name in probe.requests.keys() & nodes.keys():
            nodes[name].script(probe.requests[name], {**REPLIES, **(changed or {})}[probe.name])
    status = judge(asyncio.run(observe_for(judge, nodes, probes)))
    return status, {name: sum(map(len, node.batches)) for name, node in nodes.items()}


def zones_of(cluster, *rows):
    status, _ = polled(cluster, {zones.PROBE: printed(*rows)})
    return status.capacity.zones


def screen(status):
    show_status(Console(file=(out := StringIO()), markup=False, width=80, color_system=None), status)
    return "\n".join(line.rstrip() for line in out.getvalue().splitlines())


def samples(status):
    metrics = Metrics("cloud")
    metrics.record(Poll(1.0, 1.0, status))
    return {line for line in metrics.as_text().splitlines() if not line.startswith("#")}


def test_only_one_controller_is_asked(cluster_of):
    _, requests = polled(cluster_of())
    assert requests == {"ctl1": 4, "ctl2": 0, "ctl3": 0, "cmp1": 0, "cmp2": 0}


def test_another_controller_answers_for_one_that_is_gone(cluster_of):
    assert polled(cluster_of(), gone=["ctl1"])[0] == polled(cluster_of())[0]


def test_the_screen_is_as_the_manual_shows_it(cluster_of):
    manual = (ROOT / "docs" / "how-to" / "monitor.md").read_text()
    quoted = manual[manual.index("    zone nova:"):manual.index("| Figure |")]
    assert textwrap.dedent(quoted) in screen(polled(cluster_of())[0])


def test_the_json_and_the_metrics_have_placements_units(cluster_of):
    status, _ = polled(cluster_of())
    assert json.loads(json.dumps(status.as_data()))["capacity"] == {
        "zones": [{"name": "nova", "computes": 2, "in_service": 2, "resources": [
            {"name": "VCPU", "physical": 48, "capacity": 192, "used": 40, "free": 152, "largest": "cmp1",
             "free_after_loss": 24},
            {"name": "MEMORY_MB", "physical": 192512, "capacity": 192512, "used": 98304, "free": 94208,
             "largest": "cmp1", "free_after_loss": -34816}]}],
        "pools": [{"name": "vms", "used_bytes": 120 * GIB, "free_bytes": 800 * GIB}],
        "floating_ips": [{"network": "public", "id": "id1", "used": 12, "free": 89}]}
    assert {'fournines_zone_free{cluster="cloud",resource="VCPU",zone="nova"} 152.0',
            'fournines_zone_free_after_loss{cluster="cloud",resource="MEMORY_MB",zone="nova"} -34816.0',
            'fournines_zone_computes_in_service{cluster="cloud",zone="nova"} 2.0',
            'fournines_pool_free_bytes{cluster="cloud",pool="vms"} 8.589934592e+11',
            'fournines_floating_ips_free{cluster="cloud",id="id1",network="public"} 89.0',
            'fournines_capacity_unknown{cluster="cloud",part="zones"} 0.0'} <= samples(status)


@pytest.mark.parametrize("state", [{"withdrawn": True}, {"silent_s": 61}])
def test_a_compute_that_is_disabled_or_down_has_nothing_free(cluster_of, state):
    [zone] = zones_of(cluster_of(), inventory("cmp1", 64, 3, **state), inventory("cmp2", 8, 1),
                      inventory("cmp3", 16, 2, silent_s=60))
    assert (zone.computes, zone.in_service) == (3, 2)
    assert zone.resources == (ResourceCapacity("VCPU", 88, 88, 6, 21, "cmp3", 5),)


def test_a_compute_that_is_over_its_capacity_takes_nothing_from_the_others(cluster_of):
    [zone] = zones_of(cluster_of(), inventory("cmp1", 5, 12, ratio=1.5), inventory("cmp2", 8, 0))
    assert zone.resources == (ResourceCapacity("VCPU", 13, 15, 12, 8, "cmp1", -4),)


def test_zones_and_dedicated_cpus_are_counted_apart(cluster_of):
    first, second = zones_of(cluster_of(), inventory("cmp2", 8, 2, zone="r2", resource="PCPU"),
                             inventory("cmp1", 4, 1, zone="r1", ratio=4.0),
                             inventory("cmp1", 6, 0, zone="r1", resource="PCPU"))
    assert (first.name, [(each.name, each.free) for each in first.resources]) == (
        "r1", [("VCPU", 15), ("PCPU", 6)])
    assert (second.name, second.resources) == ("r2", (ResourceCapacity("PCPU", 8, 8, 2, 6, "cmp2", -2),))


def test_novas_options_in_the_file_are_followed(cluster_of):
    options = "config: {nova: {DEFAULT: {service_down_time: 90, default_availability_zone: main}}}\n"
    [zone] = zones_of(cluster_of(CLOUD + options), inventory("cmp1", 8, 0, silent_s=80))
    assert (zone.name, zone.in_service) == ("main", 1)


def test_simulated_computes_are_left_out(cluster_of):
    [zone] = zones_of(cluster_of(CLOUD + "    simulated: 1\n"), inventory("cmp1", 8, 1),
                      inventory("sim1", 64, 9))
    assert (zone.computes, zone.resources[0].free) == (1, 7)


@pytest.mark.parametrize(("disks", "shown"), [("ceph", ["VCPU"]), ("local", ["VCPU", "DISK_GB"])])
def test_only_local_disks_are_summed(cluster_of, disks, shown):
    [zone] = zones_of(cluster_of(CLOUD + f"    disks: {disks}\n"), inventory("cmp1", 8, 1),
                      inventory("cmp1", 100, 10, resource="DISK_GB"))
    assert [each.name for each in zone.resources] == shown


def test_a_quota_limits_what_is_free_in_a_pool(cluster_of):
    status, _ = polled(cluster_of(), {pool_capacity.PROBE: df(("b", 7, 5), ("a", 3, 5), ("c", 0, 900 * GIB))})
    assert status.capacity.pools == (PoolCapacity("a", 3, 2), PoolCapacity("b", 7, 0),
                                     PoolCapacity("c", 0, 800 * GIB))


def test_allocation_pools_are_summed_by_network_and_not_by_name(cluster_of):
    rows = printed(["public", "id2", 10, 10], ["public", "id1", 5, 0], ["public", "id2", 20, 1])
    status, _ = polled(cluster_of(), {floating_ips.PROBE: rows})
    assert status.capacity.floating_ips == (FloatingIpCapacity("public", "id1", 0, 5),
                                            FloatingIpCapacity("public", "id2", 11, 19))


@pytest.mark.parametrize(("probe", "reply", "part", "metric"), [
    (zones.PROBE, Failed("WSREP has not yet prepared node"), "zones", "zone"),
    (zones.PROBE, printed(["cmp1"]), "zones", "zone"),
    (floating_ips.PROBE, printed(["public", "id1", None, 0]), "floating_ips", "floating_ips"),
    (pool_capacity.PROBE, df(("vms", 0, 0), total_bytes=0), "pools", "pool"),
    (pool_capacity.PROBE, printed([]), "pools", "pool"),
    (room.USAGE, Failed("no manager answers"), "pools", "pool")])
def test_what_cannot_be_read_is_unknown_and_no_failure(cluster_of, probe, reply, part, metric):
    status, _ = polled(cluster_of(), {probe: reply})
    assert [name for name, value in status.as_data()["capacity"].items() if value is None] == [part]
    assert status.serves
    assert "capacity unknown: " in screen(status)
    assert f'fournines_capacity_unknown{{cluster="cloud",part="{part}"}} 1.0' in samples(status)
    assert not [line for line in samples(status) if line.startswith(f"fournines_{metric}_")]


@pytest.mark.parametrize("example", sorted((ROOT / "examples").glob("*.yaml")), ids=lambda path: path.stem)
def test_only_what_a_cloud_has_can_be_unknown(example):
    cluster = load(example).cluster
    status, _ = polled(cluster, gone=[node.name for node in cluster.nodes])
    services = cluster.specs.api.services
    assert status.capacity == Capacity(None if "nova" in services else (),
                                       None if cluster.has_own_ceph else (),
                                       None if "neutron" in services else ())


def test_an_external_ceph_is_not_asked(cluster_of):
    text = CLOUD.replace("storage, ", "").replace(
        "file_size: 10GiB", "external: {config: ceph/ceph.conf, keyrings: ceph}")
    status, requests = polled(cluster_of(text))
    assert (status.capacity.pools, requests["ctl1"]) == ((), 2)
