"""Ansible variables with their origins, and the files that define them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.constructor import SafeConstructor
from ruamel.yaml.error import YAMLError
from ruamel.yaml.nodes import MappingNode

from fournines.cluster.notation import one_line
from fournines.errors import FourninesError
from fournines.findings import Place

MAX_BYTES = 4 << 20
_REFERENCE = re.compile(r"\{\{\s*(\w+)\s*(?:\|\s*bool\s*)?\}\}")
_MAX_REFERENCES = 50
_MAX_TEXT = 4096


@dataclass(frozen=True, slots=True)
class Variable:
    """A value, and where it is set."""

    value: object
    place: Place


class Tagged:
    """A value with an application's YAML tag, such as ``!vault``."""


class _Constructor(SafeConstructor):
    def check_mapping_key(self, *arguments: Any, **named: Any) -> bool:
        return True   # as in Ansible, the last of two equal keys wins


_Constructor.add_constructor(None, lambda constructor, node: Tagged())


def read_text(path: Path) -> str:
    """The content of an input file. Raises ``FourninesError``."""
    try:
        with path.open("rb") as file:
            content = file.read(MAX_BYTES + 1)
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint="check the path and its permissions") from None
    if len(content) > MAX_BYTES:
        raise FourninesError(f"{path} is larger than {MAX_BYTES >> 20} MiB", hint="check the path")
    if content.startswith(b"$ANSIBLE_VAULT"):
        raise FourninesError(f"{path} is encrypted", hint="work on a copy, after ansible-vault decrypt")
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError:
        raise FourninesError(f"{path} is not UTF-8 text", hint="check the path") from None


def read_variables(path: Path) -> dict[str, Variable]:
    """The top-level keys of a YAML file. Raises ``FourninesError``."""
    text, yaml = read_text(path), YAML(typ="safe", pure=True)
    yaml.Constructor, yaml.composer.warn_double_anchors = _Constructor, False
    try:
        root, data = yaml.compose(text), yaml.load(text)
    except (YAMLError, ValueError, TypeError, RecursionError) as problem:
        mark = getattr(problem, "problem_mark", None)   # the full message quotes a line, which may be secret
        reason = one_line(getattr(problem, "problem", None) or "a value cannot be read")
        raise FourninesError(f"{Place(str(path), mark.line + 1 if mark else 0)}: invalid YAML: {reason}",
                             hint="correct the file") from None
    if data is None:
        return {}
    if not isinstance(root, MappingNode) or not isinstance(data, dict):
        raise FourninesError(f"{path} is not a mapping of names to values", hint="check the path")
    lines = {str(key.value): key.start_mark.line + 1 for key, _ in root.value if isinstance(key.value, str)}
    return {str(name): Variable(value, Place(str(path), lines.get(str(name), 0)))
            for name, value in data.items()}


def read_all(paths: Iterable[Path]) -> dict[str, Variable]:
    """The variables of several files. Later files win."""
    return {name: variable for path in paths for name, variable in read_variables(path).items()}


def mapping(value: object) -> dict[str, object]:
    """The value if it is a mapping, else an empty one."""
    return {str(key): item for key, item in value.items()} if isinstance(value, dict) else {}


def is_true(value: object) -> bool:
    """Like Ansible's ``bool`` filter."""
    return isinstance(value, str | int) and str(value).lower() in ("yes", "on", "1", "true")


@dataclass(frozen=True, slots=True)
class Variables:
    """The variables in a scope. It records which were used, so that the others can be reported."""

    defined: Mapping[str, Variable]
    used: set[tuple[str, Place]] = field(default_factory=set)
    """May be shared between scopes."""

    def text(self, name: str, default: str = "") -> str:
        """A scalar as text. A template other than ``{{ name }}`` counts as unset, and stays unused."""
        text = self.expand(self.defined[name].value) if name in self.defined else None
        if text is None:
            return default
        self.use(name)
        return text

    def flag(self, name: str, default: bool = False) -> bool:
        """A boolean."""
        return is_true(self.text(name, str(default)))

    def raw(self, name: str) -> object:
        """The value as written, or None. This does not count as use."""
        return self.defined[name].value if name in self.defined else None

    def use(self, *names: str) -> None:
        """Record that the variables are translated."""
        self.used.update((name, self.defined[name].place) for name in names if name in self.defined)

    def place(self, name: str) -> Place | str:
        """Where a variable is set, or an empty string."""
        return self.defined[name].place if name in self.defined else ""

    def expand(self, value: object) -> str | None:
        """Replace references to other variables. None for other templates, which are never evaluated."""
        if not isinstance(value, str | int | float):
            return None
        text = str(value)
        names: list[str] = []
        while (reference := _REFERENCE.search(text)) and len(names) < _MAX_REFERENCES:
            inner = self.raw(reference[1])
            if not isinstance(inner, str | int | float) or len(text) > _MAX_TEXT:
                return None
            names.append(reference[1])
            text = text[:reference.start()] + str(inner) + text[reference.end():]
        if "{{" in text or "{%" in text or "\0" in text:
            return None
        self.use(*names)
        return text.strip()

    def unused(self) -> Iterator[tuple[str, Variable]]:
        """The variables that nothing has used so far."""
        return ((name, each) for name, each in self.defined.items() if (name, each.place) not in self.used)
