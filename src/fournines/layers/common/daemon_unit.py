"""The systemd unit of a daemon of ours, whose loop is in ``on_node/lib/daemon.py``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint.files import NodeFile
from fournines.formats import systemd
from fournines.formats.document import Scalar
from fournines.layers.common.site import Site
from fournines.on_node.lib.daemon import WATCHDOG_S, WATCHDOG_SIGNAL

NETWORK = "network-online.target"
AS_OTHER_USERS = ("CAP_SETUID", "CAP_SETGID", "CAP_KILL")
"""To run commands as another user, and to end them at their timeout."""
# A frozen machine misses its watchdog too. The daemons go on for this long, and first act on that freeze.
_ABORT_S = 20


def daemon_unit(site: Site, unit: str, description: str, command: Sequence[Scalar], *, after: str = "",
                capabilities: Sequence[str] = (),
                further: Mapping[str, systemd.Value] | None = None) -> NodeFile:
    """It always restarts, also when it hangs. It cannot write files and has no capabilities, even as root,
    unless the caller names them. ``further`` goes into its section Service."""
    order = {"After": after, "Wants": after if after == NETWORK else ""}
    document = systemd.document({
        "Unit": {"Description": description, **{key: value for key, value in order.items() if value},
                 "StartLimitIntervalSec": 0},
        "Service": {
            "ExecStart": systemd.command(command),
            "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "NotifyAccess": "main", "KillMode": "mixed",
            "WatchdogSec": WATCHDOG_S, "WatchdogSignal": WATCHDOG_SIGNAL.name, "TimeoutAbortSec": _ABORT_S,
            "CapabilityBoundingSet": " ".join(capabilities), "NoNewPrivileges": True,
            "ProtectSystem": "strict", "ProtectHome": True,
            "RestrictAddressFamilies": "AF_UNIX AF_INET AF_INET6 AF_NETLINK",
            **(further or {})},
        "Install": {"WantedBy": "multi-user.target"}})
    return NodeFile(f"/etc/systemd/system/{unit}", systemd.emit(document).encode())
