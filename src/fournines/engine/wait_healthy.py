"""Check every invariant, optionally waiting until they hold."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Set
from contextlib import suppress
from functools import partial

from fournines.blueprint import drained
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import Meter
from fournines.engine.compile import Blueprint
from fournines.engine.observe import consulted, observe_twice
from fournines.engine.observe_for import observe_for
from fournines.engine.verify import Checked, first_missing, missing, verify
from fournines.engine.wait import Progress, metering, wait_until
from fournines.errors import GateTimeout
from fournines.transport.node import Node

CHECKING_AGAIN = "the unmet invariants now hold; checking all again"


async def check(blueprint: Blueprint, nodes: Mapping[str, Node], within_s: float,
                progress: Progress | None = None, stop: asyncio.Event | None = None, *,
                without: Set[str] = frozenset(), paced: bool = False,
                metered: bool = False) -> tuple[Checked, ...]:
    """Poll until all required invariants hold or ``within_s`` seconds have passed. Return the last result.

    With ``within_s`` 0, poll once and retry unanswered probes. ``progress`` is called whenever the first
    unmet invariant changes. The nodes in ``without`` are left out, and invariants that cannot do
    without them are left out. Raises ``Interrupted`` once ``stop`` is set. ``paced`` runs few probes at a
    time. With ``metered``, the time counts from the last progress of an invariant that does not hold.

    A full check loads the nodes, and takes minutes while one boots. So after a failed one, only the unmet
    invariants are polled and reported. Success always comes from a full check. If the time runs out during
    one, it is repeated without a limit.
    """
    checked: tuple[Checked, ...] | None = None
    unhealthy: Snapshot | None = None
    probed = {name: node for name, node in nodes.items() if name not in without}
    evaluate = partial(verify, blueprint, without=without)

    async def poll() -> Evaluation:
        nonlocal checked, unhealthy
        if checked is None or unhealthy is None:
            # All probes at once can saturate a small node. Those that time out are then asked by themselves.
            snapshot = await observe_for(evaluate, probed, blueprint.probes, paced=paced)
            checked = evaluate(snapshot)
            if not missing(checked):
                return first_missing(checked)
            unhealthy = snapshot
        unmet = [item.invariant.holds for item in checked if missing([item])]
        # A drained node turns some invariants into warnings.
        needed = {*consulted(unmet, "", nodes), *((node, drained.PROBE) for node in probed)}
        unhealthy = unhealthy.merged(await observe_twice(probed, blueprint.probes, needed, paced=paced))
        rechecked = evaluate(unhealthy)
        if not missing(rechecked):
            unhealthy = None
            return Evaluation(False, overall(CHECKING_AGAIN))
        checked = rechecked
        return first_missing(checked)

    def meters() -> list[Meter]:
        return [item.invariant.meter for item in checked or ()
                if metered and item.invariant.meter and not item.evaluation.truth]

    if within_s:
        with suppress(GateTimeout):
            async with metering(meters, probed, "", within_s) as movement:
                await wait_until(poll, "every invariant holds", within_s, progress=progress, stop=stop,
                                 movement=movement)
    # If the time ran out before or during a full check, there is no result, or only an outdated one.
    if checked is None or (unhealthy is None and missing(checked)):
        return evaluate(await observe_for(evaluate, probed, blueprint.probes, paced=paced))
    return checked
