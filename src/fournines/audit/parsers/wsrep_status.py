"""Parse the output of ``mariadb --batch`` for SHOW GLOBAL STATUS: a name, a tab and a value per line."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.errors import Unparsable
from fournines.formats.document import Complain, Entry, numbered, refuse

FORMAT = "SHOW GLOBAL STATUS"


@dataclass(frozen=True, slots=True)
class Document:
    """Variables, with their names in lower case."""

    entries: tuple[Entry, ...] = ()

    def entry(self, name: str) -> Entry | None:
        """The variable of that name."""
        return next((each for each in self.entries if each.key == name), None)


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse ``text``. Raises Unparsable for a line without a tab."""
    entries: list[Entry] = []
    for number, line in numbered(text):
        name, tabulator, value = line.partition("\t")
        if tabulator and name:
            entries.append(Entry(name.lower(), value.strip(), number))
        elif line.strip():
            complain(Unparsable(FORMAT, number, "expected a name, a tab and a value"))
    return Document(tuple(entries))
