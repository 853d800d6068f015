"""The purge keeps rows for the file's period, removed settings leave no files, Glance's tasks API is closed,
and ``verify`` names a pending security update."""

from __future__ import annotations

import json
from contextlib import ExitStack

import pytest

from fournines.layers import nftables
from fournines.layers.host import apt, security
from fournines.layers.openstack.housekeeping import purge
from lab.cloud_work.tenant import sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-status")
CONTROLLERS = ("ctl1", "ctl2", "ctl3")
NODES = (*CONTROLLERS, "cmp1", "cmp2")
# Nothing is installed meanwhile, so nothing connects to them.
MIRROR = "  host: {mirror: 'http://127.0.0.1:9/debian', proxy: 'http://127.0.0.1:9'}\n"


def apply(plane: ControlPlane) -> None:
    done = plane.run("apply", plane.file, "--yes")
    assert done.code == 0, done.out + done.err


def test_the_key_takes_over_a_controllers_own_period(plane: ControlPlane) -> None:
    rows = "cinder.backups WHERE id LIKE 'deleted-%'"
    with ExitStack() as cleanup:
        cleanup.callback(sql, plane, f"DELETE FROM {rows}")
        cleanup.callback(on, plane.lab, "ctl2", "rm", "-f", purge.OWN_FILE)
        on(plane.lab, "ctl2", "sh", "-c", f"echo KEEP_DAYS=400 > {purge.OWN_FILE}")
        plane.change("keep_deleted_days: 90", "keep_deleted_days: 400")
        apply(plane)
        on(plane.lab, "ctl2", "test", "!", "-e", purge.OWN_FILE)
        for node in CONTROLLERS:
            environment = on(plane.lab, node, "systemctl", "show", "-P", "Environment", purge.UNIT)
            assert environment == "KEEP_DAYS=400"

        for days in (390, 410):
            sql(plane, "SET sql_mode = ''; INSERT INTO cinder.backups (id, deleted, deleted_at) "
                       f"VALUES ('deleted-{days}', 1, UTC_TIMESTAMP() - INTERVAL {days} DAY)")
        on(plane.lab, "ctl1", "systemctl", "start", "--no-block", purge.UNIT)
        state = ("systemctl", "show", "-P", "ActiveState", purge.UNIT)
        eventually(lambda: sql(plane, f"SELECT id FROM {rows}") == ["deleted-390"], "the older row is purged")
        eventually(lambda: on(plane.lab, "ctl1", *state) != "activating", "the purge ends")
        assert on(plane.lab, "ctl1", *state) == "inactive"


def test_removed_settings_take_their_files_with_them(plane: ControlPlane) -> None:
    def files() -> list[str]:
        paths = " ".join((apt.SOURCES, apt.SOURCES_LIST, apt.PROXY))
        return [on(plane.lab, node, "sh", "-c", f"sha256sum {paths} 2>&1 || true") for node in NODES]

    before = files()
    plane.change("  host: {}\n", MIRROR)
    apply(plane)
    assert "127.0.0.1:9" in on(plane.lab, "cmp1", "cat", apt.SOURCES)

    plane.change(MIRROR, "  host: {}\n")
    plane.change("\n  firewall:", "\n  firewall: false  #")
    apply(plane)
    assert files() == before
    for node in NODES:
        assert "fournines" not in on(plane.lab, node, "nft", "list", "tables").split()
        for path in (nftables.RULESET, nftables.SCRIPT, nftables.UNIT_FILE):
            on(plane.lab, node, "test", "!", "-e", path)


def test_even_an_administrator_is_refused_by_glances_tasks_api(plane: ControlPlane) -> None:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", "image", "task", "list")
    assert said.code != 0
    assert "403" in said.out + said.err


def test_verify_warns_of_a_pending_security_update(plane: ControlPlane) -> None:
    listed = "/var/lib/apt/lists/test_dists_trixie-security_main_binary-all_Packages"
    on(plane.lab, "cmp1", "sh", "-c", "mkdir -p /var/lib/apt/lists && dpkg-query --show --showformat "
       f"'Package: dpkg\\nArchitecture: ${{Architecture}}\\nVersion: 99:1\\n' dpkg > {listed}")
    try:
        verified = plane.run("verify", "--json")
    finally:
        on(plane.lab, "cmp1", "rm", listed)
    assert verified.code == 0, verified.out + verified.err
    [found] = (each for each in json.loads(verified.out) if each["invariant"] == security.INVARIANT)
    assert (found["holds"], found["severity"]) == (False, "warning")
    assert "cmp1: pending for" in found["because"]
