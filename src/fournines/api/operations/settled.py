"""The precondition of operations that apply the cluster file, and must not bring other changes with it."""

from __future__ import annotations

from fournines.api.operations.operation import Context
from fournines.api.planning import snapshot_for_plan
from fournines.engine.plan import Plan
from fournines.engine.planner import make_plan
from fournines.errors import Refused


async def pending_changes(context: Context) -> Plan:
    """What an apply would do now."""
    blueprint = context.blueprint
    return make_plan(blueprint, await snapshot_for_plan(blueprint, context.nodes), context.store.mask)


async def require_settled(context: Context, pending: Plan) -> None:
    """Raise ``Refused`` unless every node that takes part is reachable, matches the file and is healthy."""
    if pending.blocking:
        raise Refused(pending.blocking[0].summary, hint=pending.blocking[0].remedy)
    if missing := [(node, reason) for node, reason in pending.skipped if node not in context.skipped]:
        node, reason = missing[0]
        raise Refused(f"{node} is {reason}",
                      hint="every node must take part: bring it back, or remove it from the cluster")
    if pending.actions:
        raise Refused(f"the nodes differ from the cluster file, beginning with {pending.steps[0].name}",
                      hint=f"nothing was changed. Run fournines apply {context.opened.file} first")
    await context.require_healthy()
