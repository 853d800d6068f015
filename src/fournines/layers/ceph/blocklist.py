"""Keep a lost compute from its disks, with Ceph's blocklist.

An entry with port 0 and nonce 0 covers every client at that address, also those that start after a reboot.
A client that starts later has the map with the entry, and an OSD serves it only once it has that map too. So
no write of the compute can follow an access by an evacuated instance.
"""

from __future__ import annotations

from collections.abc import Sequence

from fournines.blueprint import replies
from fournines.blueprint.check import Described
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Either, Fact, FirstKnown, Not, Predicate, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.topology import Cluster
from fournines.layers.ceph import health, topology
from fournines.layers.ceph.procedures import COMMAND_S

PROBE = "ceph.blocklist"
_COMMAND = ("ceph", "--connect-timeout=10", "osd", "blocklist")
_EXPIRY_S = 5 * 365 * 86400   # the default is an hour, and every entry must have one


def probe(cluster: Cluster) -> Probe:
    """Its value has the entries among its words."""
    request = Run((*_COMMAND, "ls"), timeout_s=health.QUERY_TIMEOUT_S)
    return Probe(PROBE, dict.fromkeys(topology.monitors(cluster), request), replies.words)


def _entries(addresses: Sequence[str]) -> tuple[Fact, ...]:
    return tuple(Fact(PROBE, test=Test.HAS, desired=f"{address}:0/0") for address in addresses)


def has(cluster: Cluster, node: str, addresses: Sequence[str]) -> Predicate:
    """All these addresses of the node are in the blocklist."""
    listed = Described(All(_entries(addresses)), f"Ceph blocklists {node}", f"Ceph does not blocklist {node}")
    return FirstKnown(topology.monitors(cluster), listed)


def lacks(cluster: Cluster, node: str, addresses: Sequence[str]) -> Predicate:
    """None of them is."""
    absent = Described(Not(Either(_entries(addresses))), f"Ceph admits {node}", f"Ceph blocklists {node}")
    return FirstKnown(topology.monitors(cluster), absent)


def _change(cluster: Cluster, name: str, why: str, commands: Sequence[tuple[str, ...]], *, done: Predicate,
            only_if: Predicate) -> Work:
    requests = tuple(Run((*_COMMAND, *words), timeout_s=COMMAND_S) for words in commands)
    step = Step(name, On.FIRST, dict.fromkeys(topology.monitors(cluster), requests), why, unless=done,
                only_if=All((health.IN_QUORUM, only_if)), until=Gate(done, COMMAND_S),
                refusal="see fournines status, then run the same command again")
    return Work((step,), (probe(cluster),))


def add(cluster: Cluster, node: str, addresses: Sequence[str], only_if: Predicate) -> Work:
    """A QEMU that still runs there gets I/O errors from now on."""
    return _change(cluster, f"ceph: blocklist {node}", "it can then write to no disk, even if it comes back",
                   [("add", address, str(_EXPIRY_S)) for address in addresses],
                   done=has(cluster, node, addresses), only_if=only_if)


def remove(cluster: Cluster, node: str, addresses: Sequence[str], only_if: Predicate) -> Work:
    """Undo ``add``. Ceph accepts the removal of an entry that does not exist."""
    return _change(cluster, f"ceph: take {node} off the blocklist", "its instances need their disks",
                   [("rm", address) for address in addresses],
                   done=lacks(cluster, node, addresses), only_if=only_if)
