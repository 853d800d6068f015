"""The systemd unit of a service, in place of Debian's.

Debian's units start after a RabbitMQ or MariaDB of the same node. Here those are reached over the network,
and a broker that waits for its peers after a power loss must not hold the APIs back; ordering cannot be
taken away by a drop-in, so the whole unit is written. What Debian sets up for the service otherwise is
kept.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.artifacts import systemd
from fournines.artifacts.document import Scalar
from fournines.blueprint.files import NodeFile
from fournines.layers.api import drain, settings
from fournines.layers.layer import Site


def path(unit: str) -> str:
    """Where the unit is written."""
    return f"/etc/systemd/system/{unit}"


def unit_file(site: Site, unit: str, user: str, description: str, command: Sequence[Scalar], *,
              port: int = 0, mount: str = "") -> NodeFile:
    """A unit that runs ``command`` as ``user`` and never gives up, or that Pacemaker starts, restarts and
    counts: then systemd does neither that nor a start at boot. What load balancers send requests to, at
    ``port``, leaves them before it ends. Where ``mount`` is given, it starts only once something is mounted
    there."""
    is_active_passive = settings.is_active_passive(site.cluster)
    balanced = port > 0 and not is_active_passive
    wants: Mapping[str, Scalar] = {
        "Description": f"{description} (written by Fournines)",
        "After": f"network-online.target {drain.TELLS}" if balanced else "network-online.target",
        "Wants": "network-online.target",
        # Its database may be away for hours; it has to be back when that is.
        "StartLimitIntervalSec": 0,
    }
    document = systemd.document({
        "Unit": wants,
        "Service": {
            "Type": "simple",
            "User": user,
            "Group": user,
            "WorkingDirectory": "~",
            "RuntimeDirectory": f"{user} lock/{user}{f' {drain.directory(user)}' if balanced else ''}",
            "CacheDirectory": user,
            **({"ExecStartPre": systemd.command(("/usr/bin/mountpoint", "-q", mount))} if mount else {}),
            "ExecStart": systemd.command(command),
            **({} if is_active_passive else {"Restart": "always",
                                             "RestartSec": site.timers.seconds("systemd.restart_delay")}),
            "LimitNOFILE": 65535,
            **(drain.settings(user, port) if balanced else {"TimeoutStopSec": 15}),
        },
        **({} if is_active_passive else {"Install": {"WantedBy": "multi-user.target"}}),
    })
    return NodeFile(path(unit), systemd.emit(document).encode())


def companion_file(site: Site, unit: str, user: str, description: str, command: Sequence[Scalar]) -> NodeFile:
    """A unit for another daemon of an active/active service. It has no runtime directory, because systemd
    would remove that from under the service's other units when this one stops."""
    document = systemd.document({
        "Unit": {"Description": f"{description} (written by Fournines)", "After": "network-online.target",
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"User": user, "Group": user, "WorkingDirectory": "~",
                    "ExecStart": systemd.command(command),
                    "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay"),
                    "LimitNOFILE": 65535},
        "Install": {"WantedBy": "multi-user.target"},
    })
    return NodeFile(path(unit), systemd.emit(document).encode())
