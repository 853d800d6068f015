"""Where configuration is on a node: /etc, containers' trees, snaps, and the output saved in a sosreport."""

from __future__ import annotations

import re

BESIDE_ETC = ("/root", "/usr/local/bin", "/usr/local/sbin", "/var/lib/pacemaker/cib", "/var/lib/rabbitmq")
"""Directories that are read without their subdirectories, which hold only copies."""

GENERATED = ("/var/lib/config-data/puppet-generated", "/var/lib/config-data/ansible-generated")
"""TripleO and its successor keep one tree per container below these."""

TREES = (*(f"{path}/*/etc" for path in GENERATED), "/var/snap/*/*/etc", "/sos_commands/pacemaker",
         "/sos_commands/cluster")
"""Globs of the directories outside /etc that are read with their subdirectories."""

CRON_SPOOL = "/var/spool/cron"
USER_CRONTABS = (CRON_SPOOL, f"{CRON_SPOOL}/crontabs", f"{CRON_SPOOL}/tabs")
"""The directories with one crontab per user on Red Hat, Debian and SUSE."""

SINGLE_FILES = ("/var/snap/*/*/*.conf", "/var/snap/*/*/*.cfg", "/var/snap/*/*/*.cnf", "/installed-rpms",
                "/installed-debs", "/sos_commands/dpkg/dpkg_-l", "/sos_commands/rpm/sh_-c_rpm_*",
                "/sos_commands/openvswitch/ovs-vsctl_*list_Open_vSwitch",
                *(f"{path}/*" for path in USER_CRONTABS))

SYSTEM = frozenset(("bin", "boot", "dev", "etc", "home", "lib", "lib32", "lib64", "media", "mnt", "openstack",
                    "opt", "proc", "root", "run", "sbin", "snap", "sos_commands", "sos_logs", "sos_reports",
                    "sos_strings", "srv", "sys", "tmp", "usr", "var"))
"""The directories at the root of a node. Only the places above are read in them."""

MACHINES = ("/var/lib/lxc/*/rootfs", "/var/lib/machines/*")
"""Globs of system containers, as OpenStack-Ansible makes them. Each is audited as a node of its own."""

_PREFIX = re.compile(rf"(?:{'|'.join(GENERATED)})/[^/]+(?=/)|/var/snap/[^/]+/[^/]+(?=/)")
_KOLLA = re.compile(r"/etc/kolla/[^/]+(?=/)")
_SOSREPORT = re.compile(r"sosreport-(.+?)(?:-[0-9]+)?-[0-9]{4}-?[0-9]{2}-?[0-9]{2}[\w-]*")
_MARKERS = ("/etc/", *(f"{path}/" for path in (*BESIDE_ETC, *GENERATED, CRON_SPOOL)), "/var/snap/",
            "/sos_commands/", "/proc/drbd")


def _regex(glob: str) -> str:
    return "[^/]*".join(map(re.escape, glob.split("*")))


_READ = re.compile("|".join((
    "/etc/.+", "/proc/drbd", *(f"{re.escape(path)}/[^/]+" for path in BESIDE_ETC),
    *(f"{_regex(glob)}/.+" for glob in TREES), *map(_regex, SINGLE_FILES))))
_MACHINE = re.compile(f".*(?:{'|'.join(map(_regex, MACHINES))})")


def inner_path(path: str) -> str:
    """The path as a TripleO container or a snap sees it. Other paths are unchanged."""
    prefix = _PREFIX.match(path)
    return path[prefix.end():] if prefix else path


def container_of(path: str) -> str:
    """The directory of the container or snap that a file belongs to; empty for the host's files."""
    prefix = _PREFIX.match(path) or _KOLLA.match(path)
    return prefix[0] if prefix else ""


def split(member: str) -> tuple[str, str]:
    """Split an archive member into (the node's folder, the path on the node); empty if it is in no node."""
    whole = "/" + member
    position = min((found for marker in _MARKERS if (found := whole.find(marker)) >= 0), default=-1)
    return (whole[:position].lstrip("/"), whole[position:]) if position >= 0 else ("", "")


def is_read(path: str) -> bool:
    """Whether the audit looks for configuration at this path of a node."""
    return _READ.fullmatch(path) is not None


def is_machine(folder: str) -> bool:
    """Whether a folder is the root of a system container."""
    return _MACHINE.fullmatch("/" + folder) is not None


def node_name(folder: str) -> str:
    """The node that a folder stands for: the host of a sosreport, the container of a rootfs."""
    above, slash, name = folder.removesuffix("/rootfs").rpartition("/")
    report = _SOSREPORT.fullmatch(name)
    return above + slash + (report[1] if report else name)
