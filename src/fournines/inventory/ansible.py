"""Read an Ansible inventory: an INI or YAML file or a directory of them, with group_vars and host_vars."""

from __future__ import annotations

import ast
import re
import shlex
import warnings
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from fournines.cluster.notation import shown
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.inventory.inputs import Inputs, refuse_too_many_variables
from fournines.inventory.notes import Topic
from fournines.inventory.reading import (
    YAML_SUFFIXES,
    files_below,
    inside,
    read_content,
    read_text,
    read_variables,
)
from fournines.inventory.variables import Variable, defaults
from fournines.limits import INVENTORY_ENTRIES, INVENTORY_GROUPS, INVENTORY_HOSTS

_IGNORED = ("~", ".orig", ".bak", ".cfg", ".retry", ".pyc", ".pyo", ".swp", ".rpm", ".md", ".txt", ".rst")
_NOT_INVENTORY = {"group_vars", "host_vars", "vars_plugins"}
_SAVE_HOSTS = "save its hosts with ansible-inventory --list --yaml --output hosts.yml"
_SECTION = re.compile(r"\[([^:\]\s]+)(?::(\w+))?\]\s*(?:[#;].*)?")
_RANGE = re.compile(r"\[(?:(\d{0,9}):(\d{1,9})|([A-Za-z]):([A-Za-z]))(?::([1-9]\d{0,8}))?\]")
_PORT = re.compile(r"([^:]+):(\d{1,5})")
_MAX_DEPTH = 20


class _TooMany(FourninesError):
    """The inventory as a whole is past a limit, so skipping one of its files would not help."""


@dataclass(slots=True)
class Group:
    """A group as written, without the hosts of its children."""

    hosts: dict[str, None] = field(default_factory=dict)
    children: list[str] = field(default_factory=list)
    variables: dict[str, Variable] = field(default_factory=dict)
    """From the inventory files. Those from group_vars win, even if they are a parent group's."""
    from_files: dict[str, Variable] = field(default_factory=dict)


