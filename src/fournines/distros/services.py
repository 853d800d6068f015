"""What the services' folders say about each release: ``layers/openstack/services/NAME/releases.toml``.

Those files are data, because the cluster file's checks and the lock scripts need them without the layers.
Each has a table for every release that supports the service. Its keys are:

* ``series`` and ``parts``, as in ``Environment``;
* those of ``_TABLES`` and ``_LISTS``, as in ``Release``. An option is written ``SECTION.NAME``. In a release
  with an environment, ``{root}`` and ``{site}`` stand for ``root_of`` and ``site_of`` the service.

Outside those tables, ``listed_after`` names a folder whose entries precede the service's despite start order.
"""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from dataclasses import replace
from functools import cache, reduce
from importlib.resources import files
from typing import Any, TypeAlias

from fournines.distros.distribution import Names, Patch
from fournines.distros.environment import Environment, Part
from fournines.distros.release import Options, Release

_Table: TypeAlias = dict[str, Any]

_FOLDER = files("fournines") / "layers" / "openstack" / "services"
_TABLES = ("services", "packages", "wsgi", "paths", "settings", "renamed", "rootwrap")
_LISTS = ("patches", "later_revisions", "cannot_return", "broken_checks", "further_auth_methods",
          "compute_variables", "own_logs")
_KEYS = frozenset(("series", "parts", *_TABLES, *_LISTS))

MODULES: Names = tuple(name for line in (_FOLDER / "registered.txt").read_text(encoding="utf-8").splitlines()
                       for name in line.partition("#")[0].split())
"""The modules below ``layers.openstack.services`` that describe a service or a variant, in start order."""


def parts(*releases: str) -> dict[str, Part]:
    """``Environment.parts``. Each release states what differs from those before it."""
    return {name: Part(**part) for table in _tables(releases).values()
            for name, part in table.get("parts", {}).items()}


def series(release: str) -> dict[str, str]:
    """``Environment.series``. They are never inherited, because each release has its own versions."""
    return {name: versions for table in _tables((release,)).values()
            for name, versions in table.get("series", {}).items()}


def with_services(release: Release, *, inherits: Names = ()) -> Release:
    """The release with what the services add to it. ``inherits`` are the releases whose tables come first."""
    found: _Table = {**{key: dict(getattr(release, key)) for key in _TABLES},
                     **{key: tuple(getattr(release, key)) for key in _LISTS}}
    for service, written in _tables((*inherits, release.name)).items():
        table = _installed_in(release.environment, service, written) if release.environment else written
        table = {**table, "renamed": _options(table.get("renamed", {})),
                 "settings": {path: _options(each) for path, each in table.get("settings", {}).items()}}
        for key in _TABLES:
            found[key] |= table.get(key, {})
        for key in _LISTS:
            found[key] += table.get(key, ())
    found["patches"] = frozenset(map(Patch, found["patches"]))
    return replace(release, **found)


def _installed_in(environment: Environment, service: str, table: _Table) -> _Table:
    """The table with the service's paths in that environment."""
    root, site = environment.root_of(service), environment.site_of(service)

    def filled(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: filled(each) for key, each in value.items()}
        return value.replace("{root}", root).replace("{site}", site) if isinstance(value, str) else value

    # Without eventlet, Python's teardown waits for threads that never end, and a stop takes a minute.
    wsgi = {name: {"virtualenv": root, **({"module": own["module"]} if "module" in own else {}),
                   "skip-atexit-teardown": "true", **own} for name, own in table.get("wsgi", {}).items()}
    return {key: filled(value) for key, value in {**table, "wsgi": wsgi}.items()}


def _options(sections: Mapping[str, Mapping[str, str]]) -> Options:
    return {(section, name): value for section, values in sections.items() for name, value in values.items()}


@cache
def _tables(releases: Names) -> dict[str, _Table]:
    """By folder, for those that one of the releases supports."""
    tables = {folder: reduce(_merged, (data.get(release, {}) for release in releases))
              for folder, data in _files().items()}
    for folder, table in tables.items():
        if unknown := sorted(table.keys() - _KEYS):
            raise ValueError(f"{folder}/releases.toml has unknown keys: {', '.join(unknown)}")
    return {folder: table for folder, table in tables.items() if table}


def _merged(earlier: _Table, later: _Table) -> _Table:
    """Tables are merged key by key. Any other value replaces the earlier one."""
    return earlier | {key: _merged(earlier.get(key, {}), value) if isinstance(value, dict) else value
                      for key, value in later.items()}


@cache
def _files() -> dict[str, _Table]:
    folders = list(dict.fromkeys(module.partition(".")[0] for module in MODULES))
    data = {folder: _with_tuples(tomllib.loads((_FOLDER / folder / "releases.toml").read_text("utf-8")))
            for folder in folders}
    for folder, each in data.items():
        if "listed_after" in each:
            folders.remove(folder)
            folders.insert(folders.index(each["listed_after"]) + 1, folder)
    return {folder: data[folder] for folder in folders}


def _with_tuples(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _with_tuples(each) for key, each in value.items()}
    return tuple(map(_with_tuples, value)) if isinstance(value, list) else value
