"""Runs a program of the lab host as a client of the lab: on its network, with its host names."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import socket
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NoReturn

from fournines.cluster.topology import Cluster
from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.image import rootfs
from fournines.lab.network.bridges import Fabric
from fournines.lab.paths import Paths

# Runs in a mount namespace of its own. The lab has no name server, and the lab host's is out of reach.
_WITH_HOSTS = ('mount --bind "$1" /etc/hosts && '
               '{ [ ! -e /etc/resolv.conf ] || mount --bind /dev/null /etc/resolv.conf; } && '
               'shift && exec "$@"')


class CommandNotFound(LabError):
    """The program is not on the lab host. The exit code is a shell's."""

    exit_code = 127


def client_hosts(cluster: Cluster) -> str:
    """The /etc/hosts of a client: the nodes, the FQDNs of VIPs, and the lab host itself."""
    vips = "".join(f"{vip.address} {vip.fqdn}\n" for vip in cluster.vips.values() if vip.fqdn)
    return f"{rootfs.hosts(cluster)}{vips}127.0.1.1 {socket.gethostname()}\n"


def write_client_hosts(cluster: Cluster, paths: Paths) -> Path:
    """Bring the lab's hosts file for clients up to date. Raises ``LabError`` if the lab is not up."""
    lab = paths.lab(cluster.site_name)
    if os.geteuid() != 0:
        raise LabError("entering a lab's network needs root", hint="run it again with sudo")
    if not (lab.state.exists() and Fabric(cluster).exists):
        raise LabError(f"lab {cluster.site_name} is not up", hint="fournines lab up CLUSTER_FILE")
    text = client_hosts(cluster)
    with contextlib.suppress(FileNotFoundError):
        if lab.hosts.read_text() == text:
            return lab.hosts
    write_durably(lab.hosts, text.encode(), 0o644)
    return lab.hosts


def client_argv(cluster: Cluster, argv: Sequence[str], paths: Paths | None = None) -> tuple[str, ...]:
    """The command that runs ``argv`` as a client. Each wrapper execs the next, so the PID stays the same."""
    hosts = write_client_hosts(cluster, paths or Paths())
    return Fabric(cluster).inside(["unshare", "--mount", "--propagation", "slave", "--",
                                   "sh", "-c", _WITH_HOSTS, "fournines lab run", str(hosts), *argv])


def client_environment(inherited: Mapping[str, str], credentials: Mapping[str, str]) -> dict[str, str]:
    """``inherited`` without proxies and another cloud's ``OS_*`` variables, plus ``credentials``.

    The directory of our own Python goes last on ``PATH``, so that an ``openstack`` installed there is found.
    """
    kept = {name: value for name, value in inherited.items()
            if not name.startswith("OS_") and not name.lower().endswith("_proxy")}
    path = os.pathsep.join([kept.get("PATH", os.defpath), str(Path(sys.executable).parent)])
    return {**kept, "PATH": path, **credentials}


def exec_as_client(cluster: Cluster, argv: Sequence[str], credentials: Mapping[str, str]) -> NoReturn:
    """Replace this process with ``argv``, which so gets its stdio and signals and sets its exit code."""
    environment = client_environment(os.environ, credentials)
    command = client_argv(cluster, argv)
    if shutil.which(argv[0], path=environment["PATH"]) is None:
        hint = ("run make client, or pip install python-openstackclient" if argv[0] == "openstack"
                else "for a program on a node, use fournines lab exec")
        raise CommandNotFound(f"{argv[0]}: no such program on the lab host", hint=hint)
    sys.stdout.flush()
    sys.stderr.flush()
    for number in (signal.SIGPIPE, signal.SIGXFSZ):   # Python ignores them, and exec would keep that
        signal.signal(number, signal.SIG_DFL)
    os.execvpe(command[0], command, environment)  # noqa: S606 - no shell is wanted
