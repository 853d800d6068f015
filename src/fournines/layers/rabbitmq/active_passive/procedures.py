"""Steps that hand the broker over to Pacemaker and link its modules for a fast start."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.preconditions import no_entry, precondition
from fournines.blueprint.predicate import Either, Fact, OnAny, Surely
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.resources import LOAD_RESOURCES, Runs
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.layers.rabbitmq.active_passive import health
from fournines.layers.rabbitmq.active_passive.artifacts import CODE_SCRIPT
from fournines.layers.rabbitmq.active_passive.resources import RABBITMQ
from fournines.layers.rabbitmq.artifacts import DATADIR, EPMD_FILES, EPMD_UNIT
from fournines.layers.rabbitmq.health import PORT_MAPPER

STOP = "messaging: stop the broker that systemd started"
LEAVE = "messaging: leave the broker to Pacemaker"
COLLECT = "messaging: put the broker's code where it is found at once"
CHECK = "messaging: check for queues of an earlier broker"
BEFORE_RESOURCES = (LEAVE, COLLECT, start_of("messaging", EPMD_UNIT))
RESTART = restart_of("messaging", RABBITMQ)
MADE_S, SEEN_S = 60.0, 30.0


def services(nodes: tuple[str, ...]) -> tuple[Service, ...]:
    """Only epmd, which the tools on each node need. Pacemaker starts the broker."""
    return (Service(EPMD_UNIT, nodes, EPMD_FILES, ready=Gate(Fact(PORT_MAPPER), timeout_s=10.0)),)


def steps(nodes: tuple[str, ...]) -> tuple[Step, ...]:
    """The steps before the handover to Pacemaker, and the restart after a configuration change."""
    return (
        precondition(CHECK, nodes,
                     Either((no_entry(health.LOCAL_QUEUES), Surely(OnAny(nodes, Runs(RABBITMQ, nodes))))),
                     why=f"the volume is mounted over {DATADIR}, and would hide the messages there",
                     refusal="drain and delete the queues of the broker on this node, or stop it and move "
                             f"the contents of {DATADIR} away; then apply again"),
        replace(health.left(nodes).stop(STOP, RABBITMQ), needs=(CHECK,)),
        health.left(nodes).let_go(LEAVE, why="systemd would start it at boot, on every node", needs=(STOP,)),
        Step(COLLECT, On.EACH,
             {node: (Run((*NODE_PYTHON, CODE_SCRIPT, "make"), timeout_s=MADE_S),) for node in nodes},
             why="searching ninety directories for each of a thousand modules takes most of the broker's "
                 "start time",
             unless=Fact(health.CODE), until=Gate(Fact(health.CODE), SEEN_S)),
        health.effective(nodes).restart("clients wait until the broker has restarted",
                                        (LOAD_RESOURCES,)),
    )
