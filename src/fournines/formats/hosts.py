"""/etc/hosts: an address and its names on each line. Source: hosts(5)."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv6Address, ip_address

from fournines.errors import Unparsable, Unwritable
from fournines.formats.document import Complain, notice, numbered, refuse

FORMAT = "hosts"


@dataclass(frozen=True, slots=True)
class Entry:
    """The canonical name comes first, aliases after it."""

    address: IPv4Address | IPv6Address
    names: tuple[str, ...]
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Document:
    """The entries, in order. If a name repeats, the first wins."""

    entries: tuple[Entry, ...] = ()


LOCAL = (
    Entry(IPv4Address("127.0.0.1"), ("localhost",)),
    Entry(IPv6Address("::1"), ("localhost", "ip6-localhost", "ip6-loopback")),
)


def document(entries: Iterable[tuple[IPv4Address | IPv6Address, Iterable[str]]]) -> Document:
    """A hosts file that begins with the names of the loopback addresses."""
    return Document(LOCAL + tuple(Entry(address, tuple(names)) for address, names in entries))


_NAME = re.compile(r"(?=.{1,253}\Z)[A-Za-z0-9_](?:[A-Za-z0-9_-]*[A-Za-z0-9_])?"
                   r"(?:\.[A-Za-z0-9_](?:[A-Za-z0-9_-]*[A-Za-z0-9_])?)*")


def emit(hosts: Document) -> str:
    """The file's text. Raises Unwritable for a name or value that the format cannot carry."""
    lines = [notice()]
    for entry in hosts.entries:
        if not entry.names or not all(_NAME.fullmatch(name) for name in entry.names):
            raise Unwritable(f"{FORMAT} {entry.address}", "needs host names: ASCII letters, digits, -, dots")
        lines.append("\t".join((str(entry.address), *entry.names)) + "\n")
    return "".join(lines)


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse ``text``. Raises Unparsable for a line without an address or without valid host names."""
    entries: list[Entry] = []
    for number, line in numbered(text):
        words = line.partition("#")[0].split()
        if not words:
            continue
        try:
            address = ip_address(words[0])
        except ValueError:
            complain(Unparsable(FORMAT, number, "a line must start with an address"))
            continue
        names = tuple(words[1:])
        if not names or not all(_NAME.fullmatch(name) for name in names):
            complain(Unparsable(FORMAT, number, "host names must follow the address"))
            continue
        entries.append(Entry(address, names, number))
    return Document(tuple(entries))
