"""``apply`` on a running cluster: unchanged, changed, over SSH and interrupted."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from fournines.layers.common import tls
from fournines.operations.context import open_cluster
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, kill_once, one_at_a_time
from lab.three_controllers import NODES
from selection import RELEASES

pytestmark = pytest.mark.on_lab("controllers")

HAPROXY = "loadbalancer: restart haproxy.service"


def set_check_interval(plane: ControlPlane, value: str) -> None:
    """Edit the cluster file in a way that changes only haproxy.cfg."""
    text = re.sub(r"^overrides: .*\n", "", plane.file.read_text(), flags=re.MULTILINE)
    plane.file.write_text(f"{text}overrides: {{haproxy.api.inter: {value}}}\n")


@pytest.mark.quick
def test_a_second_apply_changes_nothing(plane: ControlPlane) -> None:
    plane.assert_no_plan()
    applied = plane.run("apply", "--json")
    assert applied.code == 0
    assert [event for event in applied.events if event["event"] == "ActionBegan"] == []


@pytest.mark.quick
@pytest.mark.only_on(RELEASES[0])
def test_a_copy_of_the_file_without_the_secrets_changes_nothing(plane: ControlPlane, tmp_path: Path) -> None:
    copy = ControlPlane(Path(shutil.copy(plane.file, tmp_path)))
    said = copy.run("apply", copy.file)
    assert said.code == 1, said.out + said.err
    assert "deployed with another secret store: ctl1, ctl2, ctl3" in said.err
    plane.assert_no_plan()


@pytest.fixture
def stays_a_lab(plane):
    """An apply over SSH records that the cluster has real hosts. Later rotations in the lab would be refused.
    """
    record = open_cluster(plane.file).state / "fernet_keys.json"
    before = record.read_bytes()
    yield
    record.write_bytes(before)


@pytest.mark.quick
@pytest.mark.usefixtures("stays_a_lab")
def test_the_same_file_applies_over_ssh(plane: ControlPlane) -> None:
    """With the nodes' sshd and checked host keys. A changed timer restarts one member at a time."""
    ssh = ("--via", "ssh", "--ssh-config", plane.lab.ssh_config)
    assert plane.run("plan", *ssh).code == 0
    set_check_interval(plane, "1300ms")
    plan = plane.run("plan", *ssh)
    assert plan.code == 2, plan.out + plan.err
    assert "inter 1300" in plan.out, plan.out
    applied = plane.run("apply", "--json", *ssh)
    assert applied.code == 0, applied.out + applied.err
    assert one_at_a_time(applied.events, HAPROXY)
    assert "inter 1300" in on(plane.lab, "ctl2", "cat", "/etc/haproxy/haproxy.cfg")
    assert plane.run("plan", *ssh).code == 0


@pytest.mark.quick
@pytest.mark.only_on(RELEASES[0])
def test_a_wrong_host_key_is_refused(plane: ControlPlane, tmp_path: Path) -> None:
    lab = plane.lab
    # Each node's key under another's name, as a man in the middle would present it.
    known = lab.known_hosts.read_text().splitlines()
    names = [line.split(" ", 1)[0] for line in known]
    keys = [line.split(" ", 1)[1] for line in known]
    wrong = tmp_path / "known_hosts"
    wrong.write_text("".join(f"{name} {key}\n" for name, key in zip(names, keys[1:] + keys[:1], strict=True)))
    config = tmp_path / "config"
    config.write_text(lab.ssh_config.read_text().replace(str(lab.known_hosts), str(wrong)))
    said = plane.run("plan", "--via", "ssh", "--ssh-config", config)
    assert said.code == 1
    assert "host key" in said.out + said.err


@pytest.mark.quick
@pytest.mark.only_on(RELEASES[0])
def test_a_saved_plan_is_refused_after_a_node_has_changed(plane: ControlPlane, tmp_path: Path) -> None:
    before = on(plane.lab, "ctl1", "cat", "/etc/haproxy/haproxy.cfg")
    text = plane.file.read_text()
    set_check_interval(plane, "1200ms")
    saved = tmp_path / "plan.json"
    assert plane.run("plan", "--out", saved).code == 2
    on(plane.lab, "ctl2", "systemctl", "stop", "memcached")
    refused = plane.run("apply", saved)
    assert refused.code == 1
    assert "memcached" in refused.out + refused.err
    assert on(plane.lab, "ctl1", "cat", "/etc/haproxy/haproxy.cfg") == before
    plane.file.write_text(text)
    assert plane.run("apply").code == 0
    plane.assert_no_plan()


