"""The formats that are audited, which paths have them, and how content becomes a ``File``. No I/O."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import TypeAlias

from fournines.audit.cloud import Enabled, Entries, File, Ignore, Pipeline, Wsgi
from fournines.audit.layouts import BESIDE_ETC as BESIDE_ETC
from fournines.audit.layouts import USER_CRONTABS, inner_path
from fournines.audit.parsers import (
    ceph_conf,
    certificate,
    clock,
    crm,
    crm_mon,
    crontab,
    drbd_proc,
    drbd_status,
    etcd,
    fstab,
    memcached,
    ovn,
    packages,
    pcs,
    proxysql,
    secret_file,
    shell,
    sysconfig,
    systemd_state,
    wsrep_status,
)
from fournines.errors import Unparsable
from fournines.formats import (
    cib,
    corosync,
    drbd,
    environment,
    erlang,
    haproxy,
    hosts,
    ini,
    keepalived,
    rabbitmq,
    settings_file,
    sysctl,
    systemd,
)
from fournines.formats.document import Complain, Entry, numbered
from fournines.formats.ini import Dialect

Reader: TypeAlias = Callable[[str, Complain], object]

SERVICES = ("aodh", "barbican", "ceilometer", "cinder", "designate", "glance", "gnocchi", "heat", "ironic",
            "keystone", "magnum", "manila", "masakari", "mistral", "neutron", "nova", "octavia", "placement",
            "sahara", "trove", "watcher")
"""The OpenStack services whose files below /etc/SERVICE are read as oslo.config files."""

_PROJECT = re.compile(rf"(?:.*/)?(?P<name>{'|'.join(SERVICES)})(?:/.+|[-_.][^/]*|-[^/]+/[^/]+\.ini)")


def project_of(path: str) -> str:
    """The OpenStack project of a file, or an empty string. It is ``neutron`` for
    /etc/neutron/plugins/ml2/ml2_conf.ini, and for a neutron-server.conf anywhere."""
    match = _PROJECT.fullmatch(inner_path(path))
    return match["name"] if match is not None else ""


def _my_cnf(text: str, complain: Complain) -> ini.Document:
    return ini.parse(text, Dialect.MY_CNF, complain)


def _oslo(text: str, complain: Complain) -> ini.Document:
    return ini.parse(text, Dialect.OSLO, complain)


def _paste(text: str, complain: Complain) -> Pipeline:
    return Pipeline(ini.parse(text, Dialect.OSLO, complain))


def _wsgi(text: str, complain: Complain) -> Wsgi:
    return Wsgi(ini.parse(text, Dialect.UWSGI, complain))


def _variables(text: str, complain: Complain) -> environment.Document:
    return environment.document({entry.key: entry.value
                                 for entry in sysconfig.parse(text)})   # a shell script


def _swift(text: str, complain: Complain) -> Entries:
    sections = ini.parse(text, Dialect.PASTE, lambda _: None).sections   # values may continue over lines
    return Entries(tuple(Entry(f"{section.name}.{entry.key}", entry.value or "", entry.line)
                         for section in sections for entry in section.entries))


def _hosts(text: str, complain: Complain) -> hosts.Document:
    return hosts.parse(text, lambda _: None)   # the resolver skips such lines too


def _enabled(text: str, complain: Complain) -> Enabled:
    return Enabled()


def _whole(parse: Callable[[str], object]) -> Reader:
    """A reader for a format in which no line can be skipped, so that any error rejects the whole file."""
    def read(text: str, complain: Complain) -> object:
        try:
            return parse(text)
        except Unparsable as problem:
            complain(problem)
            return None

    return read


_CERTIFICATES = (
    rf".*/(?:haproxy|rabbitmq|mysql|{'|'.join(SERVICES)})/(?:.+/)?[^/]+\.(?:pem|crt|cer)"
    r"|.*/etc/(?:ssl/private|pki/tls/(?:certs|private)|letsencrypt/live/[^/]+)/(?!ca-bundle)"
    r"[^/]+\.(?:pem|crt|cer)")
"""Server certificates. /etc/ssl/certs is left out, because it holds the public CAs."""

_CRONTABS = (r".*/etc/(?:crontab|cron\.d/[\w-]+|kolla/keystone[^/]*/crontab)"
             rf"|.*(?:{'|'.join(USER_CRONTABS)})/(?!tmp\.)\w[\w.-]*")
"""crontab(1) writes tmp.XXXXXX before it replaces a user's file."""

