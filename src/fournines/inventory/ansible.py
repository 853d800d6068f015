"""Read an Ansible inventory: an INI or YAML file or a directory of them, with group_vars and host_vars."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from fournines.cluster.notation import shown
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.inventory.variables import Variable, mapping, read_all, read_text, read_variables

MAX_HOSTS = 5000
_YAML = (".yml", ".yaml", ".json")
_SECTION = re.compile(r"\[([^:\]\s]+)(?::(\w+))?\]\s*(?:[#;].*)?")
_RANGE = re.compile(r"\[(?:(\d{1,9}):(\d{1,9})|([a-z]):([a-z]))(?::([1-9]\d{0,8}))?\]")
_PORT = re.compile(r"([^:]+):(\d{1,5})")
_MAX_DEPTH = 20


@dataclass(slots=True)
class Group:
    """A group as written, without the hosts of its children."""

    hosts: dict[str, None] = field(default_factory=dict)
    children: list[str] = field(default_factory=list)
    variables: dict[str, Variable] = field(default_factory=dict)


@dataclass(slots=True)
class Inventory:
    """Groups and hosts, in the order of the files."""

    groups: dict[str, Group] = field(default_factory=dict)
    hosts: dict[str, dict[str, Variable]] = field(default_factory=dict)
    """Each host's own variables."""
    places: dict[str, Place] = field(default_factory=dict)
    """Where each host is first named."""

    def group(self, name: str) -> Group:
        """The group, which is created if it is new."""
        return self.groups.setdefault(name, Group())

    def members(self, name: str) -> list[str]:
        """The hosts of a group and of its descendants."""
        names = [name]
        for each in names:
            names += [child for child in self.groups.get(each, Group()).children if child not in names]
        return list(dict.fromkeys(host for each in names for host in self.groups.get(each, Group()).hosts))

    def variables(self) -> dict[str, dict[str, Variable]]:
        """Each host's variables. Its own win over its groups', and a child group's over its parent's."""
        depth = dict.fromkeys(self.groups, 1)
        for _ in range(_MAX_DEPTH):
            depth |= {child: depth[name] + 1 for name, group in self.groups.items()
                      for child in group.children if depth[child] <= depth[name]}
        found = {host: dict(self.groups.get("all", Group()).variables) for host in self.hosts}
        for name in sorted(self.groups.keys() - {"all"}, key=lambda name: (depth[name], name)):
            for host in self.members(name) if self.groups[name].variables else ():
                found[host] |= self.groups[name].variables
        return {host: found[host] | own for host, own in self.hosts.items()}

    def add_hosts(self, group: str, pattern: str, variables: dict[str, Variable], place: Place) -> None:
        """Add the hosts of a pattern such as ``ctl[01:03]:2222``."""
        for name in _expanded(pattern, place):
            with_port = _PORT.fullmatch(name)
            host = with_port[1] if with_port else name
            port = {"ansible_port": Variable(with_port[2], place)} if with_port else {}
            self.group(group).hosts[host] = None
            self.hosts.setdefault(host, {}).update(port | variables)
            self.places.setdefault(host, place)
            if len(self.hosts) > MAX_HOSTS:
                raise FourninesError(f"{place}: there are more than {MAX_HOSTS} hosts",
                                     hint="check the ranges")


def read_inventory(path: Path) -> Inventory:
    """Raises ``FourninesError`` with the place of the first mistake. Inventory scripts are never run."""
    inventory = Inventory()
    for file in _files(path, ("", *_YAML)) if path.is_dir() else (path,):
        if file.suffix in _YAML:
            for name, variable in read_variables(file).items():
                _add_yaml_group(inventory, name, variable.value, variable.place, ())
        else:
            _add_ini(inventory, file)
    base = path if path.is_dir() else path.parent
    inventory.group("all")
    for name, group in inventory.groups.items():
        group.variables |= read_all(_variable_files(base / "group_vars", name))
    for name, own in inventory.hosts.items():
        own |= read_all(_variable_files(base / "host_vars", name))
    return inventory


def _files(directory: Path, suffixes: tuple[str, ...]) -> list[Path]:
    return sorted(file for file in directory.glob("[!.]*[!~]") if file.is_file() and file.suffix in suffixes)


def _variable_files(directory: Path, name: str) -> list[Path]:
    if "/" in name or name.startswith(".") or len(name.encode()) > 250:
        return []
    if (directory / name).is_dir():
        return _files(directory / name, ("", *_YAML))
    return [file for suffix in ("", *_YAML) if (file := directory / f"{name}{suffix}").is_file()][:1]


def _add_ini(inventory: Inventory, path: Path) -> None:
    group, kind = "ungrouped", "hosts"
    text = read_text(path)
    if text.startswith("#!"):
        raise FourninesError(f"{path} is an inventory script, which init does not run",
                             hint="save its hosts with ansible-inventory --list --yaml --output hosts.yml")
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
            inventory.group(group).variables |= _assignments([line], place)
        elif kind == "children":
            inventory.group(group).children.append(line.split()[0])
            inventory.group(line.split()[0])
        else:
            try:
                pattern, *words = shlex.split(line, comments=True)
            except ValueError:
                raise FourninesError(f"{place}: a quote is not closed", hint="correct the line") from None
            inventory.add_hosts(group, pattern, _assignments(words, place), place)


def _assignments(words: list[str], place: Place) -> dict[str, Variable]:
    if not all("=" in word for word in words):
        raise FourninesError(f"{place}: expected NAME=VALUE",
                             hint="correct the line. The name of a YAML inventory must end in .yml")
    return {name.strip(): Variable(value.strip().strip("\"'"), place)
            for name, _, value in (word.partition("=") for word in words)}


def _add_yaml_group(inventory: Inventory, name: str, value: object, place: Place,
                    parents: tuple[str, ...]) -> None:
    if name in parents or len(parents) > _MAX_DEPTH:
        raise FourninesError(f"{place}: group {shown(name)} is nested in itself, or too deeply",
                             hint="correct its children")
    parts, group = mapping(value), inventory.group(name)
    group.variables |= {key: Variable(item, place) for key, item in mapping(parts.get("vars")).items()}
    for pattern, own in mapping(parts.get("hosts")).items():
        inventory.add_hosts(name, pattern, {key: Variable(item, place) for key, item in mapping(own).items()},
                            place)
    for child, content in mapping(parts.get("children")).items():
        if child not in group.children:
            group.children.append(child)
            _add_yaml_group(inventory, child, content, place, (*parents, name))


def _expanded(pattern: str, place: Place) -> Iterator[str]:
    found = _RANGE.search(pattern)
    if "[" not in pattern:
        yield pattern
        return
    first, last = (0, -1) if not found else map(int, found.group(1, 2)) if found[1] else map(
        ord, found.group(3, 4))
    if not found or first > last or len(pattern) > 300:
        raise FourninesError(f"{place}: {shown(pattern)} is not a host or a range of hosts",
                             hint="write a range as ctl[01:03]")
    for number in range(first, last + 1, int(found[5] or 1)):
        part = str(number).zfill(len(found[1])) if found[1] else chr(number)
        yield from _expanded(pattern[:found.start()] + part + pattern[found.end():], place)
