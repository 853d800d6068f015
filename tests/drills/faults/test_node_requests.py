"""The requests that inject a fault, arm its undo and undo it, with real rules in a real kernel."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run, WriteFile
from fournines.drills.faults import node_requests
from fournines.drills.faults.effects import of_packets
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import Act, Direction, Effect

HUNG = Intervention(Act.CONTINUE, "ctl1", "mariadb.service", timer="fournines-drill-x")


def run(request: object) -> Run:
    assert isinstance(request, Run)
    return request


def test_the_undo_timer_has_the_drills_name() -> None:
    argv = run(node_requests.arm(HUNG, 50.4)).argv
    assert argv[:3] == ("systemd-run", "--unit=fournines-drill-x", "--on-active=50s")
    assert argv[argv.index("--") + 1:][:3] == ("systemctl", "kill", "--signal=CONT")
    assert argv[-1] == "mariadb.service"


def test_disarming_an_expired_timer_succeeds() -> None:
    stop, _ = node_requests.disarm(HUNG)
    assert run(stop).argv == ("systemctl", "stop", "fournines-drill-x.timer")
    assert not run(stop).check


def test_the_whole_unit_is_hit() -> None:
    (request,) = node_requests.requests(Intervention(Act.KILL, "ctl1", "keystone.service"))
    assert run(request).argv == ("systemctl", "kill", "--signal=KILL", "--kill-who=all", "--",
                                 "keystone.service")
    (request,) = node_requests.requests(Intervention(Act.HANG, "ctl1", "keystone.service"))
    assert "--signal=STOP" in run(request).argv


@pytest.mark.parametrize(("boots", "starts", "done"), [
    (True, True, 0), (True, False, 5), (False, True, 0), (False, False, 0)])
def test_a_failed_unit_is_reset_and_started_if_it_is_enabled(tmp_path: Path, boots: bool, starts: bool,
                                                             done: int) -> None:
    """A unit that is not loaded cannot be reset, and one that is not enabled belongs to Pacemaker.

    Units that require it are started too, with their dependencies.
    """
    said = tmp_path / "said"
    (tmp_path / "systemctl").write_text(
        f'#!/bin/sh\necho "$*" >> {said}\ncase $1 in reset-failed) exit 1;; '
        'show) case $* in *RequiredBy*) echo pacemaker.service sbd.service;; *sbd*) echo yes;; esac;; '
        f'is-enabled) exit {0 if boots else 1};; start) exit {0 if starts else 5};; esac\n')
    (tmp_path / "systemctl").chmod(0o755)
    (request,) = node_requests.requests(Intervention(Act.START, "ctl1", "x.service"))
    ended = subprocess.run(run(request).argv, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, timeout=20,
                           check=False)
    assert ended.returncode == done
    started = [line for unit in ("x.service", "pacemaker.service") for line in (
        f"is-enabled --quiet -- {unit}", *([f"start -- {unit}"] if boots else []))]
    assert [line for line in said.read_text().splitlines() if not line.startswith("show")] == [
        "reset-failed -- x.service", *started]


def test_continuing_a_unit_without_processes_succeeds() -> None:
    assert [run(request).check for request in node_requests.requests(HUNG)] == [False]


@pytest.mark.parametrize("act", [Act.CUT, Act.POWER_OFF])
def test_driver_faults_have_no_node_requests(act: Act) -> None:
    with pytest.raises(ValueError, match="not done on a node"):
        node_requests.requests(Intervention(act, "ctl1"))


@pytest.mark.skipif(os.getuid() != 0 or shutil.which("nft") is None, reason="needs root and nftables")
@pytest.mark.parametrize("direction", list(Direction))
def test_the_rules_drop_the_named_peers_and_are_removed_together(direction: Direction) -> None:
    """In its own network namespace, on loopback."""
    injection = Intervention(Act.DROP, "ctl1", peers=("127.0.0.2",), direction=direction)
    name = f"fn-rules-{os.getpid()}"

    def inside(*argv: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(["ip", "netns", "exec", name, *argv], input=stdin, capture_output=True,
                              text=True, timeout=20, check=False)

    def dropped() -> object:
        listed = inside("nft", "--json", "list", "counter", "inet", node_requests.TABLE,
                        node_requests.COUNTER)
        return {"rc": listed.returncode, "stdout": listed.stdout, "stderr": listed.stderr}

    def connect(source: str) -> bool:
        code = (f"import socket; s = socket.create_server(('127.0.0.1', 7)); "
                f"socket.create_connection(('127.0.0.1', 7), 0.5, ('{source}', 0))")
        return inside("python3", "-c", code).returncode == 0

    subprocess.run(["ip", "netns", "add", name], check=True, timeout=20)
    try:
        inside("ip", "link", "set", "lo", "up")
        assert connect("127.0.0.2")
        for _ in range(2):   # again in place of the first
            assert inside("nft", "-f", "-", stdin=node_requests.rules(injection)).returncode == 0
        assert not of_packets(dropped()).shown   # type: ignore[arg-type]
        assert not connect("127.0.0.2")
        assert connect("127.0.0.3")
        assert of_packets(dropped()).shown       # type: ignore[arg-type]
        accept = node_requests.by_itself(Intervention(Act.ACCEPT, "ctl1"))
        for _ in range(2):   # the undo is idempotent
            assert inside(*accept).returncode == 0
        assert connect("127.0.0.2")
        assert json.loads(inside("nft", "--json", "list", "tables").stdout)["nftables"][1:] == []
    finally:
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=20)


@pytest.mark.skipif(os.getuid() != 0 or shutil.which("nft") is None, reason="needs root and nftables")
def test_a_blackholed_port_drops_its_packets() -> None:
    """Established connections too. Other ports and addresses are unaffected."""
    name = f"fn-swallow-{os.getpid()}"
    injection = Intervention(Act.BLACKHOLE, "ctl1", setting="tcp dport 5000", addresses=("127.0.0.2",))
    assert str(injection) == "blackhole tcp dport 5000"

    def inside(*argv: str, stdin: str = "") -> str:
        return subprocess.run(["ip", "netns", "exec", name, *argv], input=stdin, capture_output=True,
                              text=True, timeout=20, check=True).stdout

    tries = """
