"""A service's systemd unit, which replaces Debian's.

Debian's units start after a local RabbitMQ or MariaDB. Here those are reached over the network, and a broker
that waits for its peers after a power loss must not delay the APIs. A drop-in cannot remove ordering, so the
entire unit is replaced. Debian's other settings are kept.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint.files import NodeFile
from fournines.formats import systemd
from fournines.formats.document import Scalar
from fournines.layers.common import service_logs
from fournines.layers.common.layer import Site
from fournines.layers.openstack import drain, settings

WHILE_LOCKED = "/usr/lib/fournines/while_locked"
GENTLE_START = "/usr/lib/fournines/gentle_start.py"
_START_GENTLY = f"-+{GENTLE_START}"


def path(unit: str) -> str:
    """Where the unit is written."""
    return f"/etc/systemd/system/{unit}"


def while_locked(site: Site, service: str, lock: str) -> tuple[str, ...]:
    """The start of a command that one controller at a time runs. It needs ``WHILE_LOCKED`` and etcdctl."""
    return (WHILE_LOCKED, *settings.etcdctl(site.cluster, service), "lock", "--ttl=20", lock, "--")


def unit_file(site: Site, unit: str, user: str, description: str, command: Sequence[Scalar], *,
              port: int = 0, mount: str = "", further: Mapping[str, Scalar] | None = None,
              before_start: Sequence[str] = ()) -> NodeFile:
    """A unit that runs ``command`` as ``user``.

    For active-active, systemd restarts it indefinitely, and a unit with a ``port`` drains before it stops.
    For active-passive, only Pacemaker starts and restarts it. With ``mount``, it starts only if that path is
    mounted. ``further`` goes into its section Service, and ``before_start`` into ``ExecStartPre``.
    """
    is_active_passive = settings.is_active_passive(site.cluster)
    balanced = port > 0 and not is_active_passive
    is_mounted = [systemd.command(("/usr/bin/mountpoint", "-q", mount))] if mount else []
    wants: Mapping[str, Scalar] = {
        "Description": f"{description} (written by Fournines)",
        "After": f"network-online.target {drain.TELLS}" if balanced else "network-online.target",
        "Wants": "network-online.target",
        # Keep retrying: the database may be down for hours.
        "StartLimitIntervalSec": 0,
    }
    document = systemd.document({
        "Unit": wants,
        "Service": service_logs.with_logging(site.cluster, user, {
            "Type": "simple",
            "User": user,
            "Group": user,
            "WorkingDirectory": "~",
            "RuntimeDirectory": f"{user} lock/{user}{f' {drain.directory(user)}' if balanced else ''}",
            "CacheDirectory": user,
            "ExecStartPre": [*is_mounted, *before_start],
            "ExecStart": systemd.command(command),
            **site.release.unit_settings_of(user),
            **({} if is_active_passive else {"ExecStartPost": _START_GENTLY, "Restart": "always",
                                             "RestartSec": site.timers.seconds("systemd.restart_delay")}),
            "LimitNOFILE": 65535,
            **(drain.settings(user, port) if balanced else {"TimeoutStopSec": 15}),
            **(further or {}),
        }),
        **({} if is_active_passive else {"Install": {"WantedBy": "multi-user.target"}}),
    })
    return NodeFile(path(unit), systemd.emit(document).encode())


def companion_file(site: Site, unit: str, user: str, description: str, command: Sequence[Scalar],
                   further: Mapping[str, systemd.Value] | None = None, service: str = "") -> NodeFile:
    """A unit for another daemon of an active/active service. It has no runtime directory, because systemd
    would remove that from under the service's other units when this one stops. ``further`` goes into its
    section Service. ``service`` is the one that it belongs to, if it has another user.

    Only the main process gets SIGTERM, and passes it on. A worker that gets two drops its running jobs, and
    the programs that it has started would be killed."""
    document = systemd.document({
        "Unit": {"Description": f"{description} (written by Fournines)", "After": "network-online.target",
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": service_logs.with_logging(site.cluster, user, {
            "User": user, "Group": user, "WorkingDirectory": "~",
            "ExecStart": systemd.command(command), **site.release.unit_settings_of(service or user),
            "ExecStartPost": _START_GENTLY,
            "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "LimitNOFILE": 65535, "KillMode": "mixed", **(further or {})}),
        "Install": {"WantedBy": "multi-user.target"},
    })
    return NodeFile(path(unit), systemd.emit(document).encode())
