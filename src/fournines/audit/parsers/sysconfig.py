"""Find the assignments in a file of /etc/sysconfig or /etc/default, such as SBD's or etcd's.

A shell may source such a file, so other lines are no error. ``environment`` is the strict form.
"""

from __future__ import annotations

import re

from fournines.formats.document import Entry, numbered

_ASSIGNMENT = re.compile(r"""\s*(?:export\s+)?(\w+)=(?:"([^"]*)"|'([^']*)'|(\S*))""")


def parse(text: str) -> tuple[Entry, ...]:
    """The assignments that fit on one line, in order and without substitution."""
    return tuple(Entry(match[1], match[2] or match[3] or match[4] or "", number)
                 for number, line in numbered(text) if (match := _ASSIGNMENT.match(line)))
