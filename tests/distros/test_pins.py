"""Pins: wheel files, their warnings, the options that they add, and the command that fills the cache."""

from __future__ import annotations

import hashlib
import json
import zipfile
from pathlib import Path

import pytest

from distros.test_locked_release import HASH, written
from engine.test_wheels import _only_loopback  # noqa: F401 - a fixture
from fournines import api
from fournines.cli import run
from fournines.engine.environment import install, wheels
from fournines.errors import ClusterFileError
from fournines.operations.checking import check

NAME = "keystone-29.1.0+fix1-py3-none-any.whl"
NEW_OPTION = "config: {keystone: {token: {added_by_the_fix: 1}}}"


def pinned(folder: Path, name: str = NAME, sha256: str = "", project: str = "keystone") -> Path:
    """A cluster file that pins a new wheel file."""
    wheel = folder / "our $fixes #1" / name
    wheel.parent.mkdir()
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("keystone-29.1.0+fix1.dist-info/METADATA",
                         "Metadata-Version: 2.1\nName: keystone\nVersion: 29.1.0+fix1\n")
        archive.writestr("keystone-29.1.0+fix1.dist-info/WHEEL", "Wheel-Version: 1.0\n")
    pin = f"{wheel.relative_to(folder)} sha256:{sha256 or hashlib.sha256(wheel.read_bytes()).hexdigest()}"
    return written(folder, "three-controllers",
                   f"wheels: {{index: 'http://127.0.0.1:9/simple', pins: {{{project}: '{pin}'}}}}")


def warnings(file: Path) -> dict[str, str]:
    return {str(finding.where): finding.summary for finding in check(api.load(file))}


@pytest.fixture
def only_pins(monkeypatch: pytest.MonkeyPatch) -> None:
    """The lock's wheels would need an index."""
    every = install.wheels_of
    monkeypatch.setattr(install, "wheels_of", lambda steps: [pin for pin in every(steps) if pin.file])


def test_a_file_reaches_the_cache_and_is_not_needed_afterwards(tmp_path, only_pins, capsys):
    file = pinned(tmp_path)
    [pin] = api.load(file).cluster.wheels.pins
    for fetched in (1, 0):
        assert warnings(file) == {}
        assert run(["fetch-wheels", str(file), "--json"]) == 0
        assert json.loads(capsys.readouterr().out)["fetched"] == fetched
        assert wheels.as_file(pin, "/in").path == f"/in/{pin.sha256}/{NAME}"
        Path(pin.file).unlink(missing_ok=True)


def test_a_missing_file_is_a_warning_until_it_is_needed(tmp_path, only_pins, capsys):
    file = pinned(tmp_path)
    next(tmp_path.rglob(NAME)).unlink()
    assert "does not exist" in warnings(file)["wheels.pins.keystone"]
    assert run(["fetch-wheels", str(file)]) == 1
    assert "wheels.pins.keystone names" in capsys.readouterr().err


def test_a_file_for_another_python_is_refused(tmp_path, only_pins, capsys):
    file = pinned(tmp_path, NAME.replace("py3-none-any", "cp311-cp311-win_amd64"))
    assert run(["fetch-wheels", str(file)]) == 1
    assert "is not a supported wheel on the nodes" in capsys.readouterr().err


@pytest.mark.parametrize(("wrong", "message"), [
    ({"sha256": "0" * 64}, "does not have the expected hash"),
    ({"project": "pbr"}, "is a wheel of keystone, not of pbr"),
    ({"name": "fixed.whl"}, "whose name is not a wheel's"),
    ({"name": NAME.replace("29.1", "30.0")}, "does not belong to release 2026.1")])
def test_a_wrong_file_is_refused_with_the_cluster_file(tmp_path, wrong, message):
    with pytest.raises(ClusterFileError) as refused:
        api.load(pinned(tmp_path, **wrong))
    assert message in refused.value.findings[0].summary


def test_the_place_of_the_file_does_not_change_the_environment(tmp_path):
    here = pinned(tmp_path)
    (tmp_path / "other").mkdir()
    there = tmp_path / "other" / here.name
    there.write_text(here.read_text())
    assert len({api.load(file).cluster.platform.release.environment.root for file in (here, there)}) == 1


def test_it_is_unknown_what_a_file_fixes(tmp_path):
    advisories = api.advisories(api.load(pinned(tmp_path))).advisories
    assert [advisory.status for advisory in advisories if advisory.package == "keystone"] == ["unknown"]


@pytest.mark.parametrize(("project", "version", "message"), [
    ("glance", "32.0.0.0rc1", "is older than the lock's"), ("oslo-db", "17.2.2", "is older than the lock's"),
    ("oslo-messaging", "18.3.1", "does not belong to release 2026.1"),
    ("oslo-messaging", "17.30.0", "does not belong"), ("horizon", "27.0.0", "does not belong"),
    ("oslo-messaging", "17.3.10", ""), ("keystonemiddleware", "12.2.0", ""), ("keystone", "29.2.0", "")])
def test_a_pin_outside_the_release_gets_a_warning(tmp_path, project, version, message):
    file = written(tmp_path, "three-controllers", f"wheels: {{pins: {{{project}: {version} {HASH}}}}}")
    warning = warnings(file).get(f"wheels.pins.{project}", "")
    assert (message in warning, bool(warning)) == (True, bool(message))


def test_an_unknown_option_is_written_only_for_a_service_that_runs_a_pin(tmp_path):
    pin = f"wheels: {{pins: {{oslo-db: 18.0.9 {HASH}}}}}"
    file = written(tmp_path, "three-controllers", f"{NEW_OPTION}\n{pin}")
    assert "it is written for oslo-db 18.0.9" in warnings(file)["config.keystone.token.added_by_the_fix"]
    files = api.load(file).blueprint_with_placeholders().files["ctl1"]
    assert [item.path for item in files if b"added_by_the_fix" in item.content] == [
        "/etc/keystone/keystone.conf"]

    file.write_text(file.read_text().replace("oslo-db: 18.0.9", "glance: 32.0.9"))
    with pytest.raises(ClusterFileError):
        api.load(file)
