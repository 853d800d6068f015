"""The installed version of a program, where a sosreport lists the node's packages."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache

from fournines.audit.cloud import Cloud
from fournines.audit.layouts import container_of
from fournines.audit.parsers import packages
from fournines.findings import Place, Severity

DATABASES = ("mariadb-server", "MariaDB-server", "mysql-server", "mysql-server-8.0", "mysql-community-server",
             "mysql-wsrep-server", "percona-server-server")
"""The packages of a database server."""
_PROGRAMS = ("haproxy", "keepalived", "corosync", "pacemaker", "rabbitmq-server", *DATABASES)


def version_at(cloud: Cloud, program: str, at: Place) -> tuple[int, ...] | None:
    """(major, minor) of the program that reads the file at this place; None if it is unknown."""
    return _versions(cloud).get((at.file, program))


def refused_since(cloud: Cloud, program: str, at: Place, since: str,
                  unknown: Severity = Severity.WARNING) -> Severity:
    """The severity of a setting that versions from ``since`` on refuse.

    It is an error if such a version is installed, and a note about the next upgrade if an older one is.
    """
    version = version_at(cloud, program, at)
    if version is None:
        return unknown
    return Severity.ERROR if version >= _numbers(since) else Severity.INFO


@lru_cache(maxsize=1)
def _versions(cloud: Cloud) -> Mapping[tuple[str, str], tuple[int, ...]]:
    installed: dict[str, dict[str, tuple[int, ...]]] = {}
    for file, listed in cloud.documents(packages.Document):
        installed.setdefault(file.node, {}).update(
            (entry.key, _numbers(entry.value)) for entry in listed.entries if entry.key in _PROGRAMS)
    versions: dict[tuple[str, str], tuple[int, ...]] = {}
    for file in cloud.files:
        if file.node in installed and not container_of(file.path):   # a container has its own packages
            versions |= {(file.shown, program): version for program, version in installed[file.node].items()}
    return versions


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall("[0-9]+", version)))
