"""Return a compute that a drill got fenced to service. The drill holds the cluster's lock and connections."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.api.context import Opened, ignore
from fournines.api.operations import staging
from fournines.api.operations.operation import Context, Steps
from fournines.blueprint.operation import Work, wait_for
from fournines.engine.apply import ActionOutcome
from fournines.engine.apply import apply as run_plan
from fournines.layers.instances import maintenance
from fournines.layers.instances.health import NoRecoveryDue
from fournines.nodes.node import Node

_RECOVERED_S = 600.0


async def return_to_service(opened: Opened, nodes: Mapping[str, Node], node: str) -> bool:
    """Wait for the end of its recovery, then do what ``node resume`` does. Returns whether that succeeded."""
    context = Context(opened, nodes)
    waiting = wait_for("instances: wait for recovery", node, NoRecoveryDue(context.site.controllers, node),
                       _RECOVERED_S, why="the compute must not start its instances before")
    for work in (Work((waiting,)), maintenance.resume(context.site, node)):
        blueprint = staging.blueprint_of(context, Steps(f"resume {node}", work), work)
        plan = await staging.plan_now(context, blueprint, work)
        if plan.blocking or (await run_plan(plan, blueprint, nodes, ignore,
                                            context.mask)).outcome != ActionOutcome.DONE:
            return False
    return True
