"""A service whose disk hangs. The tests freeze a real file system."""

from __future__ import annotations

import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from socket import create_connection, create_server

import pytest

from fournines.cluster.timers.pacemaker import DISK_EVERY_S
from fournines.on_node.ocf.dependencies import METHOD_FRAME, PROTOCOL_HEADER
from fournines.on_node.ocf.disk import BOOT_S, EVERY_S, FILE, has_to_stay, holds_back, is_worth_waiting
from on_node.ocf.conftest import Node, Outcome, Services, SmallService

WITHIN_S, PATIENCE_S = 1.0, 20.0
DRBD = """version: 8.4.11 (api:1/proto:86-101)
srcversion: 211FB288A383ED945B83420
 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:9 nr:0 dw:9 dr:664 al:1 bm:0 lo:{0} pe:{1} ua:0 ap:1 ep:1 wo:f oos:0
11: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
    ns:9 nr:0 dw:9 dr:664 al:1 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:f oos:0
"""


def tool(*argv: object, check: bool = True) -> int:
    return subprocess.run(list(map(str, argv)), check=check, capture_output=True, timeout=60).returncode


def eventually(seen: Callable[[], object], what: str) -> None:
    end = time.monotonic() + PATIENCE_S
    while not seen():
        assert time.monotonic() < end, f"not seen: {what}"
        time.sleep(0.02)


@pytest.fixture
def volume(tmp_path: Path) -> Iterator[Path]:
    """A small file system of its own, which is thawed at the end."""
    image, mount = tmp_path / "image", tmp_path / "volume"
    image.write_bytes(b"")
    os.truncate(image, 16 << 20)
    mount.mkdir()
    tool("mkfs.ext4", "-q", image)
    if tool("mount", "-o", "loop", image, mount, check=False):
        pytest.skip("no file system can be mounted here")
    yield mount
    tool("fsfreeze", "--unfreeze", mount, check=False)
    eventually(lambda: not tool("umount", mount, check=False), "the volume is unmounted")


@pytest.fixture
def broker() -> Iterator[int]:
    """The port of a server that answers the AMQP header."""
    with create_server(("127.0.0.1", 0)) as listening:
        def serve() -> None:
            while True:
                connection, _ = listening.accept()
                with connection:
                    if not connection.recv(len(PROTOCOL_HEADER)):
                        return
                    connection.sendall(bytes([METHOD_FRAME]))

        serving = threading.Thread(target=serve)
        serving.start()
        yield listening.getsockname()[1]
        create_connection(listening.getsockname()).close()
        serving.join()


@pytest.fixture
def service(services: Services, node: Node) -> SmallService:
    made = services.make("broker", program="beam.smp", port=False)
    node.start(made.unit)
    eventually(lambda: made.pids, "the service runs")
    return made


@pytest.fixture
def ask(node: Node, service: SmallService, broker: int, volume: Path,
        tmp_path: Path) -> Callable[..., Outcome]:
    """Run an action of the broker's agent. Only the monitor gets the disk parameter."""
    config = tmp_path / "rabbitmq.conf"
    config.touch()

    def asked(action: str, **words: float) -> Outcome:
        told = {"directory": volume, "write_within": WITHIN_S} if action == "monitor" else {}
        return node.run("rabbitmq", action, config=config, unit=service.unit, port=broker, **told, **words)

    return asked


def writer(volume: Path) -> list[str]:
    """The processes that write to the volume, each with the letter of its state."""
    found = subprocess.run(["ps", "-ewwo", "stat,args"], check=True, capture_output=True, text=True).stdout
    return [line for line in found.splitlines() if "disk.py" in line and str(volume) in line]


