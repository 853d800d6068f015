"""The fabric: the lab's own network namespace, with a bridge for each cluster network and a veth from each
node.

The host's network is never touched. Host processes connect through ``fabric_socket``. Each bridge has the
highest free address of its network, for clients, and the network's gateway address.
"""

from __future__ import annotations

import ctypes
import os
import socket
import threading
import time
from collections.abc import Iterable, Sequence
from ipaddress import IPv4Address
from itertools import chain, product
from pathlib import Path

from fournines.cluster.topology import Cluster, Network
from fournines.errors import LabError
from fournines.lab.process import run

NETNS = Path("/run/netns")
CLONE_NEWNET = 0x40000000
APPEAR_TIMEOUT_S = 60.0
TABLE = "fournines"


def client_address(cluster: Cluster, network: Network) -> IPv4Address:
    """The fabric's own address in a network."""
    address = cluster.client_address(network)
    if address is not None:
        return address
    raise LabError(f"network {network.name} has no address left for the lab's clients",
                   hint=f"give {network.name} a larger cidr")


def segments(cluster: Cluster) -> tuple[str, ...]:
    """The networks and provider networks. Each is one bridge, which passes VLAN tags through."""
    return (*cluster.networks, *cluster.specs.ovn.provider_networks)


class LabLinks:
    """The links of one lab, which is all that a machine needs of the fabric.

    Interface ``node1net0`` is the second node's link to the first network. ``ip link`` shows the node and
    network names as its alias.
    """

    def __init__(self, lab: str, nodes: Sequence[str], networks: Sequence[str]) -> None:
        self.namespace = f"fournines-{lab}"
        self._nodes = list(nodes)
        self._networks = list(networks)

    @property
    def path(self) -> Path:
        """For ``nsenter --net=``."""
        return NETNS / self.namespace

    @property
    def exists(self) -> bool:
        return self.path.exists()

    def inside(self, argv: Sequence[str] = ()) -> tuple[str, ...]:
        """The command that runs ``argv`` as a client inside the fabric."""
        return ("nsenter", f"--net={self.path}", *argv)

    def remove(self) -> None:
        """Delete the namespace, with all links and bridges."""
        if self.exists:
            run(["ip", "netns", "delete", self.namespace])

    def number(self, node: str) -> int:
        """The node's index in the lab, from 0."""
        return self._nodes.index(node)

    def link_name(self, node: str, network: str) -> str:
        """The interface name of the fabric's end of a link."""
        return f"node{self.number(node)}net{self._networks.index(network)}"

    def plug(self, node: str, networks: Iterable[str], *, cut: Iterable[str] = ()) -> None:
        """Attach a node's links to the bridges once they exist. Those in ``cut`` stay down."""
        end = time.monotonic() + APPEAR_TIMEOUT_S
        for network in networks:
            link_name = self.link_name(node, network)
            while not self._has(link_name):
                if time.monotonic() > end:
                    raise LabError(f"{node}: its link to {network} did not appear", hint="see its console")
                time.sleep(0.02)
            bridge = f"net{self._networks.index(network)}"
            self._ip("link", "set", link_name, "alias", f"{node} {network}", "master", bridge,
                     "down" if network in set(cut) else "up")

    def unplug(self, node: str, networks: Iterable[str]) -> None:
        """Delete a dead machine's links now. The kernel would do so only later."""
        for network in networks:
            run(self._ip_words("link", "delete", self.link_name(node, network)), accept=None)

    def has_link(self, node: str, network: str) -> bool:
        """Whether the link exists and is not cut."""
        shown = run(self._ip_words("-oneline", "link", "show", self.link_name(node, network)), accept=None)
        flags = shown.output.partition("<")[2].partition(">")[0].split(",")
        return shown.returncode == 0 and "UP" in flags

    def set_link(self, node: str, network: str, *, up: bool) -> None:
        """Restore or cut a running node's link. While it is cut, both ends lose carrier."""
        self._ip("link", "set", self.link_name(node, network), "up" if up else "down")

    def set_silent(self, node: str, network: str, *, silent: bool) -> None:
        """Drop all traffic while both ends keep carrier, by disabling the bridge port."""
        run(["bridge", "-netns", self.namespace, "link", "set", "dev", self.link_name(node, network),
             "state", "disabled" if silent else "forwarding"])

    def _has(self, link: str) -> bool:
        return run(self._ip_words("link", "show", link), accept=None).returncode == 0

    def _ip(self, *words: str) -> None:
        run(self._ip_words(*words))

    def _ip_words(self, *words: str) -> list[str]:
        return ["ip", "-netns", self.namespace, *words]