_SERVICE = f"(?:{'|'.join(SERVICES)})"

_FORMATS: Mapping[str, tuple[str, Reader]] = {
    "haproxy": (r"haproxy[^/]*\.cfg|.*/haproxy/(?:[^/]+/)?[^/]+\.cfg|.*/haproxy[^/]*\.cfg", haproxy.parse),
    "sysctl": (r"(?:.*/)?sysctl\.conf|.*/sysctl\.d/[^/]+\.conf", sysctl.parse),
    "memcached-unit": (r".*/systemd/system/memcached\.service(?:\.d/[^/]+\.conf)?", systemd.parse),
    "mysql-unit": (r".*/systemd/system/(?:mariadb|mysqld?)\.service(?:\.d/[^/]+\.conf)?", systemd.parse),
    "crontab": (_CRONTABS, crontab.parse),
    "enabled-unit": (r".*/systemd/system/[^/]+\.(?:wants|requires)/[^/]+\.service", _enabled),
    "keepalived": (r"(?:.*/)?keepalived[^/]*\.conf|.*/keepalived/(?:[^/]+/)?[^/]+\.conf", keepalived.parse),
    "corosync": (r"(?:.*/)?corosync\.conf", corosync.parse),
    "authkey": (r".*/corosync/authkey", secret_file.parse),
    "drbd": (r"(?:.*/)?drbd\.conf|(?:.*/)?[^/]+\.res|.*/drbd\.d/[^/]+\.conf", drbd.parse),
    "cib": (r"(?:.*/)?cib[^/]*\.xml", cib.parse),
    "crm-mon": (r"(?:.*/)?crm_mon\.xml", crm_mon.parse),
    "drbd-status": (r"(?:.*/)?drbdsetup-status\.json", drbd_status.parse),
    "proc-drbd": (r"(?:.*/)?proc/drbd", drbd_proc.parse),
    "wsrep-status": (r"(?:.*/)?wsrep-status\.txt", wsrep_status.parse),
    "systemd-units": (r"(?:.*/)?systemd-units\.txt", systemd_state.parse),
    "packages": (r"(?:.*/)?installed-(?:rpms|debs)|/sos_commands/(?:dpkg/dpkg_-l|rpm/sh_-c_rpm_[^/]*)",
                 packages.parse),
    "crm": (r"(?:.*/)?(?:[^/]+\.crm|cib\.txt|crm(?:[-_]configure)?(?:[-_]show)?\.txt|crm_configure_show)",
            crm.parse),
    "pcs": (r"(?:.*/)?pcs[-_]config(?:[-_]show)?(?:\.txt)?", pcs.parse),
    "proxysql": (r"(?:.*/)?proxysql\.(?:cnf|cfg)", proxysql.parse),
    "proxysql-yaml": (r"(?:.*/)?proxysql\.yaml", proxysql.parse_yaml),
    "my-cnf": (r"(?:.*/)?(?:my|mariadb|galera|wsrep)\.cnf|.*/(?:mysql|my\.cnf\.d|mariadb)/(?:.+/)?[^/]+\.cnf",
               _my_cnf),
    "rabbitmq": (r"(?:.*/)?rabbitmq\.conf|.*/rabbitmq/conf\.d/[^/]+\.conf", rabbitmq.parse),
    "rabbitmq-env": (r"(?:.*/)?rabbitmq-env\.conf", _variables),
    "rabbitmq-erlang": (r"(?:.*/)?(?:advanced|rabbitmq)\.config", _whole(erlang.parse)),
    "rabbitmq-definitions": (r".*/rabbitmq/definitions\.json", _whole(rabbitmq.parse_definitions)),
    "memcached": (r"(?:.*/)?memcached[^/]*\.conf", memcached.parse),
    "shell": (r"(?:.*/)?[^/]+\.(?:ba)?sh", shell.parse),
    "sql": (r"(?:.*/)?[^/]+\.sql", shell.parse_sql),
    "hosts": (r".*/etc/hosts", _hosts),
    "fstab": (r"(?:.*/)?fstab", fstab.parse),
    "chrony": (r"(?:.*/)?(?:chrony|ntp)\.conf|.*/chrony/(?:conf\.d/[^/]+\.conf|sources\.d/[^/]+\.sources)",
               clock.parse),
    "secret": (r"(?:.*/)?\.erlang\.cookie|.*/keystone/(?:fernet|credential)-keys/[0-9]+", secret_file.parse),
    "certificate": (_CERTIFICATES, certificate.parse),
    "api-paste": (r".*/api-paste\.ini", _paste),
    "uwsgi": (rf".*/{_SERVICE}/[^/]*uwsgi[^/]*\.ini", _wsgi),
    "horizon": (r".*/[\w-]*local_settings(?:\.py|\.d/[^/]+\.py)?"
                r"|.*/(?:openstack-dashboard|horizon)/[\w-]*settings[\w-]*(?:\.py)?", settings_file.parse),
    "ceph": (r"(?:.*/)?(?<!/alternatives/)ceph\.conf|.*/ceph/[^/]+\.conf",
             lambda text, complain: Entries(ceph_conf.parse(text, complain))),
    "etcd": (r".*/(?:default|sysconfig)/etcd|.*/etcd(?:\.conf|\.env|(?:\.conf(?:ig)?)?\.ya?ml)"
             r"|.*/etcd/conf(?:ig)?\.ya?ml", lambda text, complain: Entries(etcd.parse(text, complain))),
    "ovn": (r".*/(?:default|sysconfig)/ovn(?:-[a-z-]+)?|.*/systemd/system/ovn-[^/]+\.service\.d/[^/]+\.conf"
            r"|.*/kolla/ovn-[^/]+/config\.json|.*/ovn-chassis\.json|.*/openvswitch/system-id\.conf"
            r"|.*/ovs-vsctl_[^/]*list_Open_vSwitch", lambda text, _: Entries(ovn.parse(text))),
    "sbd": (r".*/(?:default|sysconfig)/sbd|/sbd", lambda text, _: Entries(sysconfig.parse(text))),
    "swift": (r"(?:.*/swift[^/]*)?/(?:swift|object-expirer|(?:proxy|account|container|object)-server)\.conf"
              r"|.*/swift/memcache\.conf", _swift),
    "oslo": (rf".*/{_SERVICE}/(?:.+/)?(?!logging|api-paste)[^/]+\.(?:conf|ini)"
             rf"|(?:.*/)?{_SERVICE}(?:[-_][a-z0-9_-]+)?\.conf"
             r"|.*/kolla/neutron-[^/]+/(?:ml2_conf|[a-z0-9_]+_agent)\.ini", _oslo),
}
"""Kind -> (the paths that have it, its reader). The first match decides."""

