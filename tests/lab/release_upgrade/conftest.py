"""The commands' home is a test's folder. Without this, each test would download the wheels again."""

from __future__ import annotations

import pytest

from fournines.engine.environment import wheels


@pytest.fixture(autouse=True)
def _shared_wheels(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(wheels.cache().parents[1]))
