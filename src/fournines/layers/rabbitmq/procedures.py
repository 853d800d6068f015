"""How the brokers form a cluster, and how they restart without any queue losing its majority.

The first start needs no order. Peer discovery takes a lock across ``classic_config.nodes``, so one broker
forms the cluster and the others join. Later restarts go one at a time, after every quorum queue has all its
replicas, and only while ``health.others_enough`` holds.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.predicate import All, Answers, Fact, Not, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import account_steps, artifacts, health
from fournines.layers.rabbitmq.health import RETRIED

_STARTED = start_of("messaging", artifacts.BROKER_UNIT)
_COMPLETE = "messaging: complete the quorum queues"
_START_S = artifacts.LOAD_TABLES_ATTEMPTS * artifacts.LOAD_TABLES_S
_TOOL_S = 60.0


def services(site: Site) -> tuple[Service, ...]:
    """epmd, the brokers and their watchdogs. Brokers start together and restart one at a time."""
    return (
        Service(artifacts.EPMD_UNIT, site.controllers, artifacts.EPMD_FILES,
                ready=Gate(Fact(health.PORT_MAPPER), timeout_s=10.0)),
        Service(artifacts.BROKER_UNIT, site.controllers,
                (*artifacts.BROKER_FILES, artifacts.SYNC_QUEUES, *artifacts.patches(site),
                 *artifacts.plugin_files(site)),
                ready=Gate(health.healthy(site), timeout_s=_START_S),
                others_ok=health.others_enough(site),
                needs=(restart_of("messaging", artifacts.EPMD_UNIT),
                       *(step.name for step in _announce(site))),
                before_change=(_COMPLETE,) if len(site.controllers) > 1 else (),
                former_files=(artifacts.DEFINITIONS,),
                refusal=f"if a broker does not respond, stop it (systemctl stop {artifacts.BROKER_UNIT}) and "
                        "apply again, which starts it with the new files"),
        Service(artifacts.WATCHDOG_UNIT, site.controllers, artifacts.WATCHDOG_FILES,
                ready=Gate(Fact(health.WATCHDOG), timeout_s=10.0), needs=(_STARTED,)),
    )


def _growth(site: Site) -> tuple[Run, ...]:
    """With more brokers than replicas, queues are spread. One that lost a replica has an even number."""
    def grow(node: str, strategy: str) -> Run:
        command = ("rabbitmq-queues", "grow", artifacts.member(node), strategy)
        return Run((*RETRIED, *command), timeout_s=_START_S if node in site.joining else _TOOL_S, check=False)

    names, replicas = site.controllers, artifacts.replicas(len(site.controllers))
    if len(names) == replicas or len(site.established) < replicas:
        return tuple(grow(name, "all") for name in (*site.established, *site.joining_controllers)[:replicas])
    return tuple(grow(name, "even") for name in (*site.joining_controllers, *site.established))


def _announce(site: Site) -> tuple[Step, ...]:
    """Erlang reads inetrc only at boot, and the running brokers restart only after the others have joined."""
    hosts = ", ".join(f'{{"{node.name}", {{{str(node.replication).replace(".", ",")}}}}}'
                      for node in map(site.cluster.node, site.joining_controllers))
    update = ("[begin [inet_db:del_host(Old) || {ok, Found} <- [inet:getaddrs(Name, inet)], Old <- Found, "
              f"Old =/= New], inet_db:add_host(New, [Name]) end || {{Name, New}} <- [{hosts}]].\n")
    asked = {name: health.asking(artifacts.query_address(site.cluster, site.cluster.node(name)))
             for name in site.established}
    step = Step("messaging: announce the addresses of joining brokers", On.EACH,
                {name: (replace(request, stdin=update),) for name, request in asked.items()},
                why="the running brokers must be able to connect to them", unless=Not(Answers(health.BROKER)))
    return (step,) if hosts else ()


def steps(site: Site) -> tuple[Step, ...]:
    """The steps that need a running cluster.

    A busy broker can miss a probe, so a step may run with nothing to do and its tool may fail. The gates
    decide the result.
    """
    names = site.controllers
    guest_gone = OnEvery(names, Fact(health.BROKER, "guest", desired=False))
    found = [Step(
        "messaging: remove the account guest", On.FIRST,
        {name: (Run((*RETRIED, "rabbitmqctl", "delete_user", "guest"), timeout_s=_TOOL_S, check=False),)
         for name in names},
        why="a broker that started before its definitions were written creates guest with a known password",
        unless=guest_gone, until=Gate(guest_gone, timeout_s=60.0), needs=(_STARTED,))]
    # Until a joining broker is a member, the queues are complete without it.
    joined = (OnEvery(names, Fact(health.BROKER, "members", desired=health.all_brokers(site))),) \
        if site.joining_controllers else ()
    if len(names) > 1:
        found.append(Step(
            _COMPLETE, On.FIRST, dict.fromkeys(names, _growth(site)),
            why="a broker that joins, or was down when a queue was declared, has no replica of it",
            unless=All((health.complete(site), *joined)), only_if=health.serves_if_any(site),
            until=Gate(health.complete_as_can_be(site), timeout_s=120.0), needs=(_STARTED,)))
    # After the restart, which may be what makes a broker ready.
    return (*found, *_announce(site),
            *account_steps.steps(site, (restart_of("messaging", artifacts.BROKER_UNIT),)))
