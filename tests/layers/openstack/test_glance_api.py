"""Glance's wrapper syncs an image when its file is closed.

``tests/lab/three_controllers`` tests it with the real Glance, including a slow store.
"""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest

from fournines.on_node.zed import glance_api
from fournines.on_node.zed.glance_api import open_image


@pytest.fixture
def synced(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The file's size at each fsync."""
    sizes: list[int] = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: sizes.append(os.fstat(descriptor).st_size))
    return sizes


def test_an_image_is_synced_when_it_is_closed(tmp_path: Path, synced: list[int]) -> None:
    with open_image(str(tmp_path / "image"), "wb") as image:
        image.write(b"small")
        assert synced == []
    image.close()
    assert synced == [5]


def test_a_large_image_is_synced_periodically(
        tmp_path: Path, synced: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(glance_api, "SYNC_EVERY_BYTES", 8)
    with open_image(str(tmp_path / "image"), "wb") as image:
        for _ in range(5):
            image.write(b"part")
    assert synced == [8, 16, 20]


def test_a_failed_sync_fails_the_upload(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", full)
    image = open_image(str(tmp_path / "image"), "wb")
    with pytest.raises(OSError, match="No space left"):
        image.close()
    assert image.closed


def test_reading_does_not_sync(tmp_path: Path, synced: list[int]) -> None:
    (tmp_path / "image").write_bytes(b"first, second")
    with open_image(str(tmp_path / "image"), "rb") as image:
        image.seek(7)
        assert image.read(100) == b"second"
    assert synced == []
