"""The input of an audit as a pure value: the files of the nodes, each parsed into a document."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import TypeVar

from fournines.artifacts import ini
from fournines.errors import Unparsable
from fournines.findings import Place

D = TypeVar("D")


@dataclass(frozen=True, slots=True)
class Ignore:
    """A comment in a file that accepts what a rule says about a line, or about the file as a whole.

    ``line`` is that of the comment; ``about`` the line that it is about. Without a reason it accepts nothing.
    """

    rules: tuple[str, ...]
    reason: str
    line: int
    about: int


@dataclass(frozen=True, slots=True)
class File:
    """A file of a node.

    path: its path on the node, such as /etc/haproxy/haproxy.cfg.
    shown: how findings name it, so that the user can open it.
    problems: lines that could not be parsed and are missing from ``document``.
    mode: its permission bits on the node; None for a copy.
    text: its content; None if that is secret or not plain UTF-8.
    kind: its format, as ``--format-of`` names it.
    empty: whether it has nothing but comments.
    """

    node: str
    path: str
    shown: str
    document: object
    problems: tuple[Unparsable, ...] = ()
    ignores: tuple[Ignore, ...] = ()
    mode: int | None = None
    text: str | None = field(default=None, compare=False, repr=False)
    kind: str = ""
    empty: bool = False

    def at(self, line: int = 0, column: int = 0) -> Place:
        """The place of a line, of a word in it; that of the whole file without one."""
        return Place(self.shown, line, column)


@dataclass(frozen=True, slots=True)
class Pipeline:
    """An api-paste.ini: no options of the service, but the filters before it."""

    filters: ini.Document


@dataclass(frozen=True, slots=True)
class Wsgi:
    """What uWSGI is started with: no options of the service, but how it is served."""

    settings: ini.Document

    def option(self, name: str) -> ini.Entry | None:
        """The one that holds: of several the last."""
        return next((entry for section in reversed(self.settings.sections) if section.name == "uwsgi"
                     for entry in reversed(section.entries) if entry.key == name), None)


@dataclass(frozen=True, slots=True)
class Enabled:
    """A link that makes systemd start at boot what its name says; nothing of it is read."""


@dataclass(frozen=True, slots=True)
class Unread:
    """A file or directory that could not be read, why, and what to do if that is not about access."""

    shown: str
    why: str
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class Skipped:
    """A file that was left out on purpose, and why."""

    shown: str
    why: str


@dataclass(frozen=True, slots=True)
class Asleep:
    """A file of a program that nothing starts on any node."""

    program: str
    file: File


@dataclass(frozen=True, slots=True)
class Accepted:
    """A rule of which a cluster file accepts all that it says, why, and that file."""

    rule: str
    reason: str
    at: Place


@dataclass(frozen=True, slots=True)
class Goal:
    """How long clients may notice a single failure, and where that is stated (empty: nowhere)."""

    seconds: float
    stated: str


@dataclass(frozen=True, eq=False)
class Cloud:
    """Everything that was read, and what was not. Compared by identity, so that it can be a cache key.

    goal: the recovery target, if one is stated.
    read_at: when the files were read, if known.
    asleep: files of programs that nothing starts. They are not evaluated.
    accepted: rules whose findings the cluster file accepts everywhere.
    skipped: files that have an audited name and were left out.
    other_files: files that were seen and have no audited format.
    """

    files: tuple[File, ...] = ()
    unread: tuple[Unread, ...] = ()
    goal: Goal | None = None
    read_at: datetime | None = None
    asleep: tuple[Asleep, ...] = ()
    accepted: tuple[Accepted, ...] = ()
    skipped: tuple[Skipped, ...] = ()
    other_files: tuple[str, ...] = ()

    def __add__(self, other: Cloud) -> Cloud:
        """Combine two inputs. The goal and the time are the first that is set."""
        return Cloud(self.files + other.files, self.unread + other.unread, self.goal or other.goal,
                     self.read_at or other.read_at, self.asleep + other.asleep,
                     self.accepted + other.accepted, self.skipped + other.skipped,
                     self.other_files + other.other_files)

    @cached_property
    def nodes(self) -> tuple[str, ...]:
        """The names of all nodes with files, in order."""
        return tuple(dict.fromkeys(file.node for file in self.files))

    def documents(self, kind: type[D]) -> Iterator[tuple[File, D]]:
        """The files whose documents are of that class, each with its document."""
        for file in self.files:
            if isinstance(file.document, kind):
                yield file, file.document
