#!/usr/bin/python3 -IS
"""Print, as JSON, the installed packages that the security archive has a later version of.

    security_updates.py [ROOT]

It reads only dpkg's status and apt's small lists of that archive. apt itself needs seconds to load all its
lists, and does not name the archive once a point release has a still later version.
"""

from __future__ import annotations

import json
import re
import sys
import time
from collections.abc import Iterator
from email.utils import mktime_tz, parsedate_tz
from pathlib import Path

from fournines.on_node.lib import commands

_FIELD = re.compile(r"\n(Package|Status|Architecture|Version): (.*)")
_LIST = re.compile(r"(.+_dists_[a-z]+-security)_.+_Packages(\.(lz4|gz|xz|zst|bz2))?")
_DATE = re.compile(r"^Date: (.*)", re.MULTILINE)


def versions(text: str) -> Iterator[tuple[tuple[str, str], str]]:
    """Each package's name and architecture, with its version. A removed package keeps its entry."""
    for stanza in text.split("\n\n"):
        fields = dict(_FIELD.findall(f"\n{stanza}"))
        if "Version" in fields and not fields.get("Status", "").endswith(("config-files", "not-installed")):
            yield (fields["Package"], fields.get("Architecture", "")), fields["Version"]


def is_later(version: str, than: str) -> bool:
    if version == than:
        return False
    return commands.attempt("/usr/bin/dpkg", "--compare-versions", version, "gt", than).returncode == 0


def published_at(archive: Path) -> int:
    """In seconds since the epoch, or 0 if that is unknown."""
    for release in (Path(f"{archive}_InRelease"), Path(f"{archive}_Release")):
        found = _DATE.search(release.read_text("utf-8", "replace")) if release.exists() else None
        if date := found and parsedate_tz(found[1]):
            return mktime_tz(date)
    return 0


def report(root: Path) -> dict[str, object]:
    """``age_s`` is that of the newest list, or None without any."""
    lists = {path: path.with_name(found[1]) for path in (root / "var/lib/apt/lists").glob("*")
             if (found := _LIST.fullmatch(path.name))}
    if not lists:
        return {"pending": [], "age_s": None}
    installed = dict(versions((root / "var/lib/dpkg/status").read_text("utf-8", "replace")))
    pending = set()
    for path in lists:
        for key, version in versions(commands.run("/usr/lib/apt/apt-helper", "cat-file", path)):
            if key in installed and is_later(version, installed[key]):
                pending.add(key[0])
    newest = max(map(published_at, set(lists.values())))
    return {"pending": sorted(pending), "age_s": round(time.time() - newest) if newest else None}


if __name__ == "__main__":
    print(json.dumps(report(Path(sys.argv[1] if sys.argv[1:] else "/"))))