def test_a_disk_that_hangs_fails_the_monitor_and_then_the_stop_at_once(
        ask: Callable[..., Outcome], volume: Path, service: SmallService) -> None:
    assert ask("monitor").code == 0
    eventually(lambda: (volume / FILE).exists(), "a write to the volume")
    assert ask("monitor").code == 0
    assert len(writer(volume)) == 1

    tool("fsfreeze", "--freeze", volume)
    eventually(lambda: any(each.startswith("D") for each in writer(volume)), "a write that hangs")
    said = ask("monitor")
    assert said.code == 1
    assert f"ocf-exit-reason:the disk of {volume} does not answer: a write has lasted for more" in said.err
    begun = time.monotonic()
    said = ask("stop", timeout_s=180)
    assert (said.code, time.monotonic() - begun < 10) == (1, True)
    assert "ocf-exit-reason:its disk does not answer" in said.err
    assert service.pids, "nothing was ended that may still write"

    tool("fsfreeze", "--unfreeze", volume)
    eventually(lambda: ask("monitor").code == 0, "the disk answers again")
    assert ask("stop").code == 0
    assert not service.pids
    eventually(lambda: not writer(volume), "nobody writes any more")


def test_a_disk_that_refuses_writes_fails_the_monitor_and_not_the_stop(
        ask: Callable[..., Outcome], volume: Path) -> None:
    assert ask("monitor").code == 0
    eventually(lambda: not tool("mount", "-o", "remount,ro", volume, check=False), "it is read-only")
    eventually(lambda: ask("monitor").code == 1, "the refusal")
    assert f"{volume} cannot be written: Read-only file system" in ask("monitor").err
    assert ask("stop").code == 0


def test_a_full_disk_does_not_count_as_hung(ask: Callable[..., Outcome], volume: Path) -> None:
    assert tool("dd", "if=/dev/zero", f"of={volume}/filler", "bs=4k", check=False), "it is not full"
    assert ask("monitor").code == 0
    time.sleep(2 * EVERY_S)
    assert ask("monitor").code == 0


def test_a_writer_that_was_killed_leaves_no_alarm_and_is_replaced(
        ask: Callable[..., Outcome], volume: Path) -> None:
    assert ask("monitor").code == 0
    tool("fsfreeze", "--freeze", volume)
    eventually(lambda: any(each.startswith("D") for each in writer(volume)), "a write that hangs")
    tool("pkill", "--signal", "KILL", "--full", f"disk.py {volume}")
    time.sleep(WITHIN_S)
    tool("fsfreeze", "--unfreeze", volume)
    eventually(lambda: not writer(volume), "it is dead")
    assert ask("monitor").code == 0
    assert len(writer(volume)) == 1


def test_the_writer_exits_at_unmount_and_leaves_no_file(ask: Callable[..., Outcome], volume: Path) -> None:
    assert ask("monitor").code == 0
    eventually(lambda: (volume / FILE).exists(), "a write to the volume")
    eventually(lambda: not tool("umount", volume, check=False), "the volume is unmounted")
    eventually(lambda: not writer(volume), "nobody writes any more")
    assert not list(volume.iterdir())
    tool("mount", "-o", "loop", volume.parent / "image", volume)


@pytest.mark.parametrize(("local", "other", "waits"),
                         [(1, 0, False), (0, 1, True), (1, 1, True), (0, 0, False)])
def test_proc_drbd_shows_which_disk_blocks(local: int, other: int, waits: bool) -> None:
    assert holds_back(DRBD.format(local, other), "0") is waits


def test_writes_that_stand_still_until_the_other_node_is_fenced_are_no_hang() -> None:
    assert holds_back(DRBD.format(0, 0), "11")
    assert not holds_back(DRBD.format(0, 0), "1")
    assert not has_to_stay("/", lasts_s=0)


@pytest.mark.parametrize(("other", "lasts_s", "waits"), [
    ("UpToDate", 8, False), ("Inconsistent", 8, True), ("DUnknown", 8, True),
    ("Inconsistent", BOOT_S, False)])
def test_the_only_node_with_current_data_is_given_the_time_of_a_boot(other: str, lasts_s: float,
                                                                     waits: bool) -> None:
    said = DRBD.format(1, 0).replace("UpToDate/UpToDate", f"UpToDate/{other}")
    assert is_worth_waiting(said, "0", lasts_s) is waits
    assert not is_worth_waiting(said, "1", lasts_s)


def test_the_prediction_uses_the_write_interval() -> None:
    assert EVERY_S == DISK_EVERY_S
