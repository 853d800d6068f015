"""An sshd of a layer, on its own port and for one user. The operator's own sshd and keys are not touched."""

from __future__ import annotations

from fournines.artifacts import systemd
from fournines.artifacts.document import notice
from fournines.layers.site import Site


def text(*lines: str) -> bytes:
    """A file of OpenSSH."""
    return (notice() + "".join(f"{line}\n" for line in lines)).encode()


def unit(site: Site, description: str, config: str) -> bytes:
    """Its unit file."""
    return systemd.emit(systemd.document({
        "Unit": {"Description": description, "After": "network-online.target",
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"Type": "notify", "ExecStart": systemd.command(("/usr/sbin/sshd", "-D", "-f", config)),
                    "RuntimeDirectory": "sshd", "RuntimeDirectoryPreserve": True,
                    "KillMode": "process",   # a restart leaves running transfers alone
                    "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay")},
        "Install": {"WantedBy": "multi-user.target"},
    })).encode()
