"""An aborted image build must stop, and must leave nothing that passes for an image."""

from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from lab.conftest import TIMEOUT_S, command_lines, eventually

BUILD = """
import sys
from pathlib import Path
from fournines.distros import DISTROS
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.builder import ensure
from fournines.lab.image.recipe import recipe_for
debian = DISTROS["debian12"]
ensure(Path(sys.argv[1]), recipe_for(debian, archives(debian.codename)),
       lambda event: print(event.message, flush=True))
"""


def start_build(images: Path) -> subprocess.Popen[str]:
    """Start a build in another process, and return once it downloads packages."""
    process = subprocess.Popen([sys.executable, "-c", BUILD, str(images)], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True)
    assert process.stdout is not None
    for line in process.stdout:
        if "downloading" in line:
            return process
    pytest.fail("the build ended before it fetched anything")


def in_use(images: Path) -> bool:
    """Whether any process or mount still uses the directory."""
    mounts = Path("/proc/self/mounts").read_text()
    return str(images) in mounts or any(str(images) in words for words in command_lines().values())


def test_a_killed_build_stops_at_once_and_leaves_nothing_that_looks_complete(can_host: None,
                                                                             tmp_path: Path) -> None:
    with start_build(tmp_path) as process:
        process.kill()
        process.communicate(timeout=TIMEOUT_S)

    eventually(lambda: not in_use(tmp_path), "everything of the build is gone")
    assert all(entry.name.startswith(".building-") for entry in tmp_path.iterdir())


def test_an_interrupted_build_removes_its_files(can_host: None, tmp_path: Path) -> None:
    with start_build(tmp_path) as process:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=TIMEOUT_S)

    assert not in_use(tmp_path)
    assert list(tmp_path.iterdir()) == []
