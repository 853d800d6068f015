"""corosync.conf: nested sections in braces, with ``key: value`` lines. A section may repeat.

A # starts a comment only at the start of a line. Like exec/coroparse.c, the parser looks for an opening
brace, then a colon, then a closing brace. Source: corosync.conf(5).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from fournines.errors import Unparsable
from fournines.formats.document import Complain, named, notice, numbered, refuse, unpadded, writable
from fournines.formats.document import Entry as Entry

FORMAT = "corosync.conf"


@dataclass(frozen=True, slots=True)
class Section:
    """``name { entries, sections }``. If a key repeats, the last entry wins."""

    name: str
    entries: tuple[Entry, ...] = ()
    sections: tuple[Section, ...] = ()
    line: int = field(default=0, compare=False)

    def all(self, name: str) -> tuple[Section, ...]:
        """The direct subsections with that name."""
        return tuple(section for section in self.sections if section.name == name)

    def last(self, key: str) -> Entry | None:
        """The effective entry, if any."""
        return next((entry for entry in reversed(self.entries) if entry.key == key), None)


@dataclass(frozen=True, slots=True)
class Document:
    """A whole configuration, in order; entries outside of sections have no meaning to Corosync."""

    sections: tuple[Section, ...] = ()
    entries: tuple[Entry, ...] = ()


def emit(configuration: Document) -> str:
    """The file's text. Raises Unwritable for a name or value that the format cannot carry."""
    text = notice()
    for line in (*_entry_lines(configuration.entries, FORMAT, ""),
                 *_section_lines(configuration.sections, FORMAT, "")):
        text += f"{line}\n"
    return text


def _section_lines(sections: Iterable[Section], where: str, indent: str) -> Iterator[str]:
    for section in sections:
        name = named(section.name, f"{where}: a section", refuse="{}:#")
        yield f"{indent}{name} {{"
        yield from _entry_lines(section.entries, f"{where}: {name}", indent + "    ")
        yield from _section_lines(section.sections, f"{where}: {name}", indent + "    ")
        yield f"{indent}}}"


def _entry_lines(entries: Iterable[Entry], where: str, indent: str) -> Iterator[str]:
    for entry in entries:
        key = named(entry.key, f"{where}: the name of a setting", refuse="{}:#")
        here = f"{where}: {key}"
        yield f"{indent}{key}: {unpadded(writable(entry.value, here, refuse='{'), here)}".rstrip()


_DEEPEST = 50


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse ``text``. Raises Unparsable for unbalanced braces or an invalid line."""
    open_sections: list[tuple[str, int, list[Entry], list[Section]]] = [("", 0, [], [])]

    def close() -> None:
        name, number, entries, sections = open_sections.pop()
        open_sections[-1][3].append(Section(name, tuple(entries), tuple(sections), number))

    for number, line in numbered(text):
        content = line.strip()
        if not content or content[0] == "#":
            continue
        if "{" in content:
            name = content.partition("{")[0].strip()
            if not name or len(open_sections) > _DEEPEST:
                complain(Unparsable(FORMAT, number,
                                    f"expected a section as name {{, nested at most {_DEEPEST} deep"))
            else:
                open_sections.append((name, number, [], []))
        elif ":" in content:
            key, _, value = (part.strip() for part in content.partition(":"))
            if key:
                open_sections[-1][2].append(Entry(key, value, number))
            else:
                complain(Unparsable(FORMAT, number, "a setting has no name"))
        elif "}" not in content:
            complain(Unparsable(FORMAT, number, "expected name {, key: value or }"))
        elif len(open_sections) == 1:
            complain(Unparsable(FORMAT, number, "a } closes no section"))
        else:
            close()
    if len(open_sections) > 1:
        complain(Unparsable(FORMAT, open_sections[-1][1], "the section that begins here is not closed"))
    while len(open_sections) > 1:
        close()
    _, _, entries, sections = open_sections[0]
    return Document(tuple(sections), tuple(entries))
