"""Resources that are stuck for a reason that no watchdog sees: status names them, and repair frees them."""

from __future__ import annotations

import pytest

from fournines.layers.openstack.tenant_work.facts import nothing_stuck
from lab.cloud_work.owner import owner_of_project
from lab.cloud_work.tenant import member, sql
from lab.conftest import eventually
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")


def test_stuck_resources_are_named_and_repaired(plane: ControlPlane) -> None:
    with member(plane) as tenant:
        states = ("downloading", "extending", "detaching", "retyping")
        volumes = {state: tenant.create(f"volume create --size 1 {state}") for state in states}
        tenant.wait_for("volume", ["available"] * len(states))
        for state, volume in volumes.items():
            sql(plane, f"UPDATE cinder.volumes SET status = '{state}', "
                       f"updated_at = UTC_TIMESTAMP() - INTERVAL 7 HOUR WHERE id = '{volume}'")
        named = f"volume {volumes['downloading']} of project {tenant.project}: downloading for 7 h"
        try:
            status, verified = plane.run("status"), plane.run("verify")
            metrics = plane.run("verify", "--format", "prometheus").out
            preview = plane.run("repair", "--dry-run")
            untouched = sorted(tenant.statuses("volume"))
            repaired = plane.run("repair", "--yes")
            again = plane.run("repair", "--dry-run")
            after = {state: tenant.run(f"volume show {volume} -fvalue -cstatus")
                     for state, volume in volumes.items()}
        finally:
            sql(plane, f"UPDATE cinder.volumes SET status = 'error' WHERE project_id = '{tenant.project}'"
                       " AND deleted = 0")
        print(status.out, preview.out, preview.err, repaired.out)

    assert named in " ".join(status.out.split())
    assert (verified.code, str(nothing_stuck()) in verified.out) == (0, True)
    assert f'id="{volumes["downloading"]}",kind="volume",project="{tenant.project}"' in metrics
    assert (preview.code, untouched) == (2, sorted(states))
    assert (repaired.code, again.code) == (0, 0), repaired.out + repaired.err
    assert f"not repaired: volume {volumes['retyping']}" in repaired.err
    assert after == {"downloading": "error", "extending": "available", "detaching": "available",
                     "retyping": "retyping"}


def test_a_server_whose_request_to_unshelve_was_lost_can_be_unshelved_again(plane: ControlPlane) -> None:
    with owner_of_project(plane) as owner:
        server = owner.shelved_server(*owner.volumes(1))
        unplaced = f"SELECT 1 FROM nova.instances WHERE uuid = '{server}' AND host IS NULL"
        eventually(lambda: sql(plane, unplaced), "Nova has written the last change of the shelving")
        sql(plane, "UPDATE nova.instances SET task_state = 'unshelving', "
                   f"updated_at = UTC_TIMESTAMP() - INTERVAL 1 HOUR WHERE uuid = '{server}'")

        repaired = plane.run("repair", "--id", server, "--yes")

        assert (repaired.code, "not repaired" in repaired.err) == (0, False), repaired.out + repaired.err
        owner.act("server", server, "unshelve")
        owner.wait_for("server", "ACTIVE", server)
