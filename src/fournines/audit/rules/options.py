"""Check option names against the lists in the services' packages (scripts/oslo_options)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from difflib import get_close_matches
from functools import lru_cache

from fournines.audit.cloud import Cloud
from fournines.audit.dependencies.rows import Wait
from fournines.audit.dependencies.table import TABLE
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.services import Daemon, Option, services
from fournines.distros.options import (
    GONE,
    Options,
    listed_services,
    locked,
    login,
    named,
    newest,
    options_of,
    releases,
    section_key,
)
from fournines.findings import Severity

_OTHER_FORMATS = re.compile(r".*/(?:property-protections|glance-swift)[^/]*")
_OF_A_LOGIN = frozenset(("auth_type", "auth_plugin", "auth_section", "auth_url"))
_MADE_BY_THE_SERVICE = re.compile(r".*priv.*|os_glance_.*")   # oslo.privsep's contexts, reserved stores
_WORD = re.compile(r"[\w.:-]+")
_USED = re.compile(r"\$\{?(\w+)")
MOST_HINTS, LONGEST_NAME = 20, 100
SOURCE = "the oslo.config.opts entry points of the packages in Debian 11, 12 and 13"
HARMLESS = "correct or remove these options when convenient: none is known to bear on failover"

_OF_TABLE = (*(row.key for row in TABLE), *(row.outlasts for row in TABLE if isinstance(row, Wait)))
_OF_FAILOVER = frozenset((
    *(name for key in _OF_TABLE for name in key.names.split()), "max_retries", "db_max_retries", "l3_ha",
    "max_l3_agents_per_router", "allow_automatic_l3agent_failover", "allow_automatic_dhcp_failover",
    "dhcp_agents_per_network", "max_active_keys", "heartbeat_rate", "enable_retry_client", "rabbit_ha_queues",
    "rabbit_stream_fanout", "resume_guests_state_on_host_boot")) - {
    "url", "name", "driver", "backend", "provider", "host", "hostname", "auth_url", "auth_uri", "my_ip",
    "www_authenticate_uri", "endpoint_override", "local_ip"}   # too common to tell what was meant
_SUCCESSORS = {"rabbit_host": "transport_url", "rabbit_hosts": "transport_url",
               "rpc_backend": "transport_url",
               "sql_connection": "connection", "auth_host": "auth_url", "identity_uri": "auth_url",
               "idle_timeout": "connection_recycle_time", "sql_idle_timeout": "connection_recycle_time",
               "rabbit_durable_queues": "amqp_durable_queues rabbit_quorum_queue"}
"""Removed options that bear on failover, unless their successor is set too."""
_ESSENTIAL = ("transport_url", "connection", "auth_url")


def bears_on_failover(service: Daemon, removed: Option) -> bool:
    """Whether a service still relies on a removed option that matters in a failure."""
    return removed.name in _SUCCESSORS and not any(service.named(*_SUCCESSORS[removed.name].split()))


@lru_cache(maxsize=1)
def of_older_release(cloud: Cloud) -> frozenset[tuple[str, str]]:
    """Each (node, project) that could not reach its broker, database or Keystone in a known release, and has
    no option that came after the oldest of them."""
    old, new = set(), set()
    for service in services(cloud):
        known = options_of(service.project).known
        for option in service.options:
            if _SUCCESSORS.get(option.name) in _ESSENTIAL and bears_on_failover(service, option):
                old.add((service.node, service.project))
            elif not known.get(section_key(option.section), {}).get(option.name, 1) & 1:
                new.add((service.node, service.project))
    return frozenset(old - new)


def _known(cloud: Cloud) -> Iterator[tuple[Daemon, str, Options]]:
    """Each service's own files, with its name and its known options."""
    for service in services(cloud):
        if (service.project not in listed_services() or _OTHER_FORMATS.fullmatch(service.file.path)
                or (service.node, service.project) in of_older_release(cloud)):
            continue
        options = options_of(service.project, [*releases(), *locked()][-1])
        if any(section_key(option.section) in options.known for option in service.options):
            yield service, service.project, options


@rule("OSL011", Severity.WARNING, Effect.BLIND, "An option that the service does not know",
      consequence="The service ignores it without a warning, so the setting has no effect.",
      fix="correct its name or section, or remove it; oslo-config-validator checks the same on a node",
      source=SOURCE, versions="Victoria to Epoxy; not Horizon, whose settings are Python",
      shown_with="OSL008")
