"""The account of a site's files and variables. Whatever no reader translates is listed."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fournines.errors import FourninesError
from fournines.findings import Finding, Place
from fournines.inventory.notes import Topic, note, topic_of
from fournines.inventory.reading import Encrypted, inside, read_variables
from fournines.inventory.templates import is_template, is_true
from fournines.inventory.variables import Setting, Tagged, Variable, Variables
from fournines.limits import INVENTORY_VARIABLES

_SECRETS = re.compile(r"(passwords|(.*[_-])?secrets?)(\.ya?ml)?")
_KEEP_PASSWORDS = "to keep them, give them to fournines import-secrets before the first plan"


def refuse_too_many_variables(count: int) -> None:
    """Raises ``FourninesError`` past the limit. Each host gets its own copy of all its variables."""
    if count > INVENTORY_VARIABLES:
        raise FourninesError(f"the hosts have more than {INVENTORY_VARIABLES:,} variables in all",
                             hint="import a copy without the variables that OpenStack does not use")


@dataclass(slots=True)
class Inputs:
    """What has been read, what has been translated, and notes on what cannot be."""

    notes: list[Finding] = field(default_factory=list)
    directories: list[Path] = field(default_factory=list)
    """Everything in these belongs to the site."""
    _files: set[Path] = field(default_factory=set)
    _variables: dict[Setting, object] = field(default_factory=dict)
    _effective: set[Setting] = field(default_factory=set)
    _used: set[Setting] = field(default_factory=set)
    _in_scopes: int = 0

    def skip(self, topic: Topic, where: Place | str, what: str, remedy: str = "") -> None:
        """Note something that the cluster file will not have."""
        self.notes.append(note(topic, where, what, remedy))

    def skip_file(self, topic: Topic, path: Path, what: str, remedy: str = "") -> None:
        """Note a whole file or directory."""
        self.take_file(path)
        self.skip(topic, Place(str(path)), what, remedy)

    def take_file(self, path: Path) -> None:
        """Record that the file's content is translated or listed."""
        self._files.add(Path(os.path.abspath(path)))

    def record(self, variables: dict[str, Variable]) -> dict[str, Variable]:
        """Add variables to the account, and return them."""
        self._variables |= {(name, each.place): each.value for name, each in variables.items()}
        return variables

    def use(self, name: str, variable: Variable) -> None:
        """Record that a variable outside any scope is translated."""
        self._used.add((name, variable.place))

    def unpack(self, name: str, variable: Variable | None) -> dict[str, Variable]:
        """The keys of a mapping, which take its place in the account. Any other value stays in it."""
        if variable is not None and isinstance(variable.value, dict | None):
            self.use(name, variable)
        return self.record(inside(variable))

    def read(self, paths: Iterable[Path]) -> dict[str, Variable]:
        """The variables of YAML files. Later files win. Secrets and vaults are listed instead."""
        found: dict[str, Variable] = {}
        for path in paths:
            self.take_file(path)
            if _SECRETS.fullmatch(path.name):
                self.skip_file(Topic.FEATURES, path, "passwords", _KEEP_PASSWORDS)
                continue
            try:
                found |= self.record(read_variables(path))
            except Encrypted:
                self.skip_file(Topic.FEATURES, path, "this file is encrypted",
                               "if it has more than secrets, import a copy after ansible-vault decrypt")
        return found

    def scope(self, defined: Mapping[str, Variable]) -> Variables:
        """Variables that take effect on an imported host."""
        self._in_scopes += len(defined)
        refuse_too_many_variables(self._in_scopes)
        self._effective.update((name, each.place) for name, each in defined.items())
        return Variables(defined, self._used)

    def left_out(self, services: list[str]) -> list[Finding]:
        """The notes, those on services first, and one for each variable and file that is left."""
        rest = (self._variable_note(setting, value, services) for setting, value in self._variables.items()
                if setting not in self._used)
        return [*sorted(self.notes, key=lambda each: not each.summary.startswith("service ")), *rest,
                *self._unread()]

    def _variable_note(self, setting: Setting, value: object, services: list[str]) -> Finding:
        """Values are left out, because they may be secret."""
        name, place = setting
        if setting not in self._effective:
            return note(Topic.UNNEEDED, place, f"{name} is overridden, or is for no imported host")
        topic = topic_of(name, services)
        if isinstance(value, Tagged):
            return note(topic, place, f"{name} is encrypted or has a YAML tag")
        if is_template(value):
            return note(topic, place, f"{name} is a template")
        if topic is Topic.FEATURES and "enable_" in name and not is_true(value):
            return note(Topic.VARIABLES, place, f"{name} is off")
        return note(topic, place, name)

    def _unread(self) -> Iterator[Finding]:
        """A directory in which nothing was read is one entry, and is not searched."""
        entered = {parent for path in self._files for parent in path.parents}
        waiting, seen = list(self.directories), set(self._files)
        for directory in waiting:
            for path in sorted(directory.iterdir()) if directory.is_dir() else ():
                if (full := Path(os.path.abspath(path))) in seen or path.name[0] == ".":
                    continue
                seen.add(full)
                if full in entered:
                    waiting.append(path)
                else:
                    yield note(Topic.FILES, Place(str(path)), "the whole directory" if path.is_dir()
                               else "not read")
