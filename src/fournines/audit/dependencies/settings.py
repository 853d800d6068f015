"""The options of every audited program in one form, and how a row of the table finds them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache

from fournines.audit.cloud import Cloud, Entries, File
from fournines.audit.formats import SERVICES
from fournines.audit.layouts import container_of
from fournines.audit.systems import galera
from fournines.audit.systems.corosync import memberships
from fournines.audit.systems.haproxy import balanced
from fournines.audit.systems.keepalived import routers
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.rabbitmq import brokers
from fournines.audit.systems.resources import seconds
from fournines.audit.systems.services import Option, databases_of, services
from fournines.findings import Place
from fournines.formats import rabbitmq, settings_file, systemd

OPENSTACK = " ".join((*SERVICES, "oslo"))
"""All programs that use oslo.config. ``oslo`` is one whose project is unknown."""


@dataclass(frozen=True, slots=True)
class Key:
    """An option. Each field lists alternatives, separated by blanks. The first name that is set counts."""

    programs: str
    sections: str
    """Empty for any section."""
    names: str
    default: str = ""
    unit_s: float = 1.0
    """For a duration: the seconds that 1 stands for."""

    @property
    def name(self) -> str:
        return self.names.partition(" ")[0]


@dataclass(frozen=True, slots=True)
class Instance:
    """A program's configuration on one node."""

    program: str
    name: str
    node: str
    at: Place
    file: str = ""
    """The container and the file name, if a node may have several configurations of the program."""
    is_server: bool = False
    """Whether it is an OpenStack service with a database, rather than an agent."""
    in_use: bool = True
    """False if it may only be a package's default."""
    whole: bool = True
    """False if it includes files that were not read, which may set any option."""
    has_known_defaults: bool = True
    """False if it may be one of several programs whose defaults differ."""


@dataclass(frozen=True, slots=True)
class Setting:
    """The value of a key in an instance."""

    instance: Instance
    name: str
    value: str
    at: Place
    is_default: bool = False


def settings(cloud: Cloud, key: Key, *, defaults: bool = False) -> list[Setting]:
    """Where a key is set. ``defaults`` adds its default for each node whose files do not set it."""
    index, nodes = _index(cloud)
    programs, sections = key.programs.split(), key.sections.lower().split()
    found: dict[Instance, list[Setting]] = {}
    for name in key.names.split():
        named: dict[Instance, list[Setting]] = {}
        for (instance, section), option in index.get(name, {}).items():
            if option.value and instance.program in programs and (not sections or section in sections):
                named.setdefault(instance, []).append(Setting(instance, name, option.value, option.at))
        found |= {instance: each for instance, each in named.items() if instance not in found}
    given = {(instance.program, instance.node) for instance in found}
    listed = [setting for each in found.values() for setting in each]
    for program in programs if defaults else ():
        listed += [Setting(instance, key.name, key.default, instance.at, is_default=True)
                   for node, instance in nodes.get(program, {}).items() if (program, node) not in given]
    return listed


def is_audited(cloud: Cloud, programs: str) -> bool:
    """Whether one of these programs was audited, so that an absent option is known to be unset."""
    _, nodes = _index(cloud)
    return any(program in nodes for program in programs.split())


_Index = tuple[dict[str, dict[tuple[Instance, str], Option]], dict[str, dict[str, Instance]]]


@lru_cache(maxsize=1)
def _index(cloud: Cloud) -> _Index:
    """Option name -> (instance, section) -> its last value; and program -> node -> its main instance."""
    index: dict[str, dict[tuple[Instance, str], Option]] = {}
    nodes: dict[str, dict[str, Instance]] = {}
    for instance, options in _instances(cloud):
        of_program = nodes.setdefault(instance.program, {})
        if instance.is_server > of_program.setdefault(instance.node, instance).is_server:
            of_program[instance.node] = instance
        for option in options:
            index.setdefault(option.name, {})[instance, option.section.lower()] = option
    return index, nodes


def _instances(cloud: Cloud) -> Iterator[tuple[Instance, Iterable[Option]]]:
    for service in services(cloud):
        if not service.is_command:
            yield Instance(service.project or "oslo", service.name, service.node, service.file.at(),
                           _file(service.file), any(databases_of(service))), service.options
    yield from _of_entries(cloud)
    yield from _of_databases(cloud)
    yield from _of_routers(cloud)
    for file, definitions in cloud.documents(rabbitmq.Definitions):
        yield (Instance("policy", "the broker's policies", file.node, file.at()),
               (Option(policy.apply_to, name, str(value), file.at())
                for policy in definitions.policies for name, value in policy.definition.items()))
    for broker in brokers(cloud):
        yield (Instance("rabbitmq", "the broker", broker.node, broker.at),
               (Option("", each.name, each.value, each.at)
                for each in (*broker.settings, *broker.environment)))
    for membership in memberships(cloud):
        for device in membership.sections("quorum", "device"):
            file = membership.file
            yield (Instance("qdevice", "the quorum device", file.node, file.at(device.line)),
                   (Option("", each.key, each.value, file.at(each.line)) for each in device.entries))
    for cluster in clusters(cloud):
        yield (Instance("pacemaker", "Pacemaker", cluster.node, cluster.at),
               (Option("", name, value.text, value.at) for name, value in cluster.properties.items()))
    for balancer, proxy in balanced(cloud):
        timeout, behind = proxy.setting("timeout", "server"), balancer.service(proxy)
        if behind and timeout is not None:
            yield (Instance(f"haproxy:{behind}", proxy.name, proxy.node, proxy.at),
                   (Option("", "timeout_server", str(proxy.milliseconds("server")), timeout.at),))


