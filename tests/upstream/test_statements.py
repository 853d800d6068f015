"""Our SQL statements do what they should in each release's real tables."""

from __future__ import annotations

import json
from dataclasses import replace

from fournines.drills.observe import liveness
from fournines.layers.mariadb.backup import CLIENT
from fournines.layers.nova_compute.restore import nova_database, reconcile
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.nova_compute.restore.reconcile import Correction
from fournines.layers.openstack.housekeeping import allocations
from fournines.layers.openstack.lifecycle import departure
from fournines.operations.backup import instances, rehearsal_counts
from fournines.operations.sites import losses
from upstream.sandbox import Sandbox

COVERS = ("operations/backup/instances.py", "drills/observe/liveness.py",
          "layers/openstack/lifecycle/departure.py", "layers/nova_compute/restore/nova_database.py",
          "layers/openstack/housekeeping/allocations.py", "operations/backup/rehearsal_counts.py",
          "operations/sites/losses.py")
SERVER = "00000000-0000-0000-0000-000000000001"
READ_WITH_NOVA = f"""
import json
from nova import config, context, objects
from nova.compute import power_state
objects.register_all()
config.parse_args([])
admin = context.get_admin_context()
server = objects.Instance.get_by_uuid(admin, "{SERVER}", expected_attrs=["system_metadata"])
service = objects.Service.get_by_compute_host(admin, server.host)
print(json.dumps([server.host, server.node, server.compute_id, server.vm_state, server.locked,
                  server.system_metadata, service.version,
                  [power_state.RUNNING, power_state.PAUSED, power_state.SHUTDOWN, power_state.SUSPENDED]]))
"""


def test_a_restore_moves_and_locks_an_instance_as_nova_reads_it(sandbox: Sandbox) -> None:
    def run(statements: str) -> str:
        return sandbox.run(*CLIENT, stdin=statements)

    sandbox.insert("nova.services", host="cmp1", binary="nova-compute", topic="compute", version=68,
                   deleted=0)
    node = sandbox.insert("nova.compute_nodes", host="cmp2", hypervisor_hostname="cmp2.example", deleted=0)
    sandbox.insert("nova.instances", uuid=SERVER, display_name="web", host="cmp1", vm_state="stopped",
                   power_state=4, task_state="migrating", deleted=0, hidden=0, auto_disk_config=0)
    sandbox.insert("nova.block_device_mapping", instance_uuid=SERVER, volume_id="v1", deleted=0)
    sandbox.insert("nova.migrations", instance_uuid=SERVER, status="running", source_compute="cmp1")
    [old] = nova_database.parse_records(run(nova_database.RECORDS))
    assert old == reconcile.Record(SERVER, "web", "cmp1", "stopped", 4, "migrating", frozenset({"v1"}))

    domain = Domain(SERVER, "cmp2", "active", name="instance-0000002a", hypervisor="cmp2.example")
    new = replace(old, host="cmp2", vm_state="active", power_state=reconcile.POWER["active"], task_state="")
    run(nova_database.correct([Correction(old, new, domain.hypervisor, "cmp3 is down")], [domain], ["cmp3"]))
    assert run(nova_database.MOVED).split() == [SERVER, "cmp2"]
    run(nova_database.FINISH_MOVES)
    assert run(nova_database.MOVED) == ""
    assert sandbox.sql("SELECT status FROM nova.migrations") == [("error",)]
    assert sandbox.insert("nova.instances", uuid="next", deleted=1) == 0x2b
    assert json.loads(sandbox.python(READ_WITH_NOVA).splitlines()[-1]) == [
        "cmp2", "cmp2.example", node, "active", True,
        {"fournines_held": None, "locked_reason": "fournines restore: cmp3 is down"}, 68,
        [reconcile.POWER[state] for state in ("active", "paused", "stopped", "suspended")]]

    [held] = nova_database.parse_records(run(nova_database.RECORDS))
    assert held == replace(new, held=True)
    run(nova_database.correct([Correction(held, new)], [], []))
    assert sandbox.sql("SELECT locked, locked_by FROM nova.instances WHERE deleted = 0") == [(0, None)]

    for _ in range(2):
        run(nova_database.mark_stalled([SERVER]))
    for start, message in (("2020-01-01", None), ("2099-01-01", "Error"), ("2099-01-01", None)):
        assert run(nova_database.STALLED).split() == [SERVER, "active"]
        sandbox.insert("nova.instance_actions", instance_uuid=SERVER, action="reboot", start_time=start,
                       **({"message": message} if message else {}))
    assert run(nova_database.STALLED) == ""
    run(nova_database.FORGET_STALLED)
    assert sandbox.sql("SELECT `key` FROM nova.instance_system_metadata") == []


def test_a_restore_knows_a_migrated_volume_by_the_name_of_its_image(sandbox: Sandbox) -> None:
    sandbox.insert("cinder.volumes", id="plain")
    sandbox.insert("cinder.volumes", id="migrated", _name_id="image")
    assert sorted(sandbox.run(*CLIENT, stdin=instances.VOLUMES).split()) == ["image", "plain"]


