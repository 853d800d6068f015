"""The cloud's archive passes a rehearsal, and one whose dump is cut short fails it."""

from __future__ import annotations

import gzip
import json
import time
from pathlib import Path

import pytest

from fournines.cluster.identity import identity_file, read_identity
from fournines.layers.backup import rehearsals
from fournines.layers.mariadb.backup import DATASET
from fournines.on_node.backup.archive_writer import HEADER, ArchiveWriter
from fournines.operations.backup import signing
from fournines.operations.backup.archive import new_archive, read_archive
from lab.cloud import create_instance
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud", area="rehearsal"), pytest.mark.destroys_lab]


def cut_short(whole: Path, home: Path) -> Path:
    """A signed copy whose dump ends before Nova's database, and so loads without an error."""
    identity = read_identity(identity_file({}, home).path)
    archive, path = read_archive(whole, identity), whole.with_name("cut.tar.age")
    files = {name: content for name, content in archive.files.items() if name != HEADER}
    with new_archive(path, identity) as new:
        writer = ArchiveWriter(new.write, archive.header.model_dump(), files, time.time())
        for name in archive.header.datasets:
            data = b"".join(archive.pieces(name))
            if name == DATASET:
                data = gzip.compress(gzip.decompress(data).partition(b"-- Current Database: `nova`")[0])
            writer.begin(name)
            writer.add(data)
            writer.end()
        writer.finish(signing.key_of(identity, archive.header.cluster).sign)
    return path


def test_only_a_whole_archive_passes(plane: ControlPlane, tmp_path: Path) -> None:
    create_instance(plane)
    plane.succeed("backup", plane.file, "--output", whole := tmp_path / "whole.tar.age")
    cut = cut_short(whole, plane.file.parent)
    assert "intact" in plane.succeed("restore", cut, "--check").out
    failed = plane.run("rehearse", plane.file, "--archive", cut)
    assert (failed.code, "the dump is cut short" in failed.out) == (1, True)
    checked = json.loads(plane.run("verify", plane.file, "--json").out)
    assert [each["holds"] for each in checked if each["invariant"] == rehearsals.NAME] == [False]

    plane.lab.down()   # the host has no room for both
    passed = plane.succeed("rehearse", "--archive", whole, "--json")
    print(passed.out)
    counts = passed.data["counts"]
    assert counts.keys() == {"projects", "servers", "volumes", "networks"}
    assert all(each["listed"] == each["in_archive"] > 0 for each in counts.values())