_EXPIRY = ("expire_logs_days", "binlog_expire_logs_seconds")
_SYNONYMS = (_EXPIRY, ("TimeoutStartSec", "TimeoutSec"), ("log_bin", "skip_log_bin", "disable_log_bin"))
"""Options of the database that set the same thing, so that only the last one counts."""


def _of_databases(cloud: Cloud) -> Iterator[tuple[Instance, Iterable[Option]]]:
    """A server's options, with those of its systemd unit in the section Service."""
    for server in galera.servers(cloud):
        if not server.options:
            continue
        options = []
        for each in server.options:
            value = (each.value or "ON") if each.name == "log_bin" else each.value   # it needs no file name
            options.append(Option("", each.name, value, each.at))
        is_mysql_8 = galera.is_mysql_8(cloud, server)
        if is_mysql_8:
            options += _expiry_of_mysql_8(server)
        options += _of_unit(cloud, server.node, "mysql-unit")
        for names in _SYNONYMS:
            last = [each for each in options if each.name in names][-1:]
            options = [each for each in options if each.name not in names] + last
        yield Instance("mysql", "the database", server.node, server.at, whole=server.whole,
                       has_known_defaults=is_mysql_8 is not None), options


def _expiry_of_mysql_8(server: galera.Server) -> list[Option]:
    """It is 30 days unless one of the options is set. Of the two, one above zero counts in any order."""
    given = [option for name in _EXPIRY if (option := server.option(name))]
    if not given:
        return [Option("", "binlog_expire_logs_seconds", "2592000", server.at)]
    return [Option("", each.name, each.value, each.at) for each in given if each.value.strip("0")]


def _of_unit(cloud: Cloud, node: str, kind: str) -> Iterator[Option]:
    """The settings of a unit, and then those of its drop-ins in the order of their names."""
    files = [(file, unit) for file, unit in cloud.documents(systemd.Document)
             if (file.node, file.kind) == (node, kind)]
    files.sort(key=lambda pair: pair[0].path.partition(".service.d/")[2])
    for file, unit in files:
        for section in unit.sections:
            yield from (Option(section.name, each.key, each.value, file.at(each.line))
                        for each in section.entries)


def _of_routers(cloud: Cloud) -> Iterator[tuple[Instance, Iterable[Option]]]:
    """Each VRRP instance that moves addresses between MAC addresses, with its node's global_defs."""
    for router in routers(cloud):
        defaults = router.block("global_defs")
        shared = defaults.settings if defaults else ()
        for vrrp in router.instances:
            if vrrp.moved and not vrrp.setting("use_vmac"):
                yield (Instance("keepalived", vrrp.name, vrrp.node, vrrp.at, whole=not router.includes),
                       [Option("", each.words[0], each.value, each.at)
                        for each in (*shared, *vrrp.settings)])


def _of_entries(cloud: Cloud) -> Iterator[tuple[Instance, Iterable[Option]]]:
    """Ceph and Swift have one configuration per file. The files of the other programs add up."""
    first: dict[tuple[str, str, str], Instance] = {}
    watchdog = any(each.watchdog_timeout and seconds(each.watchdog_timeout, 1.0) for each in clusters(cloud))
    for file in sorted(cloud.files, key=lambda file: ".d/" in file.path):
        if not isinstance(file.document, Entries | settings_file.Document):
            continue
        entries, sectioned = file.document.entries, file.kind in ("ceph", "swift")
        in_use = file.kind != "sbd" or watchdog or any(each.key == "SBD_DEVICE" and each.value
                                                       for each in entries)
        if entries and (in_use or not clusters(cloud)):
            own = _file(file) if sectioned else ""
            instance = first.setdefault((file.node, file.kind, own and file.path),
                                        Instance(file.kind, file.kind, file.node, file.at(), own,
                                                 in_use=in_use))
            options = []
            for each in entries:
                section, _, name = each.key.rpartition(".") if sectioned else ("", "", each.key)
                options.append(Option(section, name, each.value, file.at(each.line)))
            yield instance, options


def _file(file: File) -> str:
    return f"{container_of(file.path)}/{file.path.rpartition('/')[2]}"