def unknown_option(cloud: Cloud) -> Hits:
    for service, project, options in _known(cloud):
        written, hints, said = _written(service), Hints(), set[str]()
        for option in service.options:
            section = section_key(option.section)
            if option.name in GONE or _is_known(option, section, written, options):
                continue
            names = {option.name}
            if section in options.known or section in options.moved:
                what = f"option {option.name} in [{option.section}]{_meant(option, section, options, hints)}"
            elif section in written.own or _MADE_BY_THE_SERVICE.fullmatch(section):
                if option.name in options.names | login():
                    continue
                what = f"option {option.name} in any section{hints.alike(option.name, options.names)}"
            elif section in said:
                continue
            else:
                said.add(section)
                names = written.names[option.section]
                what = f"section [{option.section}]{hints.alike(section, options.known)}"
            meant = (names | set(re.findall(r"did you mean (\w+)", what))) & _OF_FAILOVER
            matters = any(name in options.names and not any(   # harmless if the right section has it too
                name in options.known.get(section_key(each.section), ()) for each in service.named(name))
                for name in meant)
            yield Hit(option.at, f"{project} has no {what}", None if matters else Severity.INFO,
                      "" if matters else HARMLESS)


@dataclass(frozen=True, slots=True)
class _Written:
    """What a file defines itself.

    used: names that its values refer to, such as ``$here``.
    logins: sections with an authentication plugin.
    own: possible section names, as enabled_backends = lvm-1 makes [lvm-1] one.
    names: the option names of each section.
    """

    used: frozenset[str]
    logins: frozenset[str]
    own: frozenset[str]
    names: Mapping[str, set[str]]


def _written(service: Daemon) -> _Written:
    words = {word for option in service.options for word in _WORD.findall(option.value)}
    names: dict[str, set[str]] = {}
    for option in service.options:
        names.setdefault(option.section, set()).add(option.name)
    return _Written(
        frozenset(name for option in service.options for name in _USED.findall(option.value)),
        frozenset(section for section, inside in names.items() if inside & _OF_A_LOGIN),
        frozenset(section_key(part) for word in words for part in (word, word.partition(":")[0])), names)


def _is_known(option: Option, section: str, written: _Written, options: Options) -> bool:
    return (option.name in options.known.get(section, ()) or option.name in options.moved.get(section, ())
            or option.name in written.used or (option.name in login() and option.section in written.logins)
            # Cinder and Octavia register these at run time, and leave them out of their option lists.
            or (section in ("service_user", "neutron") and option.name in _OF_A_LOGIN))


def _meant(option: Option, section: str, options: Options, hints: Hints) -> str:
    elsewhere = options.sections_of(option.name) if option.name in options.names else ()
    if elsewhere:
        return f"; it belongs in [{'], ['.join(elsewhere[:3])}]"
    return hints.alike(option.name, options.known.get(section, ()))


class Hints:
    """Spelling suggestions, for only the first mistakes of a file because they are slow to compute."""

    def __init__(self) -> None:
        self._left = MOST_HINTS

    def alike(self, name: str, known: Iterable[str]) -> str:
        """A clause that suggests a similar name; empty if there is none."""
        if not self._left:
            return ""
        self._left -= 1
        near = get_close_matches(name[:LONGEST_NAME], list(known), 1, 0.85)
        return f"; did you mean {near[0]}?" if near else ""


@rule("OSL012", Severity.INFO, Effect.BLIND, "An option is deprecated or was removed in a later release",
      consequence="After an upgrade it is ignored without a warning.",
      fix="use the new name before upgrading",
      source=SOURCE, versions="Victoria to Epoxy")
def old_option(cloud: Cloud) -> Hits:
    for service, project, options in _known(cloud):
        for option in service.options:
            section = section_key(option.section)
            bits = options.known.get(section, {}).get(option.name, 0)
            moved = options.moved.get(section, {}).get(option.name)
            if option.name in GONE or bits >= newest():
                continue
            if moved is not None and (section_key(moved.section), moved.name) != (section, option.name):
                now = options.known.get(section_key(moved.section), {}).get(moved.name, 0)
                if not now & newest():
                    continue   # the successor was removed too, so there is no replacement
                yield Hit(option.at, f"{option.name} in [{option.section}] is {moved.name} in "
                                     f"[{moved.section}] now; {named(moved.releases)} read the old name too")
            elif bits:
                yield Hit(option.at,
                          f"{option.name} in [{option.section}] exists in {project} {named(bits)}, but not "
                          f"in {releases()[-1]}")
