"""Restore a cloud whose instances have changed since the backup, while one compute is off."""

from __future__ import annotations

import json

import pytest

from lab.cloud import THIRD_COMPUTE, create_instance, host_of, in_guest, openstack
from lab.conftest import on
from lab.controlplane import ControlPlane, Done

pytestmark = [pytest.mark.on_lab("cloud", area="restore-instances"), pytest.mark.destroys_lab]

SERVER = "server create --image test --flavor test --no-network --wait --availability-zone"
MIGRATE = "--os-compute-api-version 2.30 server migrate --live-migration --wait --host"


def client(plane: ControlPlane, *commands: str) -> None:
    for command in commands:
        openstack(plane, *command.split())


def run(plane: ControlPlane, *argv: str, code: int = 0) -> Done:
    done = plane.run(*argv, timeout_s=3600)
    print(done.err)
    assert done.code == code, done.out[-4000:]
    return done


def running(plane: ControlPlane, *computes: str) -> dict[str, str]:
    """The compute of each running domain. Fails if one runs twice."""
    found = [(uuid, name) for name in computes
             for uuid in on(plane.lab, name, "virsh", "list", "--uuid").split()]
    assert len(dict(found)) == len(found), found
    return dict(found)


def in_nova(plane: ControlPlane, name: str) -> tuple[str, str, bool]:
    shown = json.loads(openstack(plane, "server", "show", name, "-fjson"))
    return shown["status"], shown["OS-EXT-SRV-ATTR:host"], shown["locked"]


def providers(plane: ControlPlane, uuid: str) -> list[str]:
    sql = ("SELECT DISTINCT name FROM placement.resource_providers p JOIN placement.allocations "
           f"ON resource_provider_id = p.id WHERE consumer_id = '{uuid}'")
    return [name.partition(".")[0] for name in on(plane.lab, "ctl1", "mariadb", "-Ne", sql).split()]


def test_every_instance_runs_once_and_nova_names_its_host(plane: ControlPlane) -> None:
    address = create_instance(plane)
    live = host_of(plane)
    [dead] = {"cmp1", "cmp2"} - {live}
    in_guest(plane, address, "test -b /dev/vdb && echo before-the-backup | sudo dd of=/dev/vdb conv=fsync")
    client(plane, f"{SERVER} nova:{live} started", "server stop started", f"{SERVER} nova:{live} hidden")
    assert in_nova(plane, "started")[0] == "SHUTOFF"
    run(plane, "backup", "--output", "moved.tar.age")

    plane.change(*THIRD_COMPUTE)
    run(plane, "apply")
    client(plane, "server start started", f"{MIGRATE} cmp3 test", f"{MIGRATE} {dead} hidden",
           f"{SERVER} nova:{live} late", "volume create --size 1 late")
    ids = dict(line.split()[::-1] for line in
               openstack(plane, "server", "list", "-fvalue", "-cID", "-cName").splitlines())
    volume = openstack(plane, "volume", "show", "late", "-fvalue", "-cid").strip()
    before = {ids["test"]: "cmp3", ids["started"]: live, ids["late"]: live}
    assert running(plane, live, dead, "cmp3") == {**before, ids["hidden"]: dead}
    plane.reinstall_but_keep_osds("ctl1", "ctl2", "ctl3")
    plane.lab.machine(dead).power_off()

    ended = run(plane, "restore", "moved.tar.age", "--yes", "--json", code=1).events[-1]

    assert ended["outcome"] == "partial", ended
    result = ended["result"]
    assert running(plane, live, "cmp3") == before
    assert in_nova(plane, "test") == ("ACTIVE", "cmp3", False)
    assert in_nova(plane, "started") == ("ACTIVE", live, False)
    assert in_nova(plane, "hidden") == ("ERROR", live, True)
    assert [each["id"] for each in result["unknown_instances"]] == [ids["late"]]
    assert (result["unknown_volumes"], result["unchecked_computes"]) == ([f"volume-{volume}"], [dead])
    assert providers(plane, ids["test"]) == ["cmp3"]
    assert sorted(result["rebooted_instances"]) == sorted((ids["test"], ids["started"]))
    assert result["stalled_instances"] == []
    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == "before-the-backup"

    plane.lab.machine(dead).power_on()
    plane.lab.machine(dead).wait_up()
    run(plane, "restore", "moved.tar.age", "--yes")

    assert running(plane, live, dead, "cmp3") == before
    assert in_nova(plane, "hidden") == ("SHUTOFF", dead, False)
    assert providers(plane, ids["hidden"]) == [dead]
    client(plane, "server reboot --hard --wait hidden", f"{MIGRATE} {live} test")
    assert running(plane, live, dead, "cmp3") == {**before, ids["test"]: live, ids["hidden"]: dead}
    plane.wait_healthy()   # a metadata agent reports late while it sets up the migrated instance
    plane.assert_no_plan()
