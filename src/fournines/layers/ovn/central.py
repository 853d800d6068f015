"""The files of OVN's two Raft databases and of ovn-northd, on each member."""

from __future__ import annotations

import json
from dataclasses import dataclass

from fournines.artifacts import systemd
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers import backends
from fournines.layers.layer import Site

OVN_CTL = "/usr/share/ovn/scripts/ovn-ctl"
NORTHD_UNIT = "ovn-northd.service"
ELECTION_MS = 5000
"""OVSDB's default of 1 s elects a new leader whenever a large transaction or a compaction takes longer."""
# Neutron's workers and ovn-controller may compute for a long time without answering a probe.
_CLIENT_PROBE_MS = 60_000


@dataclass(frozen=True, slots=True)
class OvnDatabase:
    """The northbound or the southbound database."""

    short: str
    """``nb`` or ``sb``, as in OVN's file and option names."""
    title: str
    schema: str
    port: int
    raft_port: int

    @property
    def unit(self) -> str:
        return f"ovn-ovsdb-server-{self.short}.service"

    @property
    def path(self) -> str:
        return f"/var/lib/ovn/ovn{self.short}_db.db"

    @property
    def config(self) -> str:
        return f"/etc/ovn/fournines-{self.short}.json"

    def raft_address(self, node: Node) -> str:
        """Where the other members reach it."""
        return f"tcp:{node.replication}:{self.raft_port}"


NORTHBOUND = OvnDatabase("nb", "northbound", "OVN_Northbound", backends.NORTHBOUND_PORT, 6643)
SOUTHBOUND = OvnDatabase("sb", "southbound", "OVN_Southbound", backends.SOUTHBOUND_PORT, 6644)
DATABASES = (NORTHBOUND, SOUTHBOUND)


def drop_in_path(unit: str) -> str:
    """Where a unit's drop-in is written."""
    return f"/etc/systemd/system/{unit}.d/fournines.conf"


def drop_in(site: Site, unit: str, command: tuple[str, ...] = (), after: str = "") -> NodeFile:
    """Makes one of OVN's units start at boot by itself. Debian starts them only through a group unit."""
    document = systemd.document({
        "Unit": {"DefaultDependencies": True, "After": f"network-online.target {after}".strip(),
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {**({"ExecStart": ["", systemd.command(command)]} if command else {}),
                    "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay")},
        "Install": {"WantedBy": "multi-user.target"},
    })
    return NodeFile(drop_in_path(unit), systemd.emit(document).encode())


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Everything that a member reads."""
    northd = (OVN_CTL, "start_northd", "--ovn-manage-ovsdb=no", "--no-monitor",
              *(f"--ovn-northd-{each.short}-db={backends.ovn_remotes(site.cluster, each.port)}"
                for each in DATABASES))
    return (*(NodeFile(each.config, _config(each, node)) for each in DATABASES),
            *(drop_in(site, each.unit, _command(site, each, node)) for each in DATABASES),
            drop_in(site, NORTHD_UNIT, northd))


def _command(site: Site, database: OvnDatabase, node: Node) -> tuple[str, ...]:
    """Every member is told to join a peer. Without one, ovn-ctl would create a second, empty cluster on a
    member that has lost its file. Only a step of ``apply`` creates a cluster."""
    peer = next(each for each in backends.raft_members(site.cluster) if each.name != node.name)
    options = {"config-file": database.config,
               "cluster-local-addr": node.replication, "cluster-local-port": database.raft_port,
               "cluster-remote-addr": peer.replication, "cluster-remote-port": database.raft_port}
    return (OVN_CTL, f"run_{database.short}_ovsdb",
            *(f"--db-{database.short}-{name}={value}" for name, value in options.items()))


def _config(database: OvnDatabase, node: Node) -> bytes:
    """ovsdb-server's configuration file. Unlike the Connection table, it can name one member's address."""
    config = {
        "remotes": {f"punix:/var/run/ovn/ovn{database.short}_db.sock": {},
                    f"ptcp:{database.port}:{node.management}": {"inactivity-probe": _CLIENT_PROBE_MS}},
        "databases": {database.path: {}},
    }
    return (json.dumps(config, indent=1) + "\n").encode()