_PATTERNS = {kind: re.compile(pattern) for kind, (pattern, _) in _FORMATS.items()}
_BY_PATH_ALONE = ("enabled-unit", "secret", "authkey", "certificate")
KINDS = tuple(sorted(_FORMATS.keys() - set(_BY_PATH_ALONE)))
"""The kinds that ``--format-of`` accepts."""

_NOT_OSLO = re.compile(r".*(?:paste|uwsgi|wsgi|rootwrap|logging|policy|audit_map|dnsmasq)[^/]*\.(?:ini|conf)"
                       r"|.*/(?:rootwrap\.d|apache2|httpd|nginx)/.*")
_OTHER_PROGRAMS = re.compile(
    r".*/(?:(?:tmpfiles|sysusers|logrotate|rsyslog|modprobe|modules-load|depmod|limits|profile|ld\.so\.conf"
    r"|dracut\.conf)\.d|logrotate|multipath|dbus-1)/.*"
    r"|/etc/(?:init|supervisor|supervisord\.d|ansible|puppet|openstack_deploy|collectd\.d|telegraf|zabbix"
    r"|netdata|nagios|kolla/(?:config|cron|fluentd))/.*"
    r"|/etc/systemd/(?!system/(?:(?:memcached|mariadb|mysqld?)\.service|ovn-)).*\.conf")
"""Directories of other programs, whose files are often named after the service that they concern."""

_COPY = re.compile(rf"(?:{'|'.join(map(re.escape, BESIDE_ETC))})/[^/]+/.*")
PATTERN = f"(?!{_COPY.pattern})(?:{'|'.join(f'(?:{pattern})' for pattern, _ in _FORMATS.values())})"
"""A regular expression that matches the paths of all files that may be audited."""


