"""The statements about a dead compute's servers, in the tables of each locked release."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from fournines.api import load
from fournines.layers.openstack.services.nova import stranded
from upstream.sandbox import Sandbox
from upstream.test_capacity import CLOUD, answer

COVERS = ("layers/openstack/services/nova/stranded.py",)
RUNNING, SHUT_DOWN = 1, 4


def test_only_servers_for_which_no_compute_was_found_leave_error(sandbox: Sandbox) -> None:
    now = datetime.now(UTC).replace(tzinfo=None)
    died, earlier = now - timedelta(hours=1), now - timedelta(days=1)
    for host, seen in (("dead", died), ("empty", now)):
        sandbox.insert("nova.services", host=host, binary="nova-compute", deleted=0, last_seen_up=seen)
    sandbox.insert("keystone.project", id="p1", name="shop", domain_id="default")
    servers = (("ran", RUNNING, "error", now), ("rested", SHUT_DOWN, "error", now),
               ("broke", RUNNING, "failed", now), ("long-ago", RUNNING, "error", earlier))
    for name, power, status, at in servers:
        sandbox.insert("nova.instances", uuid=name, display_name=name, host="dead", project_id="p1",
                       deleted=0, vm_state="error", power_state=power, ephemeral_gb=0)
        sandbox.insert("nova.migrations", instance_uuid=name, source_compute="dead", deleted=0,
                       migration_type="evacuation", status=status, created_at=at)
    sandbox.insert("nova.migrations", instance_uuid="moved", source_compute="dead", deleted=0,
                   migration_type="evacuation", status="done")
    sandbox.insert("nova.instance_faults", instance_uuid="ran", message="No valid host", deleted=0,
                   created_at=now)
    sandbox.insert("nova.block_device_mapping", instance_uuid="rested", boot_index=0, deleted=0,
                   destination_type="volume")

    computes = answer(sandbox, stranded.probe(load(CLOUD).cluster, ("dead", "empty")))
    restore = stranded.restore_states("dead")
    sandbox.run(*restore.argv, stdin=restore.stdin)

    assert computes == {
        "empty": stranded.Compute(False, False, "", 0),
        "dead": stranded.Compute(True, False, "", 1, (
            stranded.Server("ran", "ran", "p1", "shop", "active", "", True, "error", "No valid host"),
            stranded.Server("rested", "rested", "p1", "shop", "stopped", "", False, "error", ""),
            stranded.Server("broke", "broke", "p1", "shop", "error", "", True, "failed", ""),
            stranded.Server("long-ago", "long-ago", "p1", "shop", "error", "", True, "error", "")))}
    states = sandbox.sql("SELECT vm_state FROM nova.instances ORDER BY id")
    assert [state for (state,) in states] == ["active", "stopped", "error", "error"]
