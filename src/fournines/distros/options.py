"""The options of OpenStack services, as their packages in three Debian releases list them.

scripts/oslo_options writes options.json. The releases that know an option are a bit set, starting with the
oldest. A release that is installed from a lock has its list beside that, for the services that it supports.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from importlib.resources import files
from typing import Any

from fournines.distros import PLATFORMS

DEFAULT = "DEFAULT"

GONE = {
    "notifier_strategy": "use [oslo_messaging_notifications] driver",
    "rabbit_host": "list the brokers in transport_url", "rabbit_hosts": "list the brokers in transport_url",
    "rabbit_port": "list the brokers in transport_url", "rabbit_userid": "put the account in transport_url",
    "rabbit_password": "put the account in transport_url", "rabbit_virtual_host": "put it in transport_url",
    "rpc_backend": "the scheme of transport_url selects it",
    "rabbit_max_retries": "connections are now retried forever, as 0 used to mean",
    "rabbit_durable_queues": "use amqp_durable_queues; quorum queues are always durable",
    "sql_connection": "use [database] connection",
    "sql_idle_timeout": "use connection_recycle_time",
    "idle_timeout": "use connection_recycle_time",
    "auth_host": "put the address in auth_url", "auth_port": "put the address in auth_url",
    "auth_protocol": "put the address in auth_url", "identity_uri": "use auth_url",
    "neutron_url": "use [neutron] endpoint_override", "registry_host": "Glance no longer has a registry",
    "os_auth_url": "use [service_credentials] auth_url", "verbose": "only debug sets the log level",
}
"""Options that only older releases had, in any service, with their replacements."""

NOTHING_LOST = frozenset(("rpc_backend", "rabbit_max_retries", "registry_host", "verbose"))
"""Those that have no successor to move their value to."""


@dataclass(frozen=True, slots=True)
class Moved:
    """A renamed option. ``releases`` still read the old name, and the new one is ``[section] name``."""

    releases: int
    section: str
    name: str


@dataclass(frozen=True, slots=True)
class Options:
    """The options of one service and its libraries, by section. Sections other than DEFAULT are in lower
    case."""

    known: Mapping[str, Mapping[str, int]]
    moved: Mapping[str, Mapping[str, Moved]]
    names: frozenset[str] = field(default=frozenset())

    def sections_of(self, name: str) -> tuple[str, ...]:
        """The sections in which an option of that name is known."""
        return tuple(section for section, names in self.known.items() if name in names)


def section_key(section: str) -> str:
    """oslo.config ignores the case of section names, except for DEFAULT."""
    return section if section == DEFAULT else section.lower()


@cache
def _told(folder: str = "") -> dict[str, Any]:
    text = files(__package__).joinpath(folder, "options.json").read_text(encoding="utf-8")
    told: dict[str, Any] = json.loads(text)
    return told


def locked() -> dict[str, str]:
    """The releases that are installed from a lock, oldest first, each with the folder of its lists."""
    by_age = sorted((platform.release for platform in PLATFORMS), key=lambda release: release.name)
    return {release.options: release.environment.release for release in by_age if release.environment}


@cache
def releases() -> tuple[str, ...]:
    """The OpenStack releases that Debian packages, oldest first."""
    return tuple(each["release"] for each in _told()["releases"])


def named(bits: int) -> str:
    """The names of a set of releases, such as ``Victoria and Zed``."""
    return " and ".join(name for number, name in enumerate((*releases(), *locked())) if bits >> number & 1)


def release_bit(release: str) -> int:
    """The bit of a release, such as ``Epoxy``."""
    return 1 << (*releases(), *locked()).index(release)


@cache
def newest() -> int:
    """The bit of the newest release whose list covers every service."""
    return 1 << len(releases()) - 1


@cache
def listed_services() -> frozenset[str]:
    """The services whose option lists are complete. The options of others cannot be checked."""
    return frozenset(_told()["services"].split())


@cache
def login() -> frozenset[str]:
    """The options of keystoneauth's plugins, which go in the section that has auth_type."""
    return frozenset(_told()["login"].split())


@cache
def options_of(service: str, release: str = "") -> Options:
    """The options of one service, such as ``nova``, and of all libraries. A ``release`` that is installed
    from a lock adds its own."""
    known: dict[str, dict[str, int]] = {}
    moved: dict[str, dict[str, Moved]] = {}
    own = [(_told(locked()[release]), release_bit(release))] if release in locked() else []
    for told, first_bit in (*own, (_told(), 1)):
        for key, groups in told["known"].items():
            owner, _, section = key.partition(" ")
            if owner in ("", service):
                found = known.setdefault(section, {})
                for bits, names in groups.items():
                    for name in names.split():
                        found[name] = found.get(name, 0) | int(bits) * first_bit
        for key, olds in told["moved"].items():
            owner, _, section = key.partition(" ")
            if owner in ("", service):
                names = moved.setdefault(section, {})
                for old, said in olds.items():   # a library's come first; a service may repeat them elsewhere
                    bits, new = said.split(" ", 1)
                    names.setdefault(old, Moved(int(bits) * first_bit, *new.rsplit(" ", 1)))
    return Options(known, moved, frozenset(name for names in known.values() for name in names))
