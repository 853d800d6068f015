"""Parse ProxySQL's configuration: proxysql.cnf (libconfig syntax) and kolla-ansible's proxysql.yaml.

Both become a flat list of settings with dotted names, such as ``mysql_servers.0.address``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from fournines.audit.parsers import yaml_file
from fournines.errors import Unparsable
from fournines.formats.document import Complain, Entry, refuse

FORMAT = "ProxySQL configuration"
_DEEPEST = 20
_TOKEN = re.compile(r"""(?P<blank>\s+|(?:\#|//|@include)[^\n]*|/\*.*?\*/)|"(?P<string>(?:[^"\\]|\\.)*)"
                        |(?P<mark>[=:;,{}()\[\]])|(?P<word>[\w.*+-]+)""", re.VERBOSE | re.DOTALL)
_CLOSING = {"{": "}", "(": ")", "[": "]"}


@dataclass(frozen=True, slots=True)
class Document:
    """All scalar settings, in order."""

    entries: tuple[Entry, ...] = ()

    def entry(self, key: str) -> Entry | None:
        """The last setting with this dotted name."""
        return next((entry for entry in reversed(self.entries) if entry.key == key), None)

    def column(self, table: str, name: str) -> tuple[Entry, ...]:
        """One field of every row of a list, such as the ``address`` of each of ``mysql_servers``."""
        return tuple(entry for entry in self.entries if entry.key.split(".")[::2] == [table, name])


@dataclass(slots=True)
class _Open:
    """A group or list that is being read. ``name`` is the setting that awaits its value."""

    prefix: str
    is_list: bool
    closing: str = ""
    name: str | None = None
    count: int = 0

    def next_key(self) -> str:
        name, self.name = (str(self.count) if self.is_list else self.name), None
        self.count += 1
        return f"{self.prefix}{name}"


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse proxysql.cnf. With a ``complain`` that returns, keep the settings before the first error."""
    found: list[Entry] = []
    try:
        found.extend(_libconfig(text))
    except Unparsable as problem:
        complain(problem)
    return Document(tuple(found))


def parse_yaml(text: str, complain: Complain = refuse) -> Document:
    """Parse proxysql.yaml."""
    return Document(yaml_file.parse(text, FORMAT, complain))


def _tokens(text: str) -> Iterator[tuple[str, str, int]]:
    position, line = 0, 1
    while position < len(text):
        match = _TOKEN.match(text, position)
        if match is None:
            raise Unparsable(FORMAT, line, "unexpected character, or a quote or comment is not closed")
        if match.lastgroup not in (None, "blank"):
            yield str(match.lastgroup), match[str(match.lastgroup)], line
        position, line = match.end(), line + match[0].count("\n")


def _libconfig(text: str) -> Iterator[Entry]:
    stack, line = [_Open("", False)], 1
    for kind, piece, line in _tokens(text):
        top = stack[-1]
        wants_value = top.is_list or top.name is not None
        if kind == "word" and not wants_value:
            top.name = piece
        elif kind != "mark":
            if wants_value:   # otherwise it continues the string before it
                yield Entry(top.next_key(), piece, line)
        elif piece in _CLOSING and wants_value and len(stack) < _DEEPEST:
            stack.append(_Open(f"{top.next_key()}.", piece != "{", _CLOSING[piece]))
        elif piece == top.closing and top.name is None:
            stack.pop()
        elif piece not in ("=:" if top.name is not None else ";,"):
            raise Unparsable(FORMAT, line, f"unexpected {piece}")
    if len(stack) > 1 or stack[0].name is not None:
        raise Unparsable(FORMAT, line, "the file ends inside a setting")
