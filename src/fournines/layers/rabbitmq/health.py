"""Probes and invariants for the RabbitMQ cluster.

The query (``node/status.erl``) takes milliseconds, or one second if a replica is not serving, so every plan
and status can run it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import (
    All,
    Either,
    Fact,
    Not,
    OnAny,
    OnEvery,
    OnOthers,
    Predicate,
    Surely,
    Test,
    unless_false,
)
from fournines.blueprint.requests import Run, TcpConnect
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.unit_active import active
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq.artifacts import (
    DISTRIBUTION_PORT,
    EPMD_PORT,
    WATCHDOG_UNIT,
    member,
    query_address,
)

BROKER, PORT_MAPPER, WATCHDOG = "messaging.broker", "messaging.port_mapper", "messaging.watchdog"
_QUESTION = source("rabbitmq", "status.erl")

_ASK_S, _ONE_AT_A_TIME = 5.0, "/run/lock/fournines-broker-questions"


@dataclass(frozen=True, slots=True)
class Broker:
    """One broker's status. Unless it is ready, only ``state`` is set. Nodes have their cluster file names."""

    state: str
    """RabbitMQ's boot state."""
    cluster: str = ""
    """The cluster's name."""
    members: tuple[str, ...] = ()
    """All cluster members."""
    running: tuple[str, ...] = ()
    """The members that it sees running."""
    partitions: tuple[str, ...] = ()
    """The members from which it has recorded a partition."""
    alarms: tuple[str, ...] = ()
    """Active resource alarms."""
    quorum_queues: int = 0
    """The number of quorum queues."""
    leads: int = 0
    """How many of them have their leader here."""
    incomplete: tuple[str, ...] = ()
    """The first 20 quorum queues with too few replicas, as virtual host and name."""
    silent: tuple[str, ...] = ()
    """The first 20 quorum queues whose local replica is not serving."""
    guest: bool = False
    """Whether the guest account exists."""
    accounts: Mapping[str, str] = field(default_factory=dict)
    """A digest of the password hash of each user that has permissions."""


@replies.json_text("not the status of a broker")
def parse_broker(said: Any) -> Broker:
    """Parse the output of ``status.erl``."""
    if said["state"] != "ready":
        return Broker(str(said["state"]))
    return Broker(
        "ready", str(said["cluster"]), members=_nodes(said["members"]), running=_nodes(said["running"]),
        partitions=_nodes(said["partitions"]), alarms=_texts(said["alarms"]),
        quorum_queues=int(said["quorum_queues"]), leads=int(said["leads"]),
        incomplete=_texts(said["incomplete"]), silent=_texts(said["silent"]), guest=bool(said["guest"]),
        accounts=dict(said.get("accounts", {})))


def _nodes(names: list[str]) -> tuple[str, ...]:
    return tuple(sorted(name.removeprefix("rabbit@") for name in names))


def _texts(items: list[str]) -> tuple[str, ...]:
    return tuple(sorted(str(item) for item in items))


RETRIED = ("sh", "-c", 'for _ in 1 2; do "$@"; status=$?; [ $status -eq 69 ] || [ $status -eq 75 ] || '
                       'exit $status; done; exec "$@"', "sh")
"""Precedes a tool that may be repeated. On a busy host it can fail to connect (69), or time out (75)."""


def asking(address: str) -> Run:
    """The request that queries a broker over its distribution port, as the user that owns the cookie.
    ``address`` may name another port, as ``ADDRESS:PORT``.

    A lock serializes queries. The broker refuses a second connection with erl_call's node name, and unique
    names would fill its atom table.
    """
    endpoint = address if ":" in address else f"{address}:{DISTRIBUTION_PORT}"
    return Run(("flock", "--timeout", f"{_ASK_S:g}", _ONE_AT_A_TIME,
                "erl_call", "-address", endpoint, "-timeout", f"{_ASK_S:g}",
                "-fetch_stdout", "-no_result_term", "-e"),
               stdin=_QUESTION, user="rabbitmq", timeout_s=2 * _ASK_S + 1)


def probes(site: Site) -> tuple[Probe, ...]:
    """The probes of every controller."""
    addresses = {node.name: str(node.replication) for node in site.cluster.controllers}
    return (
        Probe(BROKER, {node.name: asking(query_address(site.cluster, node))
                       for node in site.cluster.controllers}, parse_broker),
        Probe(PORT_MAPPER, {name: TcpConnect(address, EPMD_PORT) for name, address in addresses.items()},
              replies.is_open),
        active(WATCHDOG, WATCHDOG_UNIT, addresses),
    )