def test_a_rehearsal_counts_what_the_apis_should_list(sandbox: Sandbox) -> None:
    sandbox.insert("keystone.project", id="kept", name="kept", is_domain=0)
    sandbox.insert("keystone.project", id="gone", name="a domain", is_domain=1)
    sandbox.insert("neutron.networks", id="kept")
    for name, deleted in (("kept", 0), ("gone", 1)):
        sandbox.insert("nova.instances", uuid=name, vm_state="active", deleted=deleted)
        sandbox.insert("cinder.volumes", id=name, deleted=deleted)
    for kind in rehearsal_counts._KINDS.values():
        assert {"kept", "gone"} & set(sandbox.run(*CLIENT, stdin=kind.sql).split()) == {"kept"}, kind.name


def test_a_promotion_reads_the_records_of_disks_and_corrects_them(sandbox: Sandbox) -> None:
    def read() -> list[object]:
        return [losses.rows(sandbox.run(*CLIENT, stdin=query))
                for query in (losses.IMAGES, losses.VOLUMES, losses.SNAPSHOTS)]

    sandbox.insert("glance.images", id="i", name="image", status="active", deleted=0)
    sandbox.insert("glance.image_locations", image_id="i", value="rbd://old/images/i/snap", deleted=0)
    sandbox.insert("cinder.volumes", id="v", display_name="volume", size=1, status="available",
                   host="ctl1@ceph#ceph", deleted=0)
    sandbox.insert("cinder.snapshots", id="s", display_name="late", volume_id="v", status="available",
                   deleted=0)
    for host in ("cmp1", "dr4"):
        sandbox.insert("nova.services", host=host, binary="nova-compute", forced_down=0, deleted=0)
    assert read() == [[["i", "image", "rbd://old/images/i/snap"]],
                      [["v", "volume", "v", 1, "available", "ceph"]], [["s", "late", "v"]]]
    assert sandbox.run(*CLIENT, stdin=losses.WITH_OWN_DISK) == ""

    lost = losses.Losses({"i": "image"}, {"v": "volume"}, {"s": "late"}, sizes={"v": 2})
    sandbox.run(*CLIENT, stdin=losses.correcting(losses.Copy({}, (), (), ()), lost, "new", ["cmp1"]))
    assert read() == [[["i", "image", "rbd://new/images/i/snap"]],
                      [["v", "volume", "v", 2, "error", "ceph"]], []]
    assert sandbox.sql("SELECT status FROM glance.images") == [("deactivated",)]
    assert sandbox.sql("SELECT host FROM nova.services WHERE forced_down") == [("cmp1",)]


def test_a_peer_adopts_the_volumes_of_a_removed_controller(sandbox: Sandbox) -> None:
    for host in ("ctl1", "ctl2", "ctl3"):
        sandbox.insert("cinder.services", uuid=host, host=f"{host}@ceph", binary="cinder-volume",
                       cluster_name="cloud@ceph", deleted=0)
        sandbox.insert("cinder.volumes", id=f"of-{host}", service_uuid=host)
    sandbox.sql(departure._ADOPT_VOLUMES.format(host="ctl3", staying="('ctl2')"))
    assert dict(sandbox.sql("SELECT id, service_uuid FROM cinder.volumes")) == {
        "of-ctl1": "ctl1", "of-ctl2": "ctl2", "of-ctl3": "ctl2"}


def test_a_drill_finds_the_agents_with_a_recent_heartbeat(sandbox: Sandbox) -> None:
    [(now,)] = sandbox.sql("SELECT UTC_TIMESTAMP()")
    for host, beat in (("alive", now), ("dead", "2020-01-01")):
        sandbox.insert("neutron.agents", id=host, host=host, binary="dhcp", heartbeat_timestamp=beat)
        sandbox.insert("cinder.services", host=host, binary="cinder-volume", updated_at=beat, deleted=0)
    found = [name for statement in liveness._REPORTS.values() for name, _ in sandbox.sql(statement)]
    assert sorted(found) == ["cinder-volume on alive", "dhcp on alive"]


def test_only_allocations_whose_consumer_is_long_gone_are_orphaned(sandbox: Sandbox) -> None:
    old = "2020-01-01 00:00:00"
    for consumer in ("running", "deleted", "purged", "requested", "unconfirmed", "failed", "new", "empty"):
        sandbox.insert("placement.consumers", uuid=consumer,
                       created_at="2099-01-01 00:00:00" if consumer == "new" else old)
        if consumer != "empty":
            sandbox.insert("placement.allocations", consumer_id=consumer)
    sandbox.insert("nova.instances", uuid="running", deleted=0)
    sandbox.insert("nova.instances", uuid="deleted", deleted=7)
    sandbox.insert("nova_api.build_requests", instance_uuid="requested")
    for migration, status in (("unconfirmed", "finished"), ("failed", "error")):
        sandbox.insert("nova.migrations", uuid=migration, instance_uuid="running", status=status, deleted=0)
    assert sandbox.sql(allocations.QUERY) == [("deleted",), ("purged",), ("failed",)]