import socket
def connect(address, port):
    server = socket.create_server((address, port))
    try:
        return socket.create_connection((address, port), timeout=0.3)
    except TimeoutError:
        return None
    finally:
        server.close()
print([bool(connect(*each)) for each in (("127.0.0.2", 5000), ("127.0.0.2", 5001), ("127.0.0.3", 5000))])
"""
    subprocess.run(["ip", "netns", "add", name], check=True, timeout=20)
    try:
        inside("ip", "link", "set", "lo", "up")
        assert inside("python3", "-c", tries).strip() == "[True, True, True]"
        inside("nft", "-f", "-", stdin=node_requests.rules(injection))
        assert inside("python3", "-c", tries).strip() == "[False, True, True]"
        inside(*node_requests.by_itself(Intervention(Act.ACCEPT, "ctl1")))
        assert inside("python3", "-c", tries).strip() == "[True, True, True]"
    finally:
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=20)


def chance(direction: Direction | None, amount: int) -> str:
    return node_requests.rules(Intervention(Act.LOSE, "ctl1", peers=("127.0.0.2",), direction=direction,
                                      amount=amount))


@pytest.mark.skipif(os.getuid() != 0 or shutil.which("nft") is None, reason="needs root and nftables")
def test_a_share_of_the_packets_is_lost() -> None:
    """The kernel takes the rule, and loses some of a hundred packets and not all."""
    name = f"fn-lose-{os.getpid()}"

    def inside(*argv: str, stdin: str = "") -> str:
        return subprocess.run(["ip", "netns", "exec", name, *argv], input=stdin, capture_output=True,
                              text=True, timeout=20, check=True).stdout

    subprocess.run(["ip", "netns", "add", name], check=True, timeout=20)
    try:
        inside("ip", "link", "set", "lo", "up")
        inside("nft", "-f", "-", stdin=chance(Direction.HEARD, 50))
        inside("python3", "-c", "import socket\ns = socket.socket(type=socket.SOCK_DGRAM)\n"
               "s.bind(('127.0.0.2', 0))\nfor _ in range(100): s.sendto(b'x', ('127.0.0.1', 9))")
        listed = inside("nft", "--json", "list", "counter", "inet", node_requests.TABLE,
                        node_requests.COUNTER)
        lost = json.loads(listed)["nftables"][1]["counter"]["packets"]
        assert 10 < lost < 90
    finally:
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=20)


def in_a_mount_namespace(script: str) -> str:
    return subprocess.run(["unshare", "--mount", "sh", "-euc", script], check=True, capture_output=True,
                          text=True, timeout=30).stdout


@pytest.mark.skipif(os.getuid() != 0, reason="mounts a file system")
@pytest.mark.parametrize(("directory", "mounted"), [
    ("/var/lib/mysql", "/var/lib/mysql"), ("/var/lib/rabbitmq/mnesia", "/var/lib/rabbitmq/mnesia"),
    ("/var/lib/rabbitmq/mnesia", "/var/lib/rabbitmq"), ("/var/images/brick", "/var/images/brick")])
def test_a_disk_is_filled_and_emptied(directory: str, mounted: str) -> None:
    injection = Intervention(Act.FILL, "ctl1", setting=directory)
    fill = run(node_requests.requests(injection)[0]).argv
    empty = node_requests.by_itself(replace(injection, act=Act.EMPTY))
    probe = run(node_requests.probe(Effect.IS_FULL, injection)[0]).argv
    said = in_a_mount_namespace(
        f"mount -t tmpfs none /var; mkdir -p {mounted}; mount -t tmpfs -o size=1m none {mounted}; "
        f"mkdir -p {directory}; {shlex.join(fill)}; {shlex.join(probe)}; "
        f"{shlex.join(empty)}; {shlex.join(empty)}; {shlex.join(probe)}; ls -A {directory}")
    assert re.findall(r"(\d+)%", said) == ["100", "0"]
    assert node_requests.FILLER not in said


@pytest.mark.skipif(os.getuid() != 0, reason="mounts a file system")
@pytest.mark.parametrize("beside", ["true", "mkdir /var/data; mount --bind /var/data /var/lib/mysql"])
def test_a_disk_that_has_the_logs_too_is_not_filled(beside: str) -> None:
    """/var is a partition of its own; what is bound to the data's directory lies on it all the same."""
    injection = Intervention(Act.FILL, "ctl1", setting="/var/lib/mysql")
    fill = shlex.join(run(node_requests.requests(injection)[0]).argv)
    said = in_a_mount_namespace(
        f"mount -t tmpfs -o size=1m none /var; mkdir -p /var/lib/mysql; {beside}; "
        f"{fill} 2>&1 || df --output=pcent /var")
    assert said.startswith("needs a capability: /var/lib/mysql is not on a dedicated file system")
    assert re.findall(r"(\d+)%", said) == ["0"]


