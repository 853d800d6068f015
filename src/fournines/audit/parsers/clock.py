"""Parse chrony.conf and ntp.conf, which have one directive per line. The host layer writes its own.

Sources: chrony.conf(5), ntp.conf(5).
"""

from __future__ import annotations

from dataclasses import dataclass, field

from fournines.formats.document import Complain, numbered, refuse

_COMMENT = "#%;!"


@dataclass(frozen=True, slots=True)
class Directive:
    """``name word ...``. The name is lower-cased, because chronyd ignores its case."""

    name: str
    words: tuple[str, ...] = ()
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Document:
    """The directives, in order."""

    directives: tuple[Directive, ...] = ()

    def named(self, *names: str) -> tuple[Directive, ...]:
        """The directives with these names."""
        return tuple(each for each in self.directives if each.name in names)


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse the directives. Any text is valid."""
    found: list[Directive] = []
    for number, line in numbered(text):
        words = line.split("#")[0].split()
        if words and words[0][0] not in _COMMENT:
            found.append(Directive(words[0].lower(), tuple(words[1:]), number))
    return Document(tuple(found))
