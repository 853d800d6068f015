"""Pending security updates, from real lists and a real status file of dpkg."""

from __future__ import annotations

import gzip
import shutil
import subprocess
import sys
import time
from email.utils import formatdate
from pathlib import Path

import pytest

from fournines.blueprint.snapshot import Absent, Snapshot
from fournines.findings import Severity
from fournines.layers.host import security

pytestmark = pytest.mark.skipif(not shutil.which("apt-get"), reason="needs apt and dpkg")
ARCHIVE = "security.debian.org_debian-security_dists_trixie-security"


def stanzas(versions: dict[str, str], more: str = "") -> str:
    return "".join(f"Package: {name}\n{more}Architecture: amd64\nVersion: {version}\nDescription: a\n"
                   " Version: 99\n\n" for name, version in versions.items())


def judged(root: Path, offered: dict[str, str] | None, age_days: int = 1) -> tuple[bool | None, str]:
    lists, status = root / "var/lib/apt/lists", root / "var/lib/dpkg/status"
    lists.mkdir(parents=True)
    status.parent.mkdir()
    status.write_text(stanzas({"openssl": "3.5.1-1", "sudo": "1:1.9-2"}, "Status: install ok installed\n")
                      + stanzas({"exim4": "4.9-1"}, "Status: deinstall ok config-files\n"))
    (lists / "deb.debian.org_debian_dists_trixie_main_binary-amd64_Packages").write_text(
        stanzas({"sudo": "1:2.0-1"}))
    if offered is not None:
        (lists / f"{ARCHIVE}_main_binary-amd64_Packages.gz").write_bytes(
            gzip.compress(stanzas(offered).encode()))
        (lists / f"{ARCHIVE}_InRelease").write_text(
            f"Origin: Debian\nDate: {formatdate(time.time() - age_days * 86400, usegmt=True)}\n")
    request = security.probe(("ctl1",)).requests["ctl1"]
    printed = subprocess.check_output([sys.executable, *request.argv[1:], root], input=request.stdin,
                                      text=True)
    values = {"ctl1": {security.PROBE: security.parse({"stdout": printed})}}
    found = security.invariant(("ctl1",)).holds.evaluate(Snapshot(values, {}), "")
    return found.truth, found.because


@pytest.mark.parametrize("age_days", [1, 30])
def test_a_later_version_in_the_security_archive_is_named(tmp_path, age_days):
    assert judged(tmp_path, {"openssl": "3.5.1-1+deb13u1"}, age_days) == (False, "ctl1: pending for openssl")


def test_earlier_versions_and_packages_that_are_not_installed_do_not_count(tmp_path):
    offered = {"openssl": "3.5.1-1~deb13u1", "sudo": "2.0-1", "exim4": "5.0-1", "apache2": "2.4-1"}
    assert judged(tmp_path, offered)[0] is True


@pytest.mark.parametrize(("offered", "words"), [(None, "has no list"), ({"sudo": "1:1.9-2"}, "9 days old")])
def test_a_missing_or_outdated_list_proves_nothing(tmp_path, offered, words):
    truth, because = judged(tmp_path, offered, age_days=9)
    assert (truth, words in because) == (None, True)


def test_a_failed_probe_is_unknown_and_only_a_warning():
    invariant = security.invariant(("ctl1",))
    found = invariant.holds.evaluate(Snapshot({"ctl1": {security.PROBE: Absent("damaged")}}, {}), "")
    assert (found.truth, invariant.severity) == (None, Severity.WARNING)
