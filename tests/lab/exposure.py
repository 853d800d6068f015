"""A lab's listening ports: which are documented, and which answer a host that is not a node."""

from __future__ import annotations

import errno
import re
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from fournines.cluster.topology import Cluster
from fournines.lab.lab import Lab
from fournines.lab.network.bridges import fabric_socket
from fournines.lab.process import run
from lab.conftest import on

SSH = 22
_SILENCE_S = 5.0
_PORTS_PAGE = Path(__file__).resolve().parents[2] / "docs" / "reference" / "ports.md"
_ROW = re.compile(r"^\| (\d+)(?: to (\d+))?( \(UDP\))? \|[^|]*\| ([^|]*) \| ([^|]*) \|", re.MULTILINE)
_SOCKETS = ("ss", "--no-header", "--listening", "--numeric", "--tcp", "--udp", "--processes")


def listening(lab: Lab, cluster: Cluster) -> set[tuple[str, int]]:
    """Every address and TCP port that a node listens on, according to its kernel. Not loopback."""
    found = set()
    for node in cluster.nodes:
        own = [str(each) for each in (*node.addresses.values(), *(v.address for v in cluster.vips.values()))]
        for line in on(lab, node.name, "ss", "--no-header", "--listening", "--numeric", "--tcp").splitlines():
            address, _, port = line.split()[3].rpartition(":")
            is_wildcard = address in ("0.0.0.0", "*", "[::]")  # noqa: S104
            found |= {(each, int(port)) for each in own if is_wildcard or each == address}
    return found


def not_in_reference(sockets: str, roles: Iterable[str]) -> set[str]:
    """The sockets in the output of ``_SOCKETS`` for which the reference page of ports has no row with one of
    the node's roles. A row with the address loopback covers no other address."""
    rows = [("udp" if udp else "tcp", range(int(first), int(last or first) + 1), address == "loopback")
            for first, last, udp, nodes, address in _ROW.findall(_PORTS_PAGE.read_text())
            if {*roles} & {*nodes.split(", ")}]
    rows.append(("tcp", range(SSH, SSH + 1), False))
    found = set()
    for protocol, _, _, _, local, _, *process in map(str.split, sockets.splitlines()):
        port, is_loopback = int(local.rpartition(":")[2]), local.startswith(("127.", "[::1]"))
        if not any(protocol == kind and port in ports and (is_loopback or not only_loopback)
                   for kind, ports, only_loopback in rows):
            found.add(" ".join((protocol, local, *process)))
    return found


def undocumented(lab: Lab, cluster: Cluster) -> dict[str, set[str]]:
    """By node, the listening TCP and UDP sockets that the reference lacks. For machines of any driver.

    One must be there twice, because a command such as rabbitmqctl listens while it runs."""
    def sample() -> dict[str, set[str]]:
        return {node.name: not_in_reference(on(lab, node.name, *_SOCKETS), node.roles)
                for node in cluster.nodes}

    first = sample()
    if any(first.values()):
        time.sleep(6 * _SILENCE_S)
    return {node: both for node, sockets in sample().items() if (both := sockets & first[node])}


@contextmanager
def stranger(lab: Lab, cluster: Cluster, network: str) -> Iterator[str]:
    """An address in ``network`` that the cluster file does not name, on the lab's bridge."""
    address = str(cluster.networks[network].cidr[-5])
    where = (f"{address}/32", "dev", f"net{list(cluster.networks).index(network)}")
    run([*lab.inside(), "ip", "address", "add", *where])
    try:
        yield address
    finally:
        run([*lab.inside(), "ip", "address", "delete", *where])


def answering(lab: Lab, source: str, targets: Iterable[tuple[str, int]]) -> set[tuple[str, int]]:
    """The targets that accept a connection from ``source``. The kernel accepts, however busy a daemon is."""
    with ExitStack() as stack:
        attempts = {target: stack.enter_context(fabric_socket(lab.fabric.path)) for target in targets}
        for target, attempt in attempts.items():
            attempt.bind((source, 0))
            attempt.setblocking(False)
            attempt.connect_ex(target)
        time.sleep(_SILENCE_S)
        return {target for target, each in attempts.items() if each.connect_ex(target) in (0, errno.EISCONN)}


def without_ssh(targets: set[tuple[str, int]]) -> set[tuple[str, int]]:
    return {(address, port) for address, port in targets if port != SSH}
