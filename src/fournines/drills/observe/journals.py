"""Reads Pacemaker's actions from the nodes' journals after a drill."""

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
from fournines.transport.node import Node


@dataclass(frozen=True, slots=True)
class Told:
    """What the journals contain."""

    steps: tuple[TakeoverStep, ...] = ()
    """The steps of the takeover, for the report."""
    actions: Actions = field(default_factory=dict)
    """All resource actions, for the checkers."""


async def told_by_pacemaker(nodes: Mapping[str, Node], samples: Sampling, timeline: Timeline) -> Told:
    """Only from nodes that stayed up. The others' journals are of another boot."""
    journals, done = {}, {}
    for name, sessions in samples.sessions.items():
        if len(sessions) == 1 and not math.isinf(sessions[0].offset.lo_s):
            asked = [question(time.monotonic() - timeline.began_s, about) for about in (STEPS, ACTIONS)]
            with contextlib.suppress(Unreachable):
                of_steps, of_actions = await nodes[name].ask(asked)
                journals[name] = entries(of_steps, sessions[0].offset)
                if lines_of(of_actions) is not None:
                    done[name] = actions(entries(of_actions, sessions[0].offset))
    remote = nodes.keys() - samples.sessions.keys()
    return Told(breakdown(journals, timeline.injected_s, timeline.ended_s, remote), done)