@dataclass(slots=True)
class Inventory:
    """Groups and hosts, in the order of the files."""

    groups: dict[str, Group] = field(default_factory=dict)
    hosts: dict[str, dict[str, Variable]] = field(default_factory=dict)
    """Each host's own variables."""
    places: dict[str, Place] = field(default_factory=dict)
    """Where each host is first named."""
    inputs: Inputs = field(default_factory=Inputs)
    _entries: int = 0

    def group(self, name: str) -> Group:
        """The group, which is created if it is new."""
        if name not in self.groups:
            if len(self.groups) >= INVENTORY_GROUPS:
                raise _TooMany(f"the inventory has more than {INVENTORY_GROUPS} groups, at {shown(name)}",
                               hint="import a copy without the groups that OpenStack does not use")
            self.groups[name] = Group()
        return self.groups[name]

    def members(self, name: str) -> list[str]:
        """The hosts of a group and of its descendants."""
        if name == "all":
            return list(self.hosts)
        names = [name] if name in self.groups else []
        seen = set(names)
        for each in names:
            for child in self.groups[each].children:
                if child not in seen:
                    seen.add(child)
                    names.append(child)
        return list(dict.fromkeys(host for each in names for host in self.groups[each].hosts))

    def variables(self) -> dict[str, dict[str, Variable]]:
        """Each host's variables. Its own win over its groups', and a child group's over its parent's."""
        depth = dict.fromkeys(self.groups, 1) | {"all": 0}
        for _ in range(_MAX_DEPTH):
            depth |= {child: depth[name] + 1 for name, group in self.groups.items()
                      for child in group.children if depth[child] <= depth[name]}
        order = sorted(self.groups, key=lambda name: (depth[name], _priority(self.groups[name]), name))
        found: dict[str, dict[str, Variable]] = {host: {} for host in self.hosts}
        count = 0
        for name, variables in (*((name, self.groups[name].variables) for name in order),
                                *((name, self.groups[name].from_files) for name in order)):
            members = self.members(name) if variables else ()
            count += len(members) * len(variables)
            refuse_too_many_variables(count)
            for host in members:
                found[host] |= variables
        return {host: found[host] | own | defaults({"inventory_hostname": host,
                                                    "inventory_hostname_short": host.partition(".")[0]})
                for host, own in self.hosts.items()}

    def add_hosts(self, group: str, pattern: str, variables: dict[str, Variable], place: Place) -> None:
        """Add the hosts of a pattern such as ``ctl[01:03]:2222``."""
        names = list(islice(_expanded(pattern, place), INVENTORY_HOSTS + 1))
        _refuse_too_many_hosts(len(names), place)
        for name in names:
            with_port = _PORT.fullmatch(name)
            host = with_port[1] if with_port else name
            port = {"ansible_port": Variable(with_port[2], place)} if with_port else {}
            self.add_host(group, host, port | variables, place)

    def add_host(self, group: str, host: str, variables: dict[str, Variable], place: Place) -> None:
        """Add a host to a group. Its variables replace earlier ones."""
        self.group(group).hosts[host] = None
        self.hosts.setdefault(host, {}).update(self.inputs.record(variables))
        self.places.setdefault(host, place)
        _refuse_too_many_hosts(len(self.hosts), place)
        self._entries += 1 + len(variables)
        if self._entries > INVENTORY_ENTRIES:
            raise _TooMany(f"{place}: hosts and their variables are named more than {INVENTORY_ENTRIES:,} "
                           "times", hint="check the ranges")

    def add_source(self, path: Path) -> None:
        """Read an inventory file or directory. In a directory, what Ansible would run or skip is listed."""
        if not path.is_dir():
            self._add_file(path)
            return
        self.inputs.directories.append(path)
        for file in files_below(path):
            if not (file.name.endswith(_IGNORED) or _NOT_INVENTORY & {*file.relative_to(path).parts}):
                try:
                    self._add_file(file)
                except _TooMany:
                    raise
                except FourninesError as problem:
                    self.inputs.skip(Topic.HOSTS, "", problem.message, problem.hint)

    def add_variable_files(self, directory: Path) -> None:
        """Read the group_vars and host_vars in a directory, for the groups and hosts so far."""
        self.inputs.directories += (directory / "group_vars", directory / "host_vars")
        self.group("all")
        for name, group in self.groups.items():
            group.from_files |= self.inputs.read(_variable_files(directory / "group_vars", name))
        for name, own in self.hosts.items():
            own |= self.inputs.read(_variable_files(directory / "host_vars", name))

    def _add_file(self, path: Path) -> None:
        """Like Ansible, try YAML first for a file without an extension."""
        self.inputs.take_file(path)
        content = read_content(path)
        if content.startswith(b"#!"):
            raise FourninesError(f"{path} is an inventory script, which init does not run", hint=_SAVE_HOSTS)
        groups = read_variables(path) if path.suffix in YAML_SUFFIXES else None
        if not path.suffix and not re.search(rb"(?m)^\[", content):
            with suppress(FourninesError):
                groups = read_variables(path)
        if groups is None:
            _add_ini(self, path, read_text(path))
        elif "plugin" in groups and isinstance(groups["plugin"].value, str):
            raise FourninesError(f"{path} is for an inventory plugin, which init does not run",
                                 hint=_SAVE_HOSTS)
        else:
            for name, variable in groups.items():
                _add_yaml_group(self, name, variable, ())


def read_inventory(path: Path | None = None, *more: Path) -> Inventory:
    """Raises ``FourninesError`` with the place of the first mistake. Scripts and plugins are never run."""
    inventory, sources = Inventory(), (path, *more) if path else more
    for source in sources:
        inventory.add_source(source)
    for source in sources:
        inventory.add_variable_files(source if source.is_dir() else source.parent)
    return inventory


def _refuse_too_many_hosts(count: int, place: Place) -> None:
    if count > INVENTORY_HOSTS:
        raise _TooMany(f"{place}: there are more than {INVENTORY_HOSTS} hosts", hint="check the ranges")


def _priority(group: Group) -> int:
    variable = group.variables.get("ansible_group_priority")
    return variable.value if variable and isinstance(variable.value, int) else 1


