"""Checks whether this host can run a lab. Each obstacle is a finding with a remedy."""

from __future__ import annotations

import os
import platform
import shutil
from collections.abc import Iterator, Mapping
from pathlib import Path

from fournines.cluster.topology import Cluster
from fournines.errors import CommandFailed, LabError, LabUnavailable
from fournines.findings import Finding, Severity
from fournines.lab.process import run

# Each required program, and its Debian package.
TOOLS: Mapping[str, str] = {
    "apt-get": "apt", "mmdebstrap": "mmdebstrap", "systemctl": "systemd",
    "systemd-nspawn": "systemd-container", "ip": "iproute2", "nft": "nftables", "mount": "mount",
    "socat": "socat", "losetup": "mount", "nsenter": "util-linux",
    "unshare": "util-linux", "setsid": "util-linux", "setpriv": "util-linux",
}
# Also required for machines with their own kernel.
KERNEL_TOOLS: Mapping[str, str] = {
    "mke2fs": "e2fsprogs", "ssh": "openssh-client", "chroot": "coreutils", "dpkg-deb": "dpkg",
}
# Kernel features are probed in namespaces that end with the command.
NAMESPACES = ("unshare", "--mount", "--net", "--pid", "--uts", "--ipc", "--cgroup", "--fork")
LOOP_CONTROL = Path("/dev/loop-control")
DISK_GIB = 5   # an image, and what three nodes write


def refuse_site_networks(cluster: Cluster) -> None:
    """A lab has one bridge for each network, and no router."""
    if any(network.routed for network in cluster.networks.values()):
        raise LabError("a lab has no routed subnets", hint="use a copy of the cluster file without routed")


def findings(*, own_kernel: bool = False, shared_disks: bool = False) -> tuple[Finding, ...]:
    """Empty if a lab can run here.

    ``own_kernel`` and ``shared_disks`` add the requirements of those features. A check is skipped when an
    earlier finding makes it pointless.
    """
    if platform.system() != "Linux":
        return (_error(f"this is {platform.system()}, a lab needs Linux", "use a Debian host"),)
    if os.geteuid() != 0:
        return (_error("a lab needs root", "run it again with sudo"),)
    tools = {**TOOLS, **KERNEL_TOOLS} if own_kernel else TOOLS
    missing = sorted({package for tool, package in tools.items() if shutil.which(tool) is None})
    if missing:
        return (_error(f"programs of these packages are missing: {' '.join(missing)}",
                    f"apt-get install --no-install-recommends {' '.join(missing)}"),)
    return tuple(found for found in (_kernel(), _overlay(), _disk(), *(_sharing() if shared_disks else ()))
                 if found)


def demand(*, own_kernel: bool = False, shared_disks: bool = False) -> None:
    """Raise ``LabUnavailable``, with all reasons in one line, if this host cannot run a lab."""
    found = findings(own_kernel=own_kernel, shared_disks=shared_disks)
    if found:
        raise LabUnavailable(f"no lab here: {'; '.join(finding.summary for finding in found)}",
                             hint="; ".join(finding.remedy for finding in found))


def _kernel() -> Finding | None:
    trials = {"namespaces": [*NAMESPACES, "true"],
              "network bridges": [*NAMESPACES, "ip", "link", "add", "name", "net0", "type", "bridge"],
              "veth pairs": [*NAMESPACES, "ip", "link", "add", "name", "cable0", "type", "veth"]}
    for what, argv in trials.items():
        try:
            run(argv)
        except CommandFailed as failed:
            return _error(f"the kernel does not let this process create {what} ({failed.tail})",
                       "use a virtual machine, or a container with full privileges")
    return None


def _overlay() -> Finding | None:
    if "\toverlay\n" in Path("/proc/filesystems").read_text() or _loads("overlay"):
        return None
    return _error("the kernel has no overlay file system", "load the module: modprobe overlay")


def _sharing() -> Iterator[Finding]:
    """A shared disk is a loop device, and the host's kernel mounts the container's file system on it."""
    if not LOOP_CONTROL.exists() and not _loads("loop"):
        yield _error("the kernel has no loop devices, which shared disks need",
                  "load the module: modprobe loop")
    if "\txfs\n" not in Path("/proc/filesystems").read_text() and not _loads("xfs"):
        yield _error("the kernel has no XFS, which shared disks use", "load the module: modprobe xfs")


def _loads(module: str) -> bool:
    return bool(shutil.which("modprobe")) and run(["modprobe", module], accept=None).returncode == 0


def _disk() -> Finding | None:
    for place in ("/var/lib", "/var/cache"):
        free_gib = shutil.disk_usage(place).free / (1 << 30)
        if free_gib < DISK_GIB:
            return _error(f"only {free_gib:.1f} GiB are free under {place}, a lab needs {DISK_GIB}",
                       "free some space there")
    return None


def _error(summary: str, remedy: str) -> Finding:
    return Finding(Severity.ERROR, summary, remedy, where="lab host")
