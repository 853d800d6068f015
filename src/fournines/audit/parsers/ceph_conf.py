"""Parse ceph.conf. Lines may be indented, and blanks, dashes and underscores in a name are the same.

Source: Ceph's documentation, configuration file settings.
"""

from __future__ import annotations

import re

from fournines.errors import Unparsable
from fournines.formats.document import Complain, Entry, numbered, refuse

FORMAT = "ceph.conf"
_CONTENT = re.compile(r"""(?:"[^"]*"|\\.|[^#;])*""")   # up to a comment


def parse(text: str, complain: Complain = refuse) -> tuple[Entry, ...]:
    """The settings, each with the key ``section.name``. Raises Unparsable for any other line."""
    entries: list[Entry] = []
    section, first, parts = "global", 0, list[str]()
    for number, line in numbered(text + "\n"):
        first = first if parts else number
        content = _CONTENT.match(line)
        assert content is not None
        parts.append(content[0].removesuffix("\\"))
        if content[0].endswith("\\"):
            continue
        whole, parts = "".join(parts).strip(), []
        name, equals, value = whole.partition("=")
        if whole.startswith("[") and whole.endswith("]") and not equals:
            section = whole[1:-1].strip()
        elif equals and name:
            key = re.sub(r"[\s-]+", "_", name.strip())
            entries.append(Entry(f"{section}.{key}", value.strip().strip("\"'"), first))
        elif whole:
            complain(Unparsable(FORMAT, first, "expected [section] or name = value"))
    return tuple(entries)