class Fabric(LabLinks):
    """The links and bridges of one lab. Interface ``net0`` is the first network's bridge."""

    def __init__(self, cluster: Cluster, nodes: Sequence[str] = ()) -> None:
        """``nodes`` replaces the order of the cluster file, for a lab whose nodes have changed."""
        super().__init__(cluster.site_name, nodes or [node.name for node in cluster.nodes],
                         segments(cluster))
        self._cluster = cluster

    def changed_networks(self) -> list[str]:
        """The networks whose bridge lacks the clients' address, because the cluster file has changed."""
        shown = {network: run(self._ip_words("-brief", "address", "show", f"net{number}"), accept=None)
                 for number, network in enumerate(self._cluster.networks)}
        return [name for name, network in self._cluster.networks.items() if shown[name].returncode == 0
                and f"{client_address(self._cluster, network)}/{network.cidr.prefixlen}"
                not in shown[name].output.split()]

    def create(self) -> None:
        """Create the namespace and any missing bridge."""
        if not self.exists:
            run(["ip", "netns", "add", self.namespace])
        self._ip("link", "set", "lo", "up")
        for number, name in enumerate(self._networks):
            bridge = f"net{number}"
            if self._has(bridge):
                continue
            # Without a fixed MAC, the bridge takes its lowest port's, and ARP caches go stale.
            self._ip("link", "add", "name", bridge, "address", f"02:f9:00:00:{number:02x}:fe",
                     "type", "bridge", "forward_delay", "0", "mcast_snooping", "0")
            if network := self._cluster.networks.get(name):
                gateway = (network.gateway,) if network.gateway is not None else ()
                for address in (client_address(self._cluster, network), *gateway):
                    self._ip("address", "add", f"{address}/{network.cidr.prefixlen}", "dev", bridge)
            self._ip("link", "set", bridge, "alias", name, "up")

    def part(self, sides: Sequence[Iterable[str]]) -> None:
        """Partition the network: drop packets between nodes of different ``sides``.

        Every link stays up, and clients reach all nodes. Replaces an earlier partition; no sides removes it.
        """
        pairs = []
        for number, side in enumerate(sides):
            far_nodes = chain(*sides[:number], *sides[number + 1:])
            for one, other, network in product(side, far_nodes, self._networks):
                pairs.append(f"{self.link_name(one, network)} . {self.link_name(other, network)}")
        rules = f"table bridge {TABLE}\ndelete table bridge {TABLE}\n"
        if pairs:
            rules += (f"table bridge {TABLE} {{\n set parted {{\n  type ifname . ifname\n"
                      f"  elements = {{ {', '.join(pairs)} }}\n }}\n"
                      " chain forward {\n  type filter hook forward priority 0\n"
                      "  iifname . oifname @parted drop\n }\n}\n")
        run(self.inside(["nft", "-f", "-"]), stdin=rules)


def enter_network(path: Path) -> None:
    """Move the calling thread permanently into the network namespace at ``path``. See setns(2)."""
    namespace = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.setns(namespace, CLONE_NEWNET) != 0:
            number = ctypes.get_errno()
            raise OSError(number, os.strerror(number))
    finally:
        os.close(namespace)


def fabric_socket(path: Path) -> socket.socket:
    """An unconnected IPv4 TCP socket in the namespace at ``path``, for use by this process.

    A socket stays in the namespace of the thread that created it. That thread does not return from the
    namespace, so it is a new one and not one of a pool.
    """
    made: list[socket.socket] = []
    failed: list[OSError] = []

    def make() -> None:
        try:
            enter_network(path)
            made.append(socket.socket(socket.AF_INET, socket.SOCK_STREAM))
        except OSError as problem:
            failed.append(problem)

    thread = threading.Thread(target=make, name="fabric-socket")
    thread.start()
    thread.join()
    if failed:
        raise LabError(f"{path}: cannot be entered: {failed[0].strerror}",
                       hint="is the lab up?") from failed[0]
    return made[0]
