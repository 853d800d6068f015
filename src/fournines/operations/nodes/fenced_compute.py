"""Return a compute that a drill got fenced to service. The drill holds the cluster's lock and connections."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.blueprint.operation import Work, wait_for
from fournines.engine.apply import ActionOutcome
from fournines.errors import Refused
from fournines.layers.pacemaker_remote import maintenance
from fournines.layers.pacemaker_remote.health import NoRecoveryDue
from fournines.operations import staging
from fournines.operations.context import Opened, ignore
from fournines.operations.operation import Context, Steps
from fournines.transport.node import Node

_RECOVERED_S = 600.0


async def return_to_service(opened: Opened, nodes: Mapping[str, Node], node: str) -> bool:
    """Wait for the end of its recovery, then do what ``node resume`` does. Returns whether that succeeded."""
    context = Context(opened, nodes)
    waiting = wait_for("instances: wait for recovery", node, NoRecoveryDue(context.site.controllers, node),
                       _RECOVERED_S, why="the compute must not start its instances before")
    try:
        for work in (Work((waiting,)), maintenance.resume(context.site, node)):
            stage = Steps(f"resume {node}", work)
            if await staging.run_steps(context, stage, ignore, ignore) is not ActionOutcome.DONE:
                return False
    except Refused:
        return False
    return True
