"""Ansible variables with their origins."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TypeAlias

from fournines.findings import Place
from fournines.inventory.templates import Evaluation, Unknown, is_template, is_true

Setting: TypeAlias = tuple[str, Place]
"""A variable's name, and where it is set."""

_SECRET = re.compile(r"(^|_)(pass|password|passwd|passphrase|secret|token|key)s?$|^vault_|secret_", re.I)


@dataclass(frozen=True, slots=True)
class Variable:
    """A value, and where it is set."""

    value: object
    place: Place


class Tagged:
    """A value with an application's YAML tag, such as ``!vault``."""


def defaults(values: Mapping[str, object]) -> dict[str, Variable]:
    """Variables that the deployment tool defines. They have no place, and are never listed."""
    return {name: Variable(value, Place("")) for name, value in values.items()}


@dataclass(frozen=True, slots=True)
class Variables:
    """The variables in a scope. It records which were used, so that the others can be reported."""

    defined: Mapping[str, Variable]
    used: set[Setting] = field(default_factory=set)
    """Shared between scopes."""

    def text(self, name: str, default: str = "") -> str:
        """A scalar as text. One without a known value counts as unset, and stays unused."""
        text = self.expand(self.raw(name))
        if text is None:
            return default
        self.use(name)
        return text

    def texts(self, name: str) -> list[str]:
        """A list of scalars. Any other value stays unused."""
        items = self.value(self.raw(name))
        texts = [self.expand(item) for item in items] if isinstance(items, list) else [None]
        if None in texts:
            return []
        self.use(name)
        return [text for text in texts if text]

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

    def peek(self) -> Variables:
        """The same variables, for reading that does not count as use."""
        return Variables(self.defined)

    def value(self, written: object) -> object:
        """The value of a template, or None if it is unknown. Templates never get the value of a secret."""
        names: list[str] = []

        def lookup(name: str) -> object:
            if name not in self.defined or _SECRET.search(name) or isinstance(self.raw(name), Tagged):
                raise Unknown
            names.append(name)
            return self.raw(name)

        try:
            evaluation = Evaluation(lookup)
            value = evaluation.value(evaluation.value(written))   # Kayobe's templates write kolla-ansible's
        except (Unknown, RecursionError):
            return None
        if is_template(value):
            return None
        self.use(*names)
        return value

    def expand(self, written: object) -> str | None:
        """``value`` as text, or None unless it is a scalar."""
        value = self.value(written)
        return str(value).strip() if isinstance(value, str | int | float) and "\0" not in str(value) else None