def _variable_files(directory: Path, name: str) -> list[Path]:
    if "/" in name or name.startswith(".") or len(name.encode()) > 250:
        return []
    if (directory / name).is_dir():
        return [file for file in files_below(directory / name)
                if file.suffix in ("", *YAML_SUFFIXES) and not file.name.endswith("~")]
    return [file for suffix in ("", *YAML_SUFFIXES) if (file := directory / f"{name}{suffix}").is_file()][:1]


def _add_ini(inventory: Inventory, path: Path, text: str) -> None:
    group, kind = "ungrouped", "hosts"
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        place = Place(str(path), number)
        if not line or line[0] in "#;":
            continue
        if section := _SECTION.fullmatch(line):
            group, kind = section[1], section[2] or "hosts"
            if kind not in ("hosts", "children", "vars"):
                raise FourninesError(f"{place}: unknown kind of section: {kind}",
                                     hint="write children or vars")
            inventory.group(group)
        elif kind == "vars":
            inventory.group(group).variables |= inventory.inputs.record(_assignments([line], place))
        elif kind == "children":
            child = line.partition("#")[0].split()[0]
            inventory.group(group).children.append(child)
            inventory.group(child)
        else:
            try:
                pattern, *words = shlex.split(line, comments=True)
            except ValueError:
                raise FourninesError(f"{place}: a quote is not closed", hint="correct the line") from None
            inventory.add_hosts(group, pattern, _assignments(words, place), place)


def _assignments(words: list[str], place: Place) -> dict[str, Variable]:
    if not all("=" in word for word in words):
        raise FourninesError(f"{place}: expected NAME=VALUE",
                             hint="correct the line. If the file is YAML, end its name in .yml")
    return {name.strip(): Variable(_literal(value.strip()), place)
            for name, _, value in (word.partition("=") for word in words)}


def _literal(text: str) -> object:
    """Ansible reads a Python literal, which a comment may follow. Anything else is text, with its comment."""
    with warnings.catch_warnings(), suppress(ValueError, SyntaxError, TypeError, MemoryError, RecursionError):
        warnings.simplefilter("ignore")   # about escapes and numbers
        return ast.literal_eval(text) if len(text) <= 4000 else text
    return text


def _add_yaml_group(inventory: Inventory, name: str, variable: Variable, parents: tuple[str, ...]) -> None:
    if name in parents:
        raise FourninesError(f"{variable.place}: group {shown(name)} is nested in itself",
                             hint="correct its children")
    parts, group = inside(variable), inventory.group(name)
    group.variables |= inventory.inputs.record(inside(parts.pop("vars", None)))
    for pattern, own in _names(parts.pop("hosts", None)).items():
        inventory.add_hosts(name, pattern, inside(own), own.place)
    for child, content in _names(parts.pop("children", None)).items():
        group.children += [child] if child not in group.children else []
        _add_yaml_group(inventory, child, content, (*parents, name))
    for key, each in parts.items() if isinstance(variable.value, dict | None) else [(name, variable)]:
        inventory.inputs.skip(Topic.HOSTS, each.place, f"{key} is not a group, hosts, children or vars")


def _names(variable: Variable | None) -> dict[str, Variable]:
    """Hosts or children. A single one may be written as text."""
    if variable is None or isinstance(variable.value, dict | None):
        return inside(variable)
    if not isinstance(variable.value, str):
        raise FourninesError(f"{variable.place}: hosts and children must be mappings",
                             hint="write NAME: on a line for each")
    return {variable.value: Variable(None, variable.place)}


def _expanded(pattern: str, place: Place) -> Iterator[str]:
    found = _RANGE.search(pattern)
    if "[" not in pattern:
        yield pattern
        return
    first, last = (0, -1) if not found else (int(found[1] or 0), int(found[2])) if found[2] else map(
        ord, found.group(3, 4))
    if not found or first > last or len(pattern) > 300:
        raise FourninesError(f"{place}: {shown(pattern)} is not a host or a range of hosts",
                             hint="write a range as ctl[01:03]")
    for number in range(first, last + 1, int(found[5] or 1)):
        part = str(number).zfill(len(found[1])) if found[2] else chr(number)
        yield from _expanded(pattern[:found.start()] + part + pattern[found.end():], place)
