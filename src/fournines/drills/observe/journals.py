"""The journals of the nodes after a drill, for what Pacemaker did."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Mapping
from dataclasses import dataclass, field

from fournines.drills.checkers.actions import Actions
from fournines.drills.model.schedule import Timeline
from fournines.drills.observe.leftovers import lines_of
from fournines.drills.observe.pacemaker_log import (
    ACTIONS,
    STEPS,
    TakeoverStep,
    actions,
    breakdown,
    entries,
    question,
)
from fournines.drills.observe.sampling import Sampling
from fournines.errors import Unreachable
from fournines.nodes.node import Node


@dataclass(frozen=True, slots=True)
class Told:
    """``steps`` are those of the takeover, for people; ``actions`` all that was done, for the checkers."""

    steps: tuple[TakeoverStep, ...] = ()
    actions: Actions = field(default_factory=dict)


async def told_by_pacemaker(nodes: Mapping[str, Node], samples: Sampling, timeline: Timeline) -> Told:
    """From the nodes that were there all the time; the others' journals are of another boot."""
    journals, done = {}, {}
    for name, sessions in samples.sessions.items():
        if len(sessions) == 1 and not math.isinf(sessions[0].offset.lo_s):
            asked = [question(time.monotonic() - timeline.began_s, about) for about in (STEPS, ACTIONS)]
            with contextlib.suppress(Unreachable):
                of_steps, of_actions = await nodes[name].ask(asked)
                journals[name] = entries(of_steps, sessions[0].offset)
                if lines_of(of_actions) is not None:
                    done[name] = actions(entries(of_actions, sessions[0].offset))
    return Told(breakdown(journals, timeline.injected_s, timeline.ended_s), done)
