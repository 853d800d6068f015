"""The lab's records when its nodes change, and when it is created again."""

from __future__ import annotations

import os
from datetime import UTC, datetime
from pathlib import Path

import pytest

from fournines.lab import keys
from fournines.lab.layout import Driver, Layout, Made, read_layout, write_layout
from fournines.lab.paths import LabPaths, Paths
from fournines.operations.connection import Via
from fournines.operations.context import load
from lab_cluster import small_cluster

MADE = Made(Driver.NSPAWN, {}, {})


def test_machines_keep_their_links_and_a_new_one_takes_a_free_slot(tmp_path: Path) -> None:
    layout = Layout("small", "abc", "", ("management",), dict.fromkeys("abc", MADE))
    write_layout(tmp_path / "lab.json", layout.with_machines(dict.fromkeys("cb", MADE)))

    shrunk = read_layout(tmp_path / "lab.json")

    assert shrunk is not None
    assert shrunk.cabled == ("", "b", "c")
    assert shrunk.with_machines(dict.fromkeys("bcde", MADE)).cabled == ("d", "b", "c", "e")


def test_known_hosts_has_one_line_for_each_node(tmp_path: Path) -> None:
    known, (first, second, _) = tmp_path / "known_hosts", small_cluster().nodes
    for node, key in ((first, b"ssh-ed25519 OLD root@ctl1"), (second, b"ssh-ed25519 TWO root@ctl2"),
                      (first, b"ssh-ed25519 NEW root@ctl1"), (first, b"")):
        keys.remember_host(known, node, key)
    keys.forget_host(known, "ctl2")

    assert known.read_text() == "ctl1,192.168.42.11,10.0.42.11 ssh-ed25519 NEW\n"


def test_a_run_on_an_earlier_lab_is_not_resumed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    lab, created_s = LabPaths(tmp_path), datetime(2026, 1, 2, 3, 4, 5, 900000, UTC).timestamp()
    monkeypatch.setattr(Paths, "lab", lambda self, name: lab)
    lab.state.touch()
    lab.key.touch()
    os.utime(lab.key, (created_s, created_s))
    opened = load(Path(__file__).parents[2] / "examples" / "guide-two-node.yaml")

    assert opened.locate(Via.AUTO).is_newer_than("2026-01-02T03:04:04.999+00:00")
    assert not opened.locate(Via.AUTO).is_newer_than("2026-01-02T03:04:05+00:00")
    assert not opened.locate(Via.SSH).is_newer_than("2026-01-01T00:00:00+00:00")
