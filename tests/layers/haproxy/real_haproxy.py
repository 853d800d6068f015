"""Runs a scenario script with a real HAProxy and our configuration in a network namespace."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from fournines.blueprint.scripts import FOLDER

SCRIPTS = FOLDER / "haproxy"
needed = pytest.mark.skipif(not shutil.which("haproxy") or os.getuid() != 0,
                            reason="needs haproxy, and root for a network namespace")


def play(scene: Path, text: str, folder: Path, *more: Path) -> dict[str, Any]:
    """The JSON that the script prints. Its first argument is the configuration."""
    file = folder / "haproxy.cfg"
    file.write_text(staged(text))
    done = subprocess.run(["unshare", "--net", sys.executable, scene, file, *more], text=True,
                          capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    told: dict[str, Any] = json.loads(done.stdout)
    return told


def staged(text: str) -> str:
    """The configuration, changed to run on a host that Fournines did not set up."""
    return loading(re.sub(r"^\s*(log|chroot|user|group|stats) .*\n", "", moved(text), flags=re.MULTILINE))


def loading(text: str) -> str:
    """The configuration with the Lua scripts' paths in the source tree."""
    return text.replace("lua-load /usr/lib/fournines", f"lua-load {SCRIPTS}")


def moved(text: str) -> str:
    """The configuration with both of the site's networks mapped to 127.42.0.0."""
    return re.sub(r"\b(192\.168|10\.0)\.42\.", "127.42.0.", text)