@pytest.mark.skipif(os.getuid() != 0, reason="mounts a file system")
def test_a_volume_takes_no_writes_until_it_is_resumed(tmp_path: Path) -> None:
    volume, image = tmp_path / "volume", tmp_path / "image"
    volume.mkdir()
    injection = Intervention(Act.SUSPEND, "ctl1", setting=str(volume))
    suspend = run(node_requests.requests(injection)[0]).argv
    resume = node_requests.by_itself(replace(injection, act=Act.RESUME))
    probe = shlex.join(run(node_requests.probe(Effect.IS_SUSPENDED, injection)[0]).argv)
    said = in_a_mount_namespace(
        f"truncate -s 8M {image}; mkfs.ext4 -q {image}; mount -o loop {image} {volume}; "
        f"trap 'fsfreeze --unfreeze {volume} 2> /dev/null || true' EXIT; "
        f"{probe}; {shlex.join(suspend)}; echo then; {probe}; {shlex.join(resume)}; echo then; {probe}; "
        f"ls -A {volume}")
    assert said.split() == ["then", "suspended", "then", "lost+found"]


def test_where_no_volume_is_mounted_nothing_is_suspended(tmp_path: Path) -> None:
    """The directory is on the root's file system then."""
    suspend = run(node_requests.requests(Intervention(Act.SUSPEND, "ctl1", setting=str(tmp_path)))[0]).argv
    done = subprocess.run(suspend, capture_output=True, text=True, timeout=20, check=False)
    assert (done.returncode, done.stderr) == (1, f"no volume is mounted at {tmp_path}\n")


