"""The cloud example with a second site."""

from __future__ import annotations

from pathlib import Path

from fournines.operations.context import Opened, open_cluster

ROOT = Path(__file__).parents[1]
CLOUD = (ROOT / "examples" / "cloud.yaml").read_text()
SECTION = (ROOT / "tests" / "lab" / "clusters" / "second_site.txt").read_text()


def two_sites(folder: Path, *changes: tuple[str, str], text: str = CLOUD + SECTION) -> Opened:
    """The primary. Each change replaces a text in the file."""
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    (folder / "cluster.yaml").write_text(text)
    return open_cluster(folder / "cluster.yaml")
