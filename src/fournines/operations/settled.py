"""The precondition of operations that apply the cluster file, and must not bring other changes with it."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence

from fournines.engine.plan import Plan
from fournines.engine.planner import make_plan
from fournines.errors import Refused
from fournines.operations.operation import Context
from fournines.operations.planning import snapshot_for_plan


async def pending_changes(context: Context) -> Plan:
    """What an apply would do now."""
    blueprint = context.blueprint
    snapshot = await snapshot_for_plan(blueprint, context.nodes, paced=context.paced)
    return make_plan(blueprint, snapshot, context.store.mask)


def first_difference(pending: Plan) -> str | None:
    """The first step that is known to be needed. A plan also has those whose probe did not answer."""
    known = (action.step for action in pending.actions if not action.is_tentative)
    return next(known, None)


async def require_settled(context: Context, pending: Plan) -> None:
    """Raise ``Refused`` unless every node that takes part is reachable, matches the file and is healthy."""
    if pending.blocking:
        raise Refused(pending.blocking[0].summary, hint=pending.blocking[0].remedy)
    if missing := [(node, reason) for node, reason in pending.skipped if node not in context.skipped]:
        node, reason = missing[0]
        raise Refused(f"{node} is {reason}",
                      hint="every node must take part: bring it back, or remove it from the cluster")
    if step := first_difference(pending):
        raise Refused(f"the nodes differ from the cluster file, beginning with {step}",
                      hint=f"nothing was changed. Run fournines apply {context.opened.file} first")
    if pending.actions:
        first = pending.actions[0]
        raise Refused(f"it is unknown whether the nodes match the cluster file: {first.node}: {first.reason}",
                      hint="nothing was changed. If the nodes are busy, try again later. Otherwise, see "
                           "fournines verify")
    await context.require_healthy()


async def is_generated(context: Context, names: Sequence[str]) -> bool:
    """Whether an unfinished run has replaced these secrets, and they have yet to be installed. Otherwise
    raises ``Refused`` unless the cluster is healthy and matches its file."""
    digest = hashlib.sha256("".join(map(context.site.secret, names)).encode()).hexdigest()
    pending = await pending_changes(context)
    if context.remember("old key", digest) != digest and pending.exit_code:
        return True
    await require_settled(context, pending)
    context.remembered["old key"] = digest
    return False
