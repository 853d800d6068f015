"""Did Pacemaker start and stop in the order that it was given, and nothing in maintenance? Pure.

Each node's controller tells when it begins an action there and when that has ended. One process writes both,
so the order of its lines is certain, whatever the clocks say.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass

from fournines.blueprint.constraints import Precedence
from fournines.drills.model.schedule import Window
from fournines.drills.model.verdict import Verdict

IN_ORDER = "resources are started and stopped in their order"
UNTOUCHED = "Pacemaker touches nothing while it is in maintenance"
_UNDOES = {"start": "stop", "promote": "demote"}


@dataclass(frozen=True, slots=True)
class Action:
    """``verb`` (start, stop, promote, demote) was begun, or with ``done`` has ended well; on our clock."""

    at_s: float
    verb: str
    resource: str
    done: bool = False

    def __str__(self) -> str:
        return f"{self.verb} of {self.resource}"


Actions = Mapping[str, Sequence[Action]]
"""node -> what was done there, in its order; only nodes whose journal could be read."""


def in_order(actions: Actions, rules: Sequence[Precedence]) -> Verdict | None:
    """None where nothing was done to both sides of any rule. Both run on one node, as all of ours do."""
    tried = [(node, rule) for node, of_node in actions.items() for rule in rules
             if {rule.first, rule.then} <= {action.resource for action in _about(rule, of_node)}]
    if not tried:
        return None
    wrong = tuple(f"{node}: {breach}" for node, rule in tried for breach in _breaches(rule, actions[node]))
    if wrong:
        return Verdict(IN_ORDER, False, wrong[0], wrong)
    nodes = " and ".join(dict.fromkeys(node for node, _ in tried))
    return Verdict(IN_ORDER, True, f"{len({rule for _, rule in tried})} of {len(rules)} orders came into "
                                   f"play, on {nodes}")


def _about(rule: Precedence, actions: Sequence[Action]) -> list[Action]:
    verbs = {rule.first: (rule.verb, _UNDOES[rule.verb]), rule.then: ("start", "stop")}
    return [action for action in actions if action.verb in verbs.get(action.resource, ())]


def _breaches(rule: Precedence, actions: Sequence[Action]) -> Iterator[str]:
    """What is not told of a resource is not held against it, but who is stopped was running."""
    last: dict[str, Action] = {}
    for action in _about(rule, actions):
        first, then = last.get(rule.first), last.get(rule.then)
        last[action.resource] = action
        if action.done:
            continue
        if action.resource == rule.first:
            if then is not None and not (then.verb == "stop" and then.done):
                yield f"the {action} began while {rule.then} was not stopped"
        elif first is not None and first.verb != rule.verb:
            if action.verb == "start" or then is None:
                yield f"the {action} began after the {first}"
        elif first is not None and action.verb == "start" and not first.done:
            yield f"the {action} began before the {first} had ended"


def untouched(actions: Actions, nodes: Collection[str], maintenance: Window) -> Verdict:
    """``nodes`` are all that Pacemaker runs on."""
    wrong = tuple(f"{node}: {action}, {action.at_s - maintenance.start_s:.1f} s after the fault"
                  for node, of_node in actions.items() for action in of_node
                  if not action.done and action.at_s in maintenance)
    if wrong:
        return Verdict(UNTOUCHED, False, wrong[0], wrong)
    if unread := [node for node in nodes if node not in actions]:
        return Verdict(UNTOUCHED, None, f"no journal of {', '.join(unread)} could be read")
    return Verdict(UNTOUCHED, True, "nothing was started, stopped, promoted or demoted for "
                                    f"{maintenance.end_s - maintenance.start_s:.0f} s")