def kind_of(path: str) -> str:
    """The kind of the file at this path of a node; empty if it is not audited."""
    path = inner_path(path)
    if _COPY.fullmatch(path) or _OTHER_PROGRAMS.fullmatch(path):
        return ""
    kind = next((kind for kind, pattern in _PATTERNS.items() if pattern.fullmatch(path)), "")
    return "" if kind == "oslo" and _NOT_OSLO.fullmatch(path) else kind


def by_name(path: str) -> bool:
    """Whether only the file's name is audited, so that it need not be readable."""
    return kind_of(path) == "enabled-unit"


def decoded(content: bytes) -> str:
    """The text of a file. Comments are often not UTF-8, and the programs accept that."""
    return content.decode("utf-8-sig", errors="replace")


def read(node: str, path: str, shown: str, content: bytes, mode: int | None = None,
         kind: str = "") -> File | None:
    """Parse as much of a file as possible, as ``kind`` or else by its path. None if it is not audited."""
    kind = kind or kind_of(path)
    if not kind:
        return None
    problems: list[Unparsable] = []
    text = decoded(content)
    if kind not in _BY_PATH_ALONE and re.fullmatch(r"SECRET-[\w.-]+", text):
        text = ""   # what ``fournines render`` writes in place of a secret file
    if kind not in _BY_PATH_ALONE:
        problems += _wrong_text(text, kind)
    reader = _FORMATS[kind][1]
    document = secret_file.of_bytes(content) if kind == "authkey" else reader(text, problems.append)
    if kind in _BY_PATH_ALONE:   # their text is not kept
        return File(node, path, shown, document, _first(problems), mode=mode, kind=kind,
                    empty=not content)
    return File(node, path, shown, document, _first(problems), tuple(_ignores(text)), mode,
                text if text.encode() == content else None, kind, _CONTENT.search(text) is None)


_CONTENT = re.compile(r"^[^\S\n]*(?:[^\s#;%!]|!include)", re.MULTILINE)
_MOST_PROBLEMS = 100
_LONE_CR = re.compile(r"\r[^\r\n]")
_ANY_LINE_END = ("cib", "crm-mon", "drbd-status", "rabbitmq-definitions", "proxysql-yaml")   # XML, JSON, YAML


def _wrong_text(text: str, kind: str) -> Iterator[Unparsable]:
    """In such a file a parser may find nothing, such as one long comment, and have no complaint."""
    if "\0" in text:
        yield Unparsable(kind, text.count("\n", 0, text.index("\0")) + 1,
                         "there is a NUL byte, as in UTF-16 or a damaged file; save it as UTF-8")
    elif kind not in _ANY_LINE_END and len(_LONE_CR.findall(text)) > text.count("\n"):
        yield Unparsable(kind, 1, "the lines end with CR alone; save it with LF")


def _first(problems: list[Unparsable]) -> tuple[Unparsable, ...]:
    """Keep the first problems and count the rest, so that a file in another format does not flood the report.
    """
    if len(problems) <= _MOST_PROBLEMS:
        return tuple(problems)
    next_one = problems[_MOST_PROBLEMS]
    more = f"{len(problems) - _MOST_PROBLEMS} more lines from here on"
    return (*problems[:_MOST_PROBLEMS], Unparsable(next_one.format_name, next_one.line, more))


_IGNORE = re.compile(r"[#!;%]+[ \t]*fournines:[ \t]*ignore[ \t]+(?P<rules>[A-Za-z0-9, ]{1,200}?)"
                     r"(?:[ \t]+because[ \t]+(?P<reason>\S.*))?[ \t]*$")
_COMMENT = re.compile(r"[ \t]*(?:[#!;%].*)?")


def _ignores(text: str) -> Iterator[Ignore]:
    """Parse ``# fournines: ignore HAP003 because ...``. It applies to its own line or, if it stands alone, to
    the next line with content."""
    if "fournines:" not in text:
        return
    waiting: list[Ignore] = []
    for number, line in numbered(text):
        if not _COMMENT.fullmatch(line):
            yield from (replace(ignore, about=number) for ignore in waiting)
            waiting.clear()
        match = _IGNORE.search(line)
        if match is not None:
            rules = tuple(re.split(r"[, ]+", match["rules"].strip(", ")))
            waiting.append(Ignore(rules, (match["reason"] or "").strip(), number, number))
            if not _COMMENT.fullmatch(line):
                yield waiting.pop()
    yield from waiting
