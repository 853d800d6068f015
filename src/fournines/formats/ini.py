"""INI files in four dialects: my.cnf (MariaDB), oslo.config, uWSGI and Swift's PasteDeploy.

Keys may repeat (multi-valued options of oslo.config, ``plugin_load_add``), and in my.cnf they may have no
value. Sources: MariaDB mysys/my_default.c, oslo_config/iniparser.py and cfg.py, uWSGI core/ini.c.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TypeAlias

from fournines.errors import Unparsable, Unwritable
from fournines.formats.document import (
    Complain,
    Scalar,
    named,
    notice,
    numbered,
    refuse,
    text_of,
    unpadded,
    writable,
)


class Dialect(StrEnum):
    """The program that reads the file."""

    MY_CNF = "my.cnf"
    OSLO = "oslo.config"
    UWSGI = "uwsgi"
    PASTE = "PasteDeploy"


@dataclass(frozen=True, slots=True)
class Entry:
    """``key = value``. ``value`` is None for a bare key, which only my.cnf has."""

    key: str
    value: str | None
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Section:
    """``[name]`` and its entries, in order."""

    name: str
    entries: tuple[Entry, ...] = ()
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Document:
    """A file in one dialect. A section may repeat, and programs merge the parts."""

    dialect: Dialect
    sections: tuple[Section, ...] = ()


Value: TypeAlias = Scalar | Sequence[Scalar] | None
Sections: TypeAlias = Mapping[str, Mapping[str, Value]]

_NOT_IN_NAMES = "[]%"
_NOT_IN_KEYS = "=:#;[]%\"'\\! "
_INCLUDES = ("!include", "!includedir")  # my.cnf: entries whose value is the path
_MY_CNF_LINE_BYTES = 4094  # my_default.c has a buffer of 4096 bytes, and splits longer lines
_MY_CNF_ESCAPES = {"\\": "\\\\", '"': '\\"', "\n": "\\n", "\t": "\\t", "\r": "\\r", "\b": "\\b"}
_MY_CNF_UNESCAPES = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "s": " ", '"': '"', "'": "'", "\\": "\\"}


def my_cnf(sections: Sections) -> Document:
    """MariaDB's dialect: True is ``ON``, None a bare key, a list one line for each item."""
    return _document(Dialect.MY_CNF, sections, "ON", "OFF")


def oslo(sections: Sections) -> Document:
    """The dialect of OpenStack services: a list is a multi-valued option; ``$`` is a plain character."""
    return _document(Dialect.OSLO, sections, "true", "false")


def uwsgi(sections: Sections) -> Document:
    """uWSGI's dialect: a list is an option given several times."""
    return _document(Dialect.UWSGI, sections, "true", "false")


def paste(sections: Sections) -> Document:
    """Swift's dialect: a value is literal unless it contains ``%(``."""
    return _document(Dialect.PASTE, sections, "true", "false")


def emit(document: Document) -> str:
    """The file's text. Raises Unwritable for a name or value that the format cannot carry."""
    lines = [notice()]
    for section in document.sections:
        where = f"{document.dialect} section"
        lines.append(f"\n[{named(section.name, where, refuse=_NOT_IN_NAMES)}]\n")
        lines += [_line(document.dialect, section.name, entry) + "\n" for entry in section.entries]
    return "".join(lines)


def parse(text: str, dialect: Dialect, complain: Complain = refuse) -> Document:
    """Parse ``text`` as its program does. Raises Unparsable if the program would refuse it.

    Entries before the first section go into an unnamed section. Only my.cnf's includes are valid there.
    """
    reader = _Reader(dialect, complain)
    for number, line in numbered(text):
        try:
            reader.read(number, line)
        except Unparsable as problem:
            complain(problem)
    return reader.document()


class _Reader:
    """Parser state: the sections so far, and the lines of a value that may continue."""

    def __init__(self, dialect: Dialect, complain: Complain) -> None:
        self._dialect = dialect
        self._complain = complain
        self._sections: list[tuple[str, int, list[Entry]]] = []
        self._last: Entry | None = None   # may be continued (oslo.config)
        self._more: list[str] = []
        self._stray = False   # whether a setting before the first section was reported

    def read(self, number: int, line: str) -> None:
        stripped = line.strip()
        if self._dialect is Dialect.OSLO and line[:1] in (" ", "\t") and stripped:
            if self._last is None:
                raise Unparsable(self._dialect, number, "an indented line has no value to continue")
            self._more.append(stripped)
            return
        self._end_value()
        if not stripped or stripped[0] in "#;":
            return
        if stripped[0] == "[":
            self._sections.append((_section_name(self._dialect, stripped, number), number, []))
            return
        entry = _entry(self._dialect, stripped, number)
        if not self._sections:
            self._sections.append(("", number, []))
        if not self._sections[-1][0] and entry.key not in _INCLUDES and not self._stray:
            self._stray = True
            self._complain(Unparsable(self._dialect, number, "a setting comes before the first [section]"))
        self._sections[-1][2].append(entry)
        self._last = entry

    def _end_value(self) -> None:
        if self._last is not None and self._more:
            value = "\n".join([self._last.value or "", *self._more])
            self._sections[-1][2][-1] = Entry(self._last.key, value, self._last.line)
        self._last, self._more = None, []

    def document(self) -> Document:
        self._end_value()
        return Document(self._dialect, tuple(Section(name, tuple(entries), number)
                                             for name, number, entries in self._sections))


