"""When the brick watchdog considers a brick dead. The brick is a real process with that name."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from fournines.on_node.glusterfs.copy_guard import BRICK, has_died, missing_pid_file


def noted(path: Path, number: object, at_s: int) -> Path:
    path.write_text(f"{number}\n")
    os.utime(path, (at_s, at_s))
    return path


def test_only_a_missing_brick_of_the_running_glusterd_counts_as_dead(tmp_path: Path) -> None:
    daemon, brick = noted(tmp_path / "glusterd.pid", 1, 100), tmp_path / "brick.pid"
    (tmp_path / BRICK).symlink_to(shutil.which("sh") or "")
    with subprocess.Popen([tmp_path / BRICK, "-c", "echo started; read line"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            # Popen can return before the kernel has given the process its new name.
            assert process.stdout.readline() == b"started\n"
            assert not has_died(daemon, noted(brick, process.pid, 110))
        finally:
            process.kill()
    assert has_died(daemon, brick)
    assert has_died(daemon, noted(brick, os.getpid(), 110))        # its PID was reused
    assert not has_died(daemon, noted(brick, process.pid, 90))     # started by the previous glusterd
    assert not has_died(daemon, noted(brick, "", 110))             # it is only being started
    assert not has_died(daemon, tmp_path / "stopped-by-an-operator.pid")
    assert not has_died(tmp_path / "no-glusterd.pid", noted(brick, process.pid, 110))


def test_a_pid_file_that_is_not_in_its_place_is_named(tmp_path: Path) -> None:
    daemon, bricks = tmp_path / "glusterd.pid", tmp_path / f"volume-of-{os.getpid()}"
    bricks.mkdir()
    assert missing_pid_file(daemon, bricks) == f"{daemon} does not exist"
    assert not missing_pid_file(noted(daemon, 1, 100), bricks)   # the brick is stopped
    (tmp_path / BRICK).symlink_to(shutil.which("sh") or "")
    with subprocess.Popen([tmp_path / BRICK, "-c", "echo started; read line", bricks.name],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"started\n"
        assert missing_pid_file(daemon, bricks) == f"a brick runs, but has no PID file in {bricks}"
        noted(bricks / "brick.pid", process.pid, 110)
        assert not missing_pid_file(daemon, bricks)