@pytest.mark.only_on(RELEASES[0])
def test_new_files_reach_a_service_that_is_stuck_starting(plane: ControlPlane) -> None:
    """Its old files block its start, and systemd would wait forever."""
    on(plane.lab, "ctl3", "sh", "-c",
       "mkdir -p ${0%/*} && printf '[Service]\\nExecStartPre=sleep infinity\\nTimeoutStartSec=infinity\\n' "
       "> $0 && systemctl daemon-reload && systemctl --no-block restart memcached && rm $0",
       "/run/systemd/system/memcached.service.d/zz-waits.conf")
    plane.change("cache:        {}", "cache:        {memory_mb: 96}")
    applied = plane.run("apply")
    assert applied.code == 0, applied.out + applied.err
    for node in NODES:
        assert " -m 96 " in on(plane.lab, node, "ps", "-o", "args=", "-C", "memcached")


@pytest.mark.only_on(RELEASES[0])
def test_an_apply_without_changes_reports_an_unhealthy_cluster(plane: ControlPlane) -> None:
    """One HAProxy cannot reach one member, which no file or unit shows."""
    on(plane.lab, "ctl2", "nft", "table inet test { chain in { type filter hook input priority 0; "
                                 "ip saddr 192.168.42.11 tcp dport "
                                 f"{{ 9292, {tls.backend_port(9292)} }} drop; }}; }}")
    try:
        eventually(lambda: plane.run("verify").code == 1, "it is noticed")
        said = plane.run("apply")
        assert said.code == 1, said.out + said.err
        assert "unhealthy: does not hold: every HAProxy sees every member up" in said.out
    finally:
        on(plane.lab, "ctl2", "nft", "delete", "table", "inet", "test")
    plane.wait_healthy()
    again = plane.run("apply")
    assert again.code == 0, again.out + again.err
    assert again.out.startswith("nothing to do: everything is as the cluster file says\nto log in:")


@pytest.mark.quick
@pytest.mark.only_on(RELEASES[0])
def test_a_killed_apply_is_resumed(plane: ControlPlane) -> None:
    set_check_interval(plane, "1100ms")
    kill_once(plane.start("apply", "--json"),
              lambda event: event["event"] == "ActionDone" and event["step"] == HAPROXY)
    again = plane.run("apply", "--json")
    assert again.code == 0, again.out + again.err
    assert again.events[0]["resumes"]
    assert all("inter 1100" in on(plane.lab, node, "cat", "/etc/haproxy/haproxy.cfg") for node in NODES)
    plane.assert_no_plan()


@pytest.mark.only_on(RELEASES[0])
def test_a_full_disk_on_a_node_is_an_error_and_nothing_is_half_written(plane: ControlPlane) -> None:
    lab = plane.lab
    before = on(lab, "ctl3", "cat", "/etc/haproxy/haproxy.cfg")
    on(lab, "ctl3", "sh", "-c",
       "cp -aT /etc/haproxy /root/kept && mount -t tmpfs -o size=256k none /etc/haproxy && "
       "cp -aT /root/kept /etc/haproxy && rm -r /root/kept && "
       "{ cat /dev/zero > /etc/haproxy/filler; true; } 2>/dev/null")
    try:
        there = on(lab, "ctl3", "ls", "-A", "/etc/haproxy")
        set_check_interval(plane, "1300ms")
        failed = plane.run("apply")
        assert failed.code == 1
        assert "ctl3" in failed.out + failed.err
        assert "full" in failed.out + failed.err
        assert on(lab, "ctl3", "cat", "/etc/haproxy/haproxy.cfg") == before
        assert on(lab, "ctl3", "ls", "-A", "/etc/haproxy") == there
    finally:
        on(lab, "ctl3", "umount", "/etc/haproxy")
    assert plane.run("apply").code == 0
    plane.assert_no_plan()


def test_fernet_keys_rotate_without_a_refused_token(plane: ControlPlane) -> None:
    assert plane.run("rotate", "fernet").code == 0
    assert plane.run("rotate", "fernet").code == 1   # not before the first is on all nodes
    assert plane.run("apply").code == 0
    keys = {on(plane.lab, node, "sh", "-c", "cd /etc/keystone/fernet-keys && sha256sum *") for node in NODES}
    assert len(keys) == 1
    plane.wait_healthy()
