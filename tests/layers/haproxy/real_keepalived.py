"""Real Keepaliveds and VRRP quorum daemons with our configuration, each node in its own namespaces."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from itertools import accumulate
from pathlib import Path

from fournines.blueprint.scripts import FOLDER
from fournines.cluster.topology import Node
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts, keepalived_config, vrrp_quorum

SCRIPTS = FOLDER / "haproxy"
TIMEOUT_S = 30


def until(seen: Callable[[], object], desired: object) -> None:
    end_s = time.monotonic() + TIMEOUT_S
    while (last := seen()) != desired:
        assert time.monotonic() < end_s, f"not {desired} but {last}"
        time.sleep(0.05)


class Namespaces:
    """A network namespace and a /run. Their processes end with the stack."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        self._stack, self.folder = stack, folder
        folder.mkdir()
        self._enter: tuple[str, ...] = ("unshare", "--net", "--mount")
        self.pid = self.start("first", "sh", "-c", "mount -t tmpfs none /run && echo up && exec sleep 600")
        until(lambda: self.said("first"), "up\n")
        self._enter = ("nsenter", f"--target={self.pid}", "--net", "--mount")

    def run(self, script: str) -> None:
        subprocess.run([*self._enter, "sh", "-ec", script], check=True, timeout=TIMEOUT_S)

    def start(self, name: str, *command: str | Path) -> int:
        """Returns the PID, which is also the process group."""
        with (self.folder / name).open("w") as log:
            process = subprocess.Popen(["nice", "-n", "-20", *self._enter, *command], stdout=log, stderr=log,
                                       start_new_session=True)

        def end() -> None:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait(TIMEOUT_S)

        self._stack.callback(end)
        return process.pid

    def said(self, name: str) -> str:
        return (self.folder / name).read_text()


class Router(Namespaces):
    """A controller without HAProxy. Keepalived's check always passes."""

    def __init__(self, stack: ExitStack, switch: Namespaces, site: Site, node: Node) -> None:
        super().__init__(stack, switch.folder / node.name)
        self.node, self._vip = node, site.free_vips["internal"].address
        switch.run(f"ip link add {node.name} up master br0 type veth peer name eth0 netns {self.pid}")
        self.run(f"ip link set lo up; ip link set eth0 up; ip address add {node.management}/24 dev eth0;"
                 f"ip address add {node.replication}/24 dev eth0")
        if outside := node.addresses.get("outside"):
            switch.run(f"ip link add {node.name}-out up type veth peer name eth1 netns {self.pid}")
            self.run(f"ip link set eth1 up; ip address add {outside}/24 dev eth1")
        prepare = artifacts.prepare_command(site, node)[1:]
        self.run(" ".join((sys.executable, f"{SCRIPTS}/vip_addresses.py", *prepare)))
        configuration, settings = self.folder / "keepalived.conf", self.folder / "witness.json"
        configuration.write_text(re.sub(r"/usr/lib/fournines/\w+", "/usr/bin/true",
                                        artifacts.keepalived_text(site, node)))
        settings.write_text(vrrp_quorum.settings_text(site, node))
        self.start("addresses", "ip", "-4", "-oneline", "-tshort", "monitor", "address")
        self.vrrp_quorum = self.start("witness", sys.executable, SCRIPTS / "vip_witness.py", settings)
        self.keepalived = self.start("keepalived", "keepalived", "--dont-fork", "--vrrp", "--log-console",
                                     "--no-syslog", f"--use-file={configuration}")

    def changes(self) -> list[tuple[str, int]]:
        """When the kernel reported that the VIP was added (1) or removed (-1)."""
        return [(line.split()[0], -1 if "Deleted" in line else 1)
                for line in self.said("addresses").splitlines() if f" {self._vip}/" in line]

    def holds(self) -> bool:
        return sum(step for _, step in self.changes()) > 0

    def interface_with(self, address: object) -> str | None:
        """The interface that has the address now."""
        lines = [line for line in self.said("addresses").splitlines() if f" {address}/" in line]
        return lines[-1].split()[2] if lines and "Deleted" not in lines[-1] else None

    def note(self, name: str) -> str | None:
        """A state file of its quorum daemon."""
        file = Path(f"/proc/{self.pid}/root{keepalived_config.QUORUM_NOTES}/{name}")
        return file.read_text().strip() if file.exists() else None

    def part_from(self, *others: Router, networks: tuple[str, ...] = ("management", "replication")) -> None:
        theirs = ", ".join(str(other.node.addresses[network]) for other in others for network in networks)
        self.run(f"""nft 'table ip cut {{
            chain heard {{ type filter hook input priority 0; ip saddr {{ {theirs} }} drop; }}
            chain said {{ type filter hook output priority 0; ip daddr {{ {theirs} }} drop; }}
        }}'""")

    def rejoin(self) -> None:
        self.run("nft delete table ip cut")


def most_owners(routers: list[Router], since: str) -> int:
    """The largest number of simultaneous holders since that timestamp."""
    changes = sorted(change for router in routers for change in router.changes())
    owners = accumulate(step for _, step in changes)
    return max(count for (stamp, _), count in zip(changes, owners, strict=True) if stamp >= since)
