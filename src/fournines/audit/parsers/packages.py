"""Parse a list of installed packages, as ``dpkg -l`` or ``rpm -qa`` print it into a sosreport."""

from __future__ import annotations

import re
from dataclasses import dataclass

from fournines.formats.document import Complain, Entry, numbered, refuse

_DEB = re.compile(r"[hi]i +([^\s:]+)(?::\S+)? +(?:[0-9]+:)?([0-9]{1,9}\.[0-9]{1,9})")
_RPM = re.compile(r"(\S{1,200})-([0-9]{1,9}\.[0-9]{1,9})[^\s-]*-[^\s-]+(?:\s|$)")


@dataclass(frozen=True, slots=True)
class Document:
    """Each package's name with its upstream version as MAJOR.MINOR."""

    entries: tuple[Entry, ...] = ()


def parse(text: str, complain: Complain = refuse) -> Document:
    """Return the installed packages. Headings and packages without such a version are left out."""
    return Document(tuple(Entry(match[1], match[2], number) for number, line in numbered(text)
                          if (match := _DEB.match(line) or _RPM.match(line))))
