"""Every cluster file of release 0.1.0 that was valid then still passes check. Do not edit ``released/``."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.api.context import open_cluster

FILES = sorted(Path(__file__).with_name("released").glob("*.yaml"))


def test_the_files_are_there():
    assert len(FILES) == 6


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_released_file_passes_check(file):
    opened = open_cluster(file)
    assert opened.cluster.controllers == tuple(node for node in opened.cluster.nodes if not node.arbitrator)
    assert all(opened.blueprint_with_placeholders().files.values())