@pytest.mark.parametrize("directory", ["/", "/dev"])
def test_a_shared_file_system_is_not_filled(directory: str) -> None:
    """File sizes are limited, so that a bug cannot fill the test host's disk."""
    fill = run(node_requests.requests(Intervention(Act.FILL, "ctl1", setting=directory))[0]).argv
    done = subprocess.run(("prlimit", "--fsize=0", *fill), capture_output=True, text=True, timeout=20,
                          check=False)
    assert done.returncode == 1
    assert done.stderr.startswith(f"needs a capability: {directory} is not on a dedicated file system")


@pytest.mark.parametrize(("setting", "released"), [("CPUQuota=2%", "CPUQuota="),
                                                   ("MemoryMax=32M", "MemoryMax=infinity")])
def test_a_limit_is_removed_with_its_drop_in(setting: str, released: str) -> None:
    undo = Intervention(Act.RELEASE, "ctl1", "x.service", setting=setting)
    assert node_requests.by_itself(undo)[-2:] == ("x.service", released)


def test_the_drop_in_is_volatile_and_removed_before_the_restart() -> None:
    injection = Intervention(Act.MISCONFIGURE, "ctl1", "x.service", setting="ReadOnlyPaths=/var/lib/x")
    write, _, restart = node_requests.requests(injection)
    assert isinstance(write, WriteFile)
    assert (write.path, write.content) == (node_requests.drop_in("x.service"),
                                           b"[Service]\nReadOnlyPaths=/var/lib/x\n")
    assert write.path.startswith("/run/")
    assert "--no-block" in run(restart).argv
    undo = node_requests.by_itself(replace(injection, act=Act.RESTORE))
    assert undo[2].index("rm -rf") < undo[2].index("restart")
    assert undo[-2:] == (node_requests.drop_in("x.service"), "x.service")


def test_a_repeated_undo_restarts_nothing(tmp_path: Path) -> None:
    """The timer undid it long before the next drill finds the killed run."""
    said = tmp_path / "said"
    (tmp_path / "systemctl").write_text(f'#!/bin/sh\necho "$*" >> {said}\n')
    (tmp_path / "systemctl").chmod(0o755)
    script = node_requests.by_itself(Intervention(Act.RESTORE, "ctl1", "no-such-unit.service"))
    subprocess.run(script, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, check=True)
    assert not said.exists()


def test_the_timer_command_is_escaped_for_systemd() -> None:
    undo = Intervention(Act.RESTORE, "ctl1", "x.service", timer="fournines-drill-x")
    armed = run(node_requests.arm(undo, 60.0)).argv
    assert [word.replace("$$", "$") for word in armed][-len(node_requests.by_itself(undo)):] == list(
        node_requests.by_itself(undo))
    assert not re.search(r"(?<!\$)\$(\$\$)*(?!\$)", " ".join(armed))


@pytest.mark.parametrize(("injection", "systemds", "pacemakers"), [
    (Intervention(Act.RESTORE, "ctl1", "x.service"), "restart --no-block -- x.service",
     "try-restart --no-block -- x.service"),
    (Intervention(Act.RELEASE, "ctl1", "x.service", setting="MemoryMax=1"), "start --no-block -- x.service",
     "is-enabled --quiet -- x.service")])
def test_an_undo_starts_nothing_that_pacemaker_may_have_elsewhere(
        injection: Intervention, systemds: str, pacemakers: str, tmp_path: Path) -> None:
    for boots, last in ((True, systemds), (False, pacemakers)):
        said = tmp_path / f"said-{boots}"
        (tmp_path / "systemctl").write_text(
            f'#!/bin/sh\necho "$*" >> {said}\ncase $1 in is-enabled) exit {0 if boots else 1};; esac\n')
        (tmp_path / "systemctl").chmod(0o755)
        script = [word.replace("/run/systemd", f"{tmp_path}") for word in node_requests.by_itself(injection)]
        if injection.act is Act.RESTORE:
            Path(script[-2]).parent.mkdir(parents=True, exist_ok=True)
            Path(script[-2]).touch()
        subprocess.run(script, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, check=True)
        assert said.read_text().splitlines()[-1] == last
