"""Write settings as YAML with comments."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from fournines.cluster.notation import one_line
from fournines.findings import Finding
from fournines.inventory.notes import by_topic

Key: TypeAlias = tuple[str | int, ...]
"""Keys and list indices from the top of the file."""

_PLAIN = re.compile(r"[A-Za-z/][A-Za-z0-9_./-]*|[0-9]+(\.[0-9]+){3}[0-9./-]*|[0-9]+s")
_NOT_TEXT = ("true", "false", "null", "yes", "no", "on", "off", "y", "n")
_COMMENT_COLUMN = 36


@dataclass(slots=True)
class Outline:
    """A cluster file before it is text."""

    heading: str
    settings: dict[str, Any] = field(default_factory=dict)
    comments: dict[Key, str] = field(default_factory=dict)
    todo: dict[Key, str] = field(default_factory=dict)
    """What the operator must check or fill in, at each value that the inventory does not give."""
    optional: dict[Key, str] = field(default_factory=dict)
    """The settings that can be left out if ``check`` refuses them, each with its origin."""
    skipped: list[Finding] = field(default_factory=list)

    def put(self, key: Key, value: object, comment: str = "", *, todo: str = "",
            optional: bool = False, origin: str = "") -> None:
        """Set a value. Missing mappings above it are created."""
        parent: Any = self.settings
        for part in key[:-1]:
            parent = parent[part] if isinstance(part, int) else parent.setdefault(part, {})
        parent[key[-1]] = value
        self.comments |= {key: comment} if comment else {}
        self.todo |= {key: todo} if todo else {}
        self.optional |= {key: origin} if optional else {}

    def optional_at(self, key: Key) -> list[Key]:
        """The optional setting that is or contains ``key``. For a section of ``config``, all its options."""
        around = [key[:length] for length in range(len(key), 0, -1) if key[:length] in self.optional]
        return around[:1] or [each
                              for each in self.optional if "config" in key[:3] and each[:len(key)] == key]

    def remove(self, key: Key) -> None:
        """Remove an optional setting, and the mappings that exist only for it."""
        parents: list[Any] = [self.settings]
        for part in key[:-1]:
            parents.append(parents[-1][part])
        for length in range(len(key), 0, -1):
            del parents[length - 1][key[length - 1]]
            self.optional.pop(key[:length], None)
            if parents[length - 1] or key[:length - 1] in self.comments:
                return

    def lines(self) -> list[tuple[Key, str]]:
        """Each line of the file, with the setting on it."""
        lines: list[tuple[Key, str]] = [((), f"# {one_line(line)}") for line in self.heading.splitlines()]
        for key, text in _mapping(self.settings, ()):
            comment = one_line(f"TODO: {self.todo[key]}" if key in self.todo else self.comments.get(key, ""))
            lines.append((key, f"{text:<{_COMMENT_COLUMN - 2}}  # {comment}" if comment else text))
        for topic, notes in by_topic(self.skipped).items():
            lines += [((), ""), ((), f"# Not translated, {topic}:")]
            lines += [((), f"#   {one_line(str(note))}") for note in notes]
        return lines


def _mapping(settings: Mapping[str, object], above: Key) -> Iterator[tuple[Key, str]]:
    for name, value in settings.items():
        key = (*above, name)
        if isinstance(value, dict) and value:
            yield key, f"{_scalar(name)}:"
            yield from ((inner, f"  {text}") for inner, text in _mapping(value, key))
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            yield key, f"{_scalar(name)}:"
            for index, item in enumerate(value):
                for number, (inner, text) in enumerate(_mapping(item, (*key, index))):
                    yield inner, f"{'    ' if number else '  - '}{text}"
        else:
            yield key, f"{_scalar(name)}: {_scalar(value)}"


def _scalar(value: object) -> str:
    if isinstance(value, list):
        return f"[{', '.join(map(_scalar, value))}]"
    if isinstance(value, str) and _PLAIN.fullmatch(value) and value.lower() not in _NOT_TEXT:
        return value
    return "".join(character if character.isprintable() else f"\\U{ord(character):08x}"
                   for character in json.dumps(value, ensure_ascii=False))
