"""Galera: the server options of each node, as MariaDB or MySQL merges them from my.cnf and what it includes.

Sources: MariaDB mysys/my_default.c for the order; mysql-wsrep-options and galera-parameters of the Galera
manual.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache

from fournines.audit.cloud import Cloud, File
from fournines.audit.layouts import container_of, inner_path
from fournines.audit.systems.services import endpoint
from fournines.audit.systems.versions import DATABASES, version_at
from fournines.findings import Place
from fournines.formats import ini
from fournines.formats.ini import Dialect

_SERVER_GROUPS = re.compile(r"(?:mysqld|server|mariadb|mariadbd|galera)(?:-[0-9.]+)?")
_MAIN_FILES = (
    ("/etc/kolla/mariadb/galera.cnf",),   # my.cnf of Kolla's container; the host's is for clients
    ("/etc/my.cnf", "/etc/mysql/my.cnf"),
    ("/etc/mysql/mariadb.cnf",),   # Debian's my.cnf is a link to it; a copy may lack the link
)
"""The server's top-level option files. The first group with an existing file applies."""
_DEEPEST_INCLUDE = 10
_ONLY_MYSQL_8 = re.compile(r"mysqlx(?:_.+)?|authentication_policy|innodb_dedicated_server"
                           r"|innodb_redo_log_capacity|log_replica_updates|replica_parallel_workers")


@dataclass(frozen=True, slots=True)
class Option:
    """``name = value`` and its place. ``name`` has underscores, and ``value`` is empty for a bare option."""

    name: str
    value: str
    at: Place
    loose: bool = False   # written with the prefix loose-, so the server ignores it if it is unknown

    @property
    def is_on(self) -> bool:
        return self.value.lower() in ("", "1", "on", "true", "yes")


@dataclass(frozen=True, slots=True)
class MissingInclude:
    """An included file or directory that was not among the audited files."""

    path: str
    at: Place


@dataclass(frozen=True, slots=True)
class Server:
    """The database server of one node, with every option that it reads, in order.

    ``stray`` are options before any [group], which keep it from starting. ``missing`` are includes that were
    not audited. ``names_mariadb`` is whether a file or group with its options is named after MariaDB.
    """

    node: str
    options: tuple[Option, ...]
    stray: tuple[Option, ...]
    missing: tuple[MissingInclude, ...]
    at: Place
    names_mariadb: bool

    def option(self, *names: str) -> Option | None:
        """The effective option, which is the last one with any of these names."""
        return next((option for option in reversed(self.options) if option.name in names), None)

    @property
    def clustered(self) -> bool:
        """Whether any option marks it as a member of a Galera cluster."""
        return any(option.name.startswith("wsrep_") for option in (*self.options, *self.stray))

    @property
    def whole(self) -> bool:
        """Whether all of the server's files were read, so that an absent option is known to be unset."""
        return not self.missing

    @property
    def is_percona(self) -> bool:
        """Whether it is Percona XtraDB Cluster, whose defaults differ from MariaDB's."""
        return any(option.name.startswith("pxc_") or re.search(r"/galera[34]/|percona", option.value)
                   for option in self.options)

    @property
    def members(self) -> tuple[str, ...]:
        """The hosts of wsrep_cluster_address."""
        option = self.option("wsrep_cluster_address")
        match = re.match(r"gcomm://([^?]*)", option.value) if option else None
        parts = (part.strip() for part in (match[1] if match else "").split(","))
        return tuple(endpoint(part).host for part in parts if part)

    @property
    def provider_options(self) -> Mapping[str, str]:
        """wsrep_provider_options, by name."""
        option = self.option("wsrep_provider_options")
        pairs = (pair.partition("=") for pair in (option.value if option else "").split(";"))
        return {name.strip(): value.strip() for name, _, value in pairs if name.strip()}