def healthy(site: Site) -> Predicate:
    """This broker is ready, has all members and no partition, and all its replicas are serving."""
    return All((Fact(BROKER, "state", desired="ready"), Fact(BROKER, "members", desired=all_brokers(site)),
                Fact(BROKER, "partitions", desired=()), Fact(BROKER, "silent", desired=())))


def all_brokers(site: Site) -> tuple[str, ...]:
    """All members, in the order of ``Broker.members``."""
    return tuple(sorted(site.controllers))


SERVES = Fact(BROKER, "state", desired="ready")
_GROW = ("fournines apply adds them; if it cannot, rabbitmq-queues grow shows why, and an unused queue can "
         "be deleted")
# Never automatic: only the operator can tell that the missing broker is lost and its newer data with it.
_FORCE_BOOT = ("If all remaining brokers wait for Mnesia tables because one is permanently lost, run on the "
               "one that stopped last, and only there: systemctl stop rabbitmq-server, rabbitmqctl "
               "force_boot, systemctl start rabbitmq-server")


def _is_complete(broker: Broker, _node: str) -> Judgement:
    seen = str(broker.incomplete)
    if broker.incomplete:
        named = ", ".join(broker.incomplete)
        return Judgement(False, f"quorum queues with too few replicas: {named} ({_GROW})", seen)
    return Judgement(True, str(COMPLETE), seen)


COMPLETE = Check(BROKER, Broker, "every quorum queue has all its replicas", _is_complete, fact="incomplete")
"""Each broker knows all queues."""


def complete(site: Site) -> Predicate:
    """Every broker reports ``Complete``."""
    return OnEvery(site.controllers, COMPLETE)


def complete_as_can_be(site: Site) -> Predicate:
    """No broker reports a missing replica, or a broker is not ready and so cannot take a replica."""
    return Either((OnEvery(site.controllers, unless_false(COMPLETE)),
                   OnAny(site.controllers, Not(Surely(SERVES)))))


def serves_if_any(site: Site) -> Predicate:
    """This broker is ready, or none is known to be and the choice does not matter."""
    return Either((SERVES, Not(OnAny(site.controllers, Surely(SERVES)))))


def others_enough(site: Site) -> Predicate:
    """The other brokers are healthy, and stopping this one costs no queue its majority: all replicas exist,
    or this broker is known not to be ready."""
    return All((OnOthers(site.controllers, healthy(site)),
                Either((OnOthers(site.controllers, COMPLETE),
                        Surely(Fact(BROKER, "state", Test.NE, "ready"))))))


def members(site: Site) -> Members:
    """A majority must stay up. A minority pauses, and quorum queues need a majority to confirm messages.
    A broker with a resource alarm is ready, but blocks its publishers."""
    return Members("messaging", healthy(site), site.controllers, needs=len(site.controllers) // 2 + 1,
                   works=Fact(BROKER, "alarms", desired=()))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    def on_every(name: str, field: str, desired: object, remedy: str) -> Invariant:
        return Invariant(name, OnEvery(site.controllers, Fact(BROKER, field, desired=desired)), remedy)

    return (
        on_every("every broker is ready", "state", "ready",
                 "see /var/log/rabbitmq and journalctl -u rabbitmq-server there; then: fournines apply. "
                 f"{_FORCE_BOOT}"),
        on_every("every broker sees all others running", "running", all_brokers(site),
                 "restore the missing broker or the replication network"),
        on_every("the brokers are one cluster", "members", all_brokers(site),
                 "on the separate broker, once its messages are no longer needed: rabbitmqctl stop_app, "
                 f"reset, join_cluster {member(site.controllers[0])}, start_app"),
        on_every("the broker cluster has this cluster's name", "cluster", site.cluster.name,
                 f"rabbitmqctl set_cluster_name {site.cluster.name}"),
        on_every("no broker has seen a partition", "partitions", (),
                 "the watchdog restarts the partitioned broker; see journalctl -u fournines-broker-guard"),
        Invariant("the watchdog runs beside every broker", OnEvery(site.controllers, Fact(WATCHDOG)),
                  "see journalctl -u fournines-broker-guard on that node; then: fournines apply"),
        Invariant("every quorum queue has all its replicas", complete(site), "fournines apply adds them"),
        on_every("every quorum queue replica is serving", "silent", (),
                 "it may still be catching up. If it persists, restart that node's broker. If a broker "
                 "failed while the queue was being deleted, delete the queue again"),
        on_every("no broker has a resource alarm", "alarms", (),
                 "free memory or disk on that node, or raise memory_share in the cluster file"),
        on_every("no broker has the guest account", "guest", False, "fournines apply removes it"),
    )
