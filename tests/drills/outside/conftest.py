from __future__ import annotations

import os
from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def clouds_yaml(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty clouds.yaml and secure.yaml, and no other source of credentials."""
    for name in [name for name in os.environ if name.startswith("OS_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.delenv("REQUESTS_CA_BUNDLE", raising=False)
    for variable, name in (("OS_CLIENT_CONFIG_FILE", "clouds.yaml"),
                           ("OS_CLIENT_SECURE_FILE", "secure.yaml")):
        (tmp_path / name).write_text("clouds: {}\n")
        monkeypatch.setenv(variable, str(tmp_path / name))
    return tmp_path / "clouds.yaml"
