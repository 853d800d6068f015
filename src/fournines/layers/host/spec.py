"""The settings of the host layer in the cluster file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address

from fournines.cluster.notation import HOST_PATTERN, Wrong


@dataclass(frozen=True, slots=True)
class HostSpec:
    """The base of every node: host names, time and kernel settings.

    ``time_servers`` are your own NTP servers. Without any, ``time_pool`` is used. Nodes other than
    controllers and arbitrators take their time from the controllers. ``hosts`` are further entries for
    /etc/hosts, which Fournines replaces."""

    time_servers: tuple[str, ...] = ()
    time_pool: str = "2.debian.pool.ntp.org"
    hosts: Mapping[str, IPv4Address] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for server in (*self.time_servers, self.time_pool):
            if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9.:_-]*", server):
                raise Wrong(f'has time server "{server}"', "write a host name or an address and nothing else")
        for name in self.hosts:
            if not re.fullmatch(HOST_PATTERN, name):
                raise Wrong(f'has "{name}" under hosts', "write one name per entry, such as mail: "
                                                         "192.168.42.9")
