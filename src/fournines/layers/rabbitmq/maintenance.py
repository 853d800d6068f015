"""Move clients and queue leaders off a clustered broker, and let them return."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Either, Fact, Not, OnAny, Surely
from fournines.blueprint.requests import FileFacts, JsonValue, RemoveFile, Run, Unit, WriteFile
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.blueprint.unit_active import active
from fournines.formats import systemd
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import artifacts, health
from fournines.layers.rabbitmq.health import RETRIED
from fournines.layers.rabbitmq.spec import MessagingSpec

DROP_IN = f"/etc/systemd/system/{artifacts.BROKER_UNIT}.d/fournines-drained.conf"
DRAINS_AT_START, IN_MAINTENANCE = "messaging.drains_at_start", "messaging.in_maintenance"
STARTED = "messaging.started"
_DRAIN = ("/usr/sbin/rabbitmqctl", "eval_file", artifacts.DRAIN)
_QUESTION = ('io:format("~p", [rabbit_boot_state:get() =:= ready '
             "andalso rabbit_maintenance:is_being_drained_local_read(node())]).\n")
_STOPPED = Not(Surely(health.SERVES))
_TOOL_S, _MOVED_S = 600.0, 60.0


def _is_clustered(site: Site, node: str) -> bool:
    pattern = (site.cluster.spec(MessagingSpec) or MessagingSpec()).pattern
    return node in site.controllers and pattern != "active-passive"


def _probes(site: Site, node: str) -> tuple[Probe, ...]:
    def says_true(reply: JsonValue) -> bool:
        return replies.stripped(reply) == "true"

    asking = health.asking(artifacts.query_address(site.cluster, site.cluster.node(node)))
    return (Probe(DRAINS_AT_START, {node: FileFacts((DROP_IN,))}, replies.any_exists),
            Probe(IN_MAINTENANCE, {node: replace(asking, stdin=_QUESTION)}, says_true),
            active(STARTED, artifacts.BROKER_UNIT, (node,)))


def drain(site: Site, node: str) -> Work:
    """A broker that does not run is drained when it starts."""
    if not _is_clustered(site, node):
        return Work()
    drop_in = systemd.emit(systemd.document({"Service": {"ExecStartPost": "-" + systemd.command(_DRAIN)}}))
    done = Either((All((Fact(IN_MAINTENANCE), Fact(health.BROKER, "leads", desired=0))), _STOPPED))
    at_start = Step("messaging: drain the broker at every start", On.EACH,
                    {node: (WriteFile.of(script("rabbitmq", artifacts.DRAIN, 0o644)),
                            WriteFile(DROP_IN, drop_in.encode()), Unit("daemon-reload"))},
                    why="RabbitMQ leaves maintenance mode when it starts", unless=Fact(DRAINS_AT_START))
    now = Step("messaging: move queue leaders and clients", On.EACH,
               {node: (Run((*RETRIED, *_DRAIN), user="rabbitmq", timeout_s=_TOOL_S),)},
               why="clients reconnect to the other brokers; the replicas here keep running", unless=done,
               until=Gate(done, _MOVED_S), needs=(at_start.name,))
    replicated = Invariant(
        f"every quorum queue keeps its majority without {node}",
        Either((OnAny(site.controllers, health.COMPLETE), OnAny((node,), _STOPPED))),
        "fournines apply adds the missing replicas")
    return Work((at_start, now), _probes(site, node), (replicated,))


def resume(site: Site, node: str) -> Work:
    """Leaders and clients do not move back by themselves, but new ones come."""
    if not _is_clustered(site, node):
        return Work()
    # A broker that is ready may not have run its ExecStartPost yet, so the second step waits for the unit.
    done = All((Not(Fact(DRAINS_AT_START)), Either((Not(Fact(IN_MAINTENANCE)), _STOPPED))))
    at_start = Step("messaging: stop draining the broker at its start", On.EACH,
                    {node: (RemoveFile(DROP_IN), Unit("daemon-reload"))},
                    why="it is to serve after a restart", unless=Not(Fact(DRAINS_AT_START)),
                    until=Gate(Either((Fact(STARTED), _STOPPED)), _TOOL_S))
    now = Step("messaging: accept clients again", On.EACH,
               {node: (Run((*RETRIED, "rabbitmq-upgrade", "revive"), timeout_s=_TOOL_S),)},
               why="it ends maintenance mode", unless=done, until=Gate(done, _MOVED_S),
               needs=(at_start.name,))
    return Work((at_start, now), _probes(site, node))
