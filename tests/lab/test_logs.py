"""The logs name who deleted a resource, debug logging ends by itself, and neither has a secret."""

from __future__ import annotations

import json
import tarfile
import time
import uuid
from datetime import UTC, datetime
from pathlib import Path

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.rest import CINDER, GLANCE, KEYSTONE, NEUTRON, NOVA, PASSWORD, new_member

pytestmark = pytest.mark.on_lab("cloud")

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
PLACEMENT, DEBUG_S = 8778, 60


def logs(plane: ControlPlane, *options: str) -> list[dict[str, str]]:
    return json.loads(plane.succeed("logs", plane.file, "--json", *options).out)["entries"]


def now() -> str:
    return datetime.now(UTC).isoformat()


def journals(plane: ControlPlane, since_s: float) -> str:
    """As the controllers have them, before the commands mask anything."""
    return "".join(on(plane.lab, node, "journalctl", "--all", "--output=cat", f"--since=@{since_s:.0f}")
                   for node in CONTROLLERS)


def test_the_id_of_a_deleted_security_group_names_the_user(plane: ControlPlane) -> None:
    with new_member(plane) as member:
        created = member.send("POST", NEUTRON, "/v2.0/security-groups", {"security_group": {"name": "web"}})
        group = created.ok()["security_group"]["id"]
        deleted = member.send("DELETE", NEUTRON, f"/v2.0/security-groups/{group}")
        admin, own = member.cloud.administrator(), f"/v2.0/security-groups?project_id={member.project}"
        for default in admin.send("GET", NEUTRON, own).ok()["security_groups"]:
            admin.send("DELETE", NEUTRON, f"/v2.0/security-groups/{default['id']}").ok()
    name = member.described["user"]["name"]
    expected = f"method=DELETE path=/v2.0/security-groups/{group} status=204 user={name} project={name} "
    assert expected in plane.succeed("logs", plane.file, "--resource", group).out
    by_request = logs(plane, "--request", deleted.headers["X-OpenStack-Request-ID"])
    assert [entry["unit"] for entry in by_request if expected in entry["message"]] == ["neutron-api.service"]


def test_each_api_logs_requests_but_no_query_string_or_check(plane: ControlPlane) -> None:
    began_s, since, in_query = time.time(), now(), uuid.uuid4().hex
    paths = {KEYSTONE: "/v3/auth/projects", GLANCE: "/v2/images", PLACEMENT: "/traits",
             NOVA: "/v2.1/flavors", NEUTRON: "/v2.0/networks", CINDER: "/v3/types"}
    with new_member(plane) as member:
        statuses = {port: member.send("GET", port, f"{path}?token={in_query}").status
                    for port, path in paths.items()}
    plane.run("status", plane.file)
    lines = "\n".join(entry["message"] for entry in logs(plane, "--resource", member.id, "--since", since))
    for port, path in paths.items():
        assert f"path={path} status={statuses[port]} user={member.described['user']['name']} " in lines
    written = journals(plane, began_s)
    for text in (in_query, member.token, "path=/healthcheck status=200", "status=200 user=drills "):
        assert text not in written
    assert '"GET /v2.0/networks HTTP/1.1"' in written   # HAProxy's line


def test_a_warning_has_its_priority(plane: ControlPlane) -> None:
    with new_member(plane) as member:
        refused = member.cloud.log_in(member.described["user"]["name"], "wrong")
    found = logs(plane, "--request", refused.headers["X-OpenStack-Request-ID"], "--service", "keystone")
    levels = {entry["level"] for entry in found if " WARNING " in entry["message"]}
    assert levels == {"warning"}
    assert {entry["level"] for entry in found if "status=401" in entry["message"]} == {"info"}


def test_debug_logging_needs_no_restart_has_no_secret_and_ends(plane: ControlPlane) -> None:
    def main_process() -> str:
        return on(plane.lab, "ctl3", "systemctl", "show", "--value", "--property=MainPID", "keystone")

    def debugging_nodes() -> set[str]:
        """Those that log debug messages for the member's next requests."""
        since = now()
        for _ in range(3 * len(CONTROLLERS)):
            member.cloud.log_in(member.described["user"]["name"], PASSWORD).ok()
        found = logs(plane, "--service", "keystone", "--since", since, "--limit", "10000")
        assert "ctl3" in {entry["node"] for entry in found if "method=POST" in entry["message"]}
        return {entry["node"] for entry in found if entry["level"] == "debug"}

    began_s, before = time.time(), main_process()
    with new_member(plane) as member:
        plane.succeed("debug", "keystone", plane.file, "--node", "ctl3", "--for", f"{DEBUG_S}s", "--yes")
        ends_s = time.monotonic() + DEBUG_S
        assert debugging_nodes() == {"ctl3"}
        time.sleep(max(0.0, ends_s - time.monotonic()))
        assert debugging_nodes() == set()
    assert main_process() == before
    written = journals(plane, began_s)
    assert [text for text in (PASSWORD, "gAAAAA") if text in written] == []


def test_a_support_bundle_has_no_secret_of_the_store(plane: ControlPlane, tmp_path: Path) -> None:
    secrets, path = plane.secrets(), tmp_path / "case.tar.gz"
    # A daemon might log one. The drills' user has no privileges.
    on(plane.lab, "ctl3", "python3", "-c", "import json, syslog; syslog.syslog(syslog.LOG_ERR, 'planted ' + "
                                           "json.load(open('/etc/fournines/errands.json'))['password'])")
    written = plane.succeed("support-bundle", plane.file, "--out", path, "--since", "30m", "--json")
    assert json.loads(written.out)["incomplete"] == {}
    assert path.stat().st_mode & 0o777 == 0o600
    with tarfile.open(path) as archive:
        texts = {each.name: archive.extractfile(each).read().decode() for each in archive}
    assert "planted ********" in texts["support-bundle/nodes/ctl3/warnings.log"]
    assert "nova-compute" in texts["support-bundle/nodes/cmp1/units.txt"]
    assert "/var/log/ceph/" in texts["support-bundle/nodes/ctl1/ceph.log"]
    everything = "".join(texts.values())
    assert [name for name, value in secrets.items() if value in everything] == []
