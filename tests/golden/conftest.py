"""A running cluster, as Pacemaker's scheduler sees it."""

from __future__ import annotations

from pathlib import Path

import pytest

from .scheduler import all_started


@pytest.fixture
def running(tool: str, example: str, tmp_path: Path) -> Path:
    """A writable copy of the state of ``example``, with all members up and all resources started."""
    state = tmp_path / "running.xml"
    state.write_bytes(all_started(tool, example))
    return state