@lru_cache(maxsize=1)
def servers(cloud: Cloud) -> tuple[Server, ...]:
    """The database server of each node with a my.cnf or a part of one."""
    found: dict[tuple[str, str], dict[str, tuple[File, ini.Document]]] = {}
    for file, document in cloud.documents(ini.Document):
        if document.dialect is Dialect.MY_CNF:
            found.setdefault((file.node, container_of(file.path)), {})[inner_path(file.path)] = file, document
    chosen: dict[str, Server] = {}
    for (node, container), files in sorted(found.items(), key=lambda item: bool(item[0][1])):
        server = _server(node, files)   # the host and most containers have a my.cnf only for clients
        before = chosen.setdefault(node, server)
        if container and server.options and server.clustered >= before.clustered:
            chosen[node] = server
    return tuple(chosen[node] for node in dict.fromkeys(node for node, _ in found))


def is_mysql_8(cloud: Cloud, server: Server) -> bool | None:
    """Whether it has the defaults of MySQL 8 or later. None if neither its package nor its files tell."""
    for package in DATABASES:
        version = version_at(cloud, package, server.at)
        if version is not None:
            return not package.lower().startswith("mariadb") and version >= (8, 0)
    required = [option.name for option in server.options if not option.loose]
    if server.is_percona or any(_ONLY_MYSQL_8.fullmatch(name) for name in required):
        return True
    method = server.option("wsrep_sst_method")
    if server.names_mariadb or (method is not None and method.value == "mariabackup"):
        return False
    return None


def serves(document: object) -> bool:
    """Whether a file has server options. Hosts with only clients have a my.cnf too."""
    return (isinstance(document, ini.Document) and document.dialect is Dialect.MY_CNF
            and any(_SERVER_GROUPS.fullmatch(section.name) is not None and any(
                not entry.key.startswith("!") for entry in section.entries) for section in document.sections))


def duration_s(text: str) -> float | None:
    """Parse one of Galera's ISO 8601 durations, such as PT1M30.5S. None if invalid."""
    match = re.fullmatch(r"P(?:([0-9]+)D)?T(?:([0-9]+)H)?(?:([0-9]+)M)?(?:([0-9.]+)S)?", text)
    if match is None:
        return None
    try:
        days, hours, minutes, seconds = (float(part or 0) for part in match.groups())
    except ValueError:
        return None
    return ((days * 24 + hours) * 60 + minutes) * 60 + seconds


def _server(node: str, files: dict[str, tuple[File, ini.Document]]) -> Server:
    mains = next((found for paths in _MAIN_FILES if (found := [path for path in paths if path in files])), [])
    reader = _Reader(files)
    for path in mains or sorted(files):
        reader.read(path, 0)
    first = files[mains[0] if mains else min(files)][0]
    return Server(node, tuple(reader.options), tuple(reader.stray), tuple(reader.missing),
                  reader.group or first.at(), reader.names_mariadb)


class _Reader:
    """Reads files as the server does: includes in place, to a depth of ten."""

    def __init__(self, files: Mapping[str, tuple[File, ini.Document]]) -> None:
        self.options: list[Option] = []
        self.stray: list[Option] = []
        self.missing: list[MissingInclude] = []
        self.group: Place | None = None   # of the first group that the server reads
        self.names_mariadb = False
        self._files = files
        self._seen: set[str] = set()   # the server would read a file again, with the same result

    def read(self, path: str, depth: int) -> None:
        if path in self._seen or depth > _DEEPEST_INCLUDE:
            return
        self._seen.add(path)
        file, document = self._files[path]
        for section in document.sections:
            serves = _SERVER_GROUPS.fullmatch(section.name) is not None
            if serves and self.group is None:
                self.group = file.at(section.line)
            if serves and ("mariadb" in path or "mariadb" in section.name):
                self.names_mariadb = True
            for entry in section.entries:
                if entry.key.startswith("!"):
                    self._include(entry, file, depth)
                elif serves or not section.name:
                    name = entry.key.replace("-", "_").lower()
                    kept = self.options if serves else self.stray
                    kept.append(Option(name.removeprefix("loose_"), entry.value or "", file.at(entry.line),
                                       name.startswith("loose_")))

    def _include(self, entry: ini.Entry, file: File, depth: int) -> None:
        path = entry.value or ""
        if entry.key == "!include":
            included = [path] if path in self._files else []
        else:
            directory = path.rstrip("/") + "/"
            included = sorted(name for name in self._files
                              if name.startswith(directory) and "/" not in name[len(directory):])
        if not included:
            self.missing.append(MissingInclude(path, file.at(entry.line)))
        for each in included:
            self.read(each, depth + 1)
