"""The steps and checks that TLS adds to the brokers.

AMQP gets a second listener, so clients move at their own pace. Erlang distribution has no mixed mode: a
broker with TLS cannot talk to one without. A running cluster therefore restarts all its brokers at once.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Either, Fact, OnAny, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, JointRestart, Service, restart_of
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Stage
from fournines.layers.common import tls
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import artifacts, health

_RELAY, _CONFIGURED, _PLAIN_BROKER = "messaging.relay", "messaging.inter_node_tls", "messaging.plain_broker"
_CHECK = "messaging: check that every broker is ready before all restart"
# Erlang would notice the new file by itself within two minutes. Distribution has a cache of its own.
_CLEAR_CACHES = ("ssl:clear_pem_cache(), "
                 "gen_server:call(ssl_pem_cache_dist, {unconditionally_clear_pem_cache, self()}).\n")


def added_to(plain: Contribution, site: Site) -> Contribution:
    """The layer's contribution with the relay, certificate reloads and, at first, the joint restart."""
    nodes = site.cluster.controllers
    reload = tls.Reload(
        "messaging", "rabbitmq", artifacts.IDENTITY, site.controllers,
        {node.name: (replace(health.asking(artifacts.query_address(site.cluster, node)),
                             stdin=_CLEAR_CACHES),) for node in nodes},
        needs=(restart_of("messaging", artifacts.BROKER_UNIT),))
    relay = Service(artifacts.RELAY_UNIT, site.controllers, artifacts.RELAY_FILES, Gate(Fact(_RELAY), 10.0))
    switching = site.cluster.tls.backends is Stage.ACCEPT
    encrypted = replace(
        plain,
        services=(relay, *(_adapted(each, switching=switching) for each in plain.services)),
        steps=(*plain.steps, reload.step(site)),
        probes=(*plain.probes, reload.probe(), active(_RELAY, artifacts.RELAY_UNIT, site.controllers)),
        invariants=(*plain.invariants, Invariant(
            "the TLS relay runs beside every broker", OnEvery(site.controllers, Fact(_RELAY)),
            f"see journalctl -u {artifacts.RELAY_UNIT} on that node; then: fournines apply")))
    return _with_check(encrypted, site) if switching else encrypted


def _adapted(service: Service, *, switching: bool) -> Service:
    """The watchdog moves to the relay before the brokers switch, so that it watches their start."""
    relay_runs = restart_of("messaging", artifacts.RELAY_UNIT)
    if service.unit == artifacts.WATCHDOG_UNIT and switching:
        return replace(service, needs=(relay_runs,))
    if service.unit != artifacts.BROKER_UNIT:
        return service
    joint = JointRestart(
        Fact(_CONFIGURED), needs=(_CHECK, restart_of("messaging", artifacts.WATCHDOG_UNIT)),
        why="Erlang distribution cannot mix TLS and plain text. AMQP is down until the brokers are back; "
            "queues and their messages are kept")
    return replace(service, files=(*service.files, artifacts.DISTRIBUTION_TLS),
                   needs=(*service.needs, relay_runs),
                   joint_restart=joint if switching else None)


def _with_check(part: Contribution, site: Site) -> Contribution:
    """Once one broker has switched, the others must follow whatever their state."""
    names = site.controllers
    configured = Run(("grep", "--quiet", "inet_tls", artifacts.ENVIRONMENT), check=False)
    check = precondition(
        _CHECK, names,
        Either((OnAny(names, Fact(_CONFIGURED)),
                OnEvery(names, Fact(_PLAIN_BROKER, "state", desired="ready")))),
        why="a broker that does not come back would prolong the outage",
        refusal="bring every broker back first (rabbitmqctl cluster_status), then apply again")
    return replace(part, steps=(*part.steps, check), probes=(
        *part.probes, Probe(_CONFIGURED, dict.fromkeys(names, configured), replies.succeeded),
        Probe(_PLAIN_BROKER, {node.name: health.asking(str(node.replication))
                              for node in site.cluster.controllers}, health.parse_broker)))
