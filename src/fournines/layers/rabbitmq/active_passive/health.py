"""Probes and invariants for the active-passive broker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint import replies
from fournines.blueprint.boot_disabled import BootDisabled, on_one_node
from fournines.blueprint.contribution import Invariant, Members, Singleton
from fournines.blueprint.files import NodeFile
from fournines.blueprint.preconditions import first_entry
from fournines.blueprint.predicate import Fact, FirstKnown
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import NODE_PYTHON, Run, TcpConnect
from fournines.blueprint.resources import Runs
from fournines.blueprint.running_config import RunningConfig
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.volumes import Volume
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq.active_passive.artifacts import CODE_SCRIPT, HERE, patches
from fournines.layers.rabbitmq.active_passive.resources import RABBITMQ
from fournines.layers.rabbitmq.artifacts import BROKER_FILES, BROKER_UNIT, DATADIR, EPMD_PORT
from fournines.layers.rabbitmq.health import BROKER, PORT_MAPPER, asking, parse_broker

BOOT, CODE = "messaging.boot", "messaging.code"
LOCAL_QUEUES = "messaging.local queues"
_QUEUE_DIRECTORY = ("-type", "d", "(", "-path", "*/queues/*", "-o", "-path", "*/quorum/*/*", ")")


@replies.command
def parse_code(done: Completed) -> bool:
    """Parse the exit code of ``rabbitmq_code.py current``."""
    if done.code not in (0, 1):
        raise Unreadable("unexpected result of rabbitmq_code.py")
    return done.code == 0


def left(nodes: tuple[str, ...]) -> BootDisabled:
    """The broker's unit, which only Pacemaker may start."""
    return BootDisabled(BOOT, (BROKER_UNIT,), nodes)


def effective(nodes: tuple[str, ...]) -> RunningConfig:
    """The configuration that the broker started with."""
    return RunningConfig("messaging", "rabbitmq", RABBITMQ, (BROKER_UNIT,), nodes)


def probes(site: Site, files: Mapping[str, Sequence[NodeFile]]) -> tuple[Probe, ...]:
    """The probes of every node, although the broker responds on only one. ``files`` has each node's files."""
    nodes, patched = site.controllers, patches(site)
    current = Run((*NODE_PYTHON, CODE_SCRIPT, "current"), check=False)
    return (
        Probe(BROKER, dict.fromkeys(nodes, asking(HERE)), parse_broker),
        Probe(PORT_MAPPER, dict.fromkeys(nodes, TcpConnect(HERE, EPMD_PORT)), replies.is_open),
        left(nodes).asked(),
        first_entry(LOCAL_QUEUES, nodes, DATADIR, unless_mounted="xfs", matching=_QUEUE_DIRECTORY),
        Probe(CODE, dict.fromkeys(nodes, current), parse_code),
        effective(nodes).asked(files, (*BROKER_FILES, *patched)),
    )


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    nodes = site.controllers

    def where_it_runs(name: str, field: str, desired: object, remedy: str, service: str = "") -> Invariant:
        return Invariant(name, FirstKnown(nodes, Fact(BROKER, field, desired=desired)), remedy,
                         service=service)

    return (
        on_one_node("the broker", RABBITMQ, nodes),
        where_it_runs("the broker is ready", "state", "ready",
                      "see /var/log/rabbitmq and journalctl -u rabbitmq-server there", "messaging"),
        where_it_runs("the broker has no resource alarm", "alarms", (),
                      "free memory or disk there, or raise memory_share in the cluster file", "messaging"),
        where_it_runs("the broker has no guest account", "guest", False,
                      "rabbitmqctl delete_user guest, on the node that runs it"),
        left(nodes).invariant("systemd does not start the broker"),
        effective(nodes).invariant(),
    )


def singletons(nodes: tuple[str, ...]) -> tuple[Singleton, ...]:
    """The node that runs the broker."""
    return (Singleton("broker", Runs(RABBITMQ, nodes), nodes),)


def membership(volume: Volume, nodes: tuple[str, ...]) -> Members:
    """The nodes that have the volume's current data. One is enough."""
    return Members("messaging", volume.has_data, nodes, 1)
