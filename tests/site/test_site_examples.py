"""The examples of real sites pass check, render and audit, once they have the files that they name."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from fournines import api, cli
from tls_cluster import write_site_files

SITES = Path(__file__).parents[2] / "examples" / "sites"
NAMES = sorted(path.name for path in SITES.glob("*.yaml"))


@pytest.fixture
def folder(site):
    """A copy of the examples with the files that they name."""
    copy = shutil.copytree(SITES, site.folder / "sites")
    write_site_files(copy)
    return copy


@pytest.mark.parametrize("name", NAMES)
def test_an_example_passes_without_a_warning(folder, name, capsys):
    file, out = str(folder / name), str(folder / "rendered")
    assert cli.run(["check", file, "--json"]) == 0
    assert [each for each in json.loads(capsys.readouterr().out) if each["severity"] != "info"] == []
    assert cli.run(["render", file, "--out", out]) == 0
    assert cli.run(["audit", out, "--fail-on", "warning"]) == 0, capsys.readouterr().out
    assert "GAL013" not in capsys.readouterr().out


@pytest.mark.parametrize("name", NAMES)
def test_an_example_is_encrypted_and_closed_and_compiles_with_real_secrets(folder, name, monkeypatch):
    monkeypatch.setenv("FOURNINES_SECRET_LDAP_CORP", "made-up-password")
    opened = api.load(folder / name)
    assert opened.cluster.tls.backends
    assert "firewall" in opened.cluster.layers
    assert not any(b"SECRET-" in file.content for files in opened.blueprint(opened.store()).files.values()
                   for file in files)
