"""Source folders stay small enough to read at a glance."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "src" / "fournines"
MAX_FILES = 20
COLLECTIONS = {
    "artifacts",        # one file per format
    "audit/rules",      # one file per rule family
    "cluster/timers",   # one file per component that has timers
}


def test_no_folder_has_more_than_twenty_python_files():
    counts = Counter(path.parent.relative_to(SOURCE).as_posix() for path in SOURCE.rglob("*.py"))
    assert counts.keys() >= COLLECTIONS
    assert not {folder: count for folder, count in counts.items()
                if count > MAX_FILES and folder not in COLLECTIONS}
