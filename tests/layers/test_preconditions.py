"""The probe for files that a mount would hide, run with the real find(1)."""

from __future__ import annotations

import subprocess

from fournines.blueprint.preconditions import first_entry


def found(directory, **options):
    probe = first_entry("files", ["node"], str(directory), **options)
    done = subprocess.run(probe.requests["node"].argv, capture_output=True, text=True, check=True)
    return probe.parse({"stdout": done.stdout})


def test_a_matching_entry_is_found(tmp_path):
    assert found(tmp_path / "missing") == found(tmp_path) == "nothing"
    (tmp_path / "a $b").mkdir()
    assert found(tmp_path, matching=("-type", "f")) == "nothing"
    (tmp_path / "a $b" / "image").touch()
    assert found(tmp_path, matching=("-type", "f")) == f"{tmp_path}/a $b/image"


def test_the_expected_mount_counts_as_empty():
    assert found("/proc", unless_mounted="proc") == "nothing"
    assert found("/proc", unless_mounted="xfs").startswith("/proc/")