def _document(dialect: Dialect, sections: Sections, yes: str, no: str) -> Document:
    def entries(settings: Mapping[str, Value]) -> tuple[Entry, ...]:
        made: list[Entry] = []
        for key, value in settings.items():
            if value is None:
                made.append(Entry(key, None))
            elif isinstance(value, Sequence) and not isinstance(value, str):
                made += [Entry(key, text_of(item, yes, no)) for item in value]
            else:
                made.append(Entry(key, text_of(value, yes, no)))
        return tuple(made)

    return Document(dialect, tuple(Section(name, entries(settings)) for name, settings in sections.items()))


# ---------------------------------------------------------------------------------------------------- writing


def _line(dialect: Dialect, section: str, entry: Entry) -> str:
    where = f"{dialect} [{section}] {entry.key}"
    naming = f"{dialect} [{section}]: the name of a setting"
    if dialect is Dialect.MY_CNF and entry.key in _INCLUDES and entry.value:
        return f"{entry.key} {unpadded(writable(entry.value, where), where)}"
    key = named(entry.key, naming, refuse=_NOT_IN_KEYS)
    if entry.value is None:
        if dialect is not Dialect.MY_CNF:
            raise Unwritable(where, "has no value, and only my.cnf allows bare keys")
        return key
    line = f"{key} = {_WRITE[dialect](entry.value, where)}".rstrip()
    if dialect is Dialect.MY_CNF and len(line.encode()) > _MY_CNF_LINE_BYTES:
        raise Unwritable(where, f"the line exceeds {_MY_CNF_LINE_BYTES} bytes; MariaDB would cut it in two")
    return line


def _write_my_cnf(value: str, where: str) -> str:
    writable(value, where, allow="\n\t\r\b")
    if value and value == value.strip() and not re.search(r"[\\\"'#\n\t\r\b]", value):
        return value
    if not value:
        return ""
    return '"' + "".join(_MY_CNF_ESCAPES.get(character, character) for character in value) + '"'


def _write_oslo(value: str, where: str) -> str:
    writable(value, where, allow="\t")
    escaped = value.replace("$", "\\$")
    quote = escaped != escaped.strip() or (escaped and escaped[0] == escaped[-1] and escaped[0] in "\"'")
    return f'"{escaped}"' if quote else escaped


def _write_uwsgi(value: str, where: str) -> str:
    """Double ``%`` to disable magic variables. The other three placeholders cannot be escaped."""
    unpadded(writable(value, where), where)
    for opening in ("%(", "$(", "@("):
        if opening in value:
            raise Unwritable(where, f"contains {opening}, which uWSGI would expand")
    return value.replace("%", "%%")


def _write_paste(value: str, where: str) -> str:
    if "%(" in unpadded(writable(value, where), where):
        raise Unwritable(where, "contains %(, which Swift would expand")
    return value


_WRITE = {Dialect.MY_CNF: _write_my_cnf, Dialect.OSLO: _write_oslo, Dialect.UWSGI: _write_uwsgi,
          Dialect.PASTE: _write_paste}

# ---------------------------------------------------------------------------------------------------- reading


def _section_name(dialect: Dialect, line: str, number: int) -> str:
    name, bracket, rest = line[1:].partition("]")
    if not bracket or not name.strip():
        raise Unparsable(dialect, number, "expected a section as [name]")
    if rest.strip() and dialect is not Dialect.MY_CNF:
        raise Unparsable(dialect, number, "nothing may follow the ] of a section")
    return name.strip()


def _entry(dialect: Dialect, line: str, number: int) -> Entry:
    if dialect is Dialect.MY_CNF:
        directive, _, path = line.replace("\t", " ", 1).partition(" ")
        if directive in _INCLUDES and path.strip():
            return Entry(directive, path.strip(), number)
        line = _without_comment(line)
    separators = ":=" if dialect is Dialect.OSLO else "="
    match = re.match(rf"([^{separators}]*)([{separators}]?)(.*)", line)
    assert match is not None
    key, separator, value = match[1].strip(), match[2], match[3].strip()
    if not key:
        raise Unparsable(dialect, number, "a setting has no name")
    if not separator:
        if dialect is Dialect.OSLO:
            raise Unparsable(dialect, number, "expected name = value")
        return Entry(key, None if dialect is Dialect.MY_CNF else "", number)
    return Entry(key, _READ[dialect](value), number)


def _without_comment(line: str) -> str:
    """my.cnf: a # outside quotes ends the line; a backslash protects a quote only inside quotes."""
    quote, escaped = "", False
    for position, character in enumerate(line):
        if character in "\"'" and not escaped:
            quote = "" if quote == character else quote or character
        if not quote and character == "#":
            return line[:position]
        escaped = bool(quote) and character == "\\" and not escaped
    return line


def _read_my_cnf(value: str) -> str:
    if len(value) > 1 and value[0] in "\"'" and value[0] == value[-1]:
        value = value[1:-1]
    return re.sub(r"\\([ntrbs\"'\\])", lambda match: _MY_CNF_UNESCAPES[match[1]], value)


def _read_oslo(value: str) -> str:
    if value and value[0] == value[-1] and value[0] in "\"'":
        value = value[1:-1]
    return value.replace("\\$", "$")


def _read_uwsgi(value: str) -> str:
    return value.replace("%%", "%")


def _read_paste(value: str) -> str:
    return value


_READ = {Dialect.MY_CNF: _read_my_cnf, Dialect.OSLO: _read_oslo, Dialect.UWSGI: _read_uwsgi,
         Dialect.PASTE: _read_paste}
