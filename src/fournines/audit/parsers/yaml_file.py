"""Parse another program's YAML file into a flat list of settings."""

from __future__ import annotations

from fournines.cluster.document import read_document
from fournines.errors import Unparsable
from fournines.formats.document import Complain, Entry


def parse(text: str, format_name: str, complain: Complain) -> tuple[Entry, ...]:
    """Every scalar as it is written, under a dotted name such as ``mysql_servers.0.address``."""
    document = read_document(text.encode(errors="replace"), foreign=True)
    for problem in document.problems:
        complain(Unparsable(format_name, min(document.position(problem)[0], text.count("\n") + 1),
                            problem.what))
    return tuple(Entry(".".join(map(str, path)), value, document.values[path][0])
                 for path, value in document.written.items() if path)
