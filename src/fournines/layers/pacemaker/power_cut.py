"""Stop all resources and suspend fencing for a shutdown of the cluster, and undo that at its start."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.check import Check
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import All, Fact, FirstKnown, OnEvery, Predicate, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import RESOURCES, Placements
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import health
from fournines.layers.pacemaker.answers import PACEMAKER

_STOP_ALL, _FENCING = "stop-all-resources", "stonith-enabled"
_DEFAULTS = {_STOP_ALL: "false", _FENCING: "true"}
_SETTLED_S = 900.0


def _still_run(placements: Placements, _node: str) -> str:
    return ", ".join(f"{each.resource} runs on {each.node}" for each in placements.placed)


_ALL_STOPPED = Check(RESOURCES, Placements, "no resource runs", _still_run, "stopped", names_node=False)


def _setting(members: tuple[str, ...], name: str, why: str, option: str, value: str,
             then: tuple[Predicate, ...] = ()) -> Work:
    """A step that sets a cluster option, and waits for ``then``."""
    tool = ("crm_attribute", "--name", option)
    query = Run((*tool, "--query", "--quiet", "--default", _DEFAULTS[option]))
    probe = Probe(f"membership.{option}", dict.fromkeys(members, query), replies.stripped)
    change = ("--delete",) if (option, value) == (_STOP_ALL, "false") else ("--update", value)
    done = FirstKnown(members, All((Fact(probe.name, desired=value), *then)))
    step = Step(f"membership: {name}", On.FIRST, dict.fromkeys(members, (Run((*tool, *change)),)), why,
                unless=done, only_if=health.QUORATE, refusal="see fournines verify",
                until=Gate(done, _SETTLED_S))
    return Work((step,), (probe,))


def hold(site: Site, nodes: tuple[str, ...]) -> Work:
    """Fencing ends last, when it has nothing left to protect."""
    members = tuple(name for name in site.controllers if name in nodes)
    stop = _setting(members, "stop all resources", "they stop in order, and do not move", _STOP_ALL, "true",
                    (_ALL_STOPPED,))
    return stop.then(_setting(members, "suspend fencing", "a member that boots late is then left alone",
                              _FENCING, "false"))


def release(site: Site, nodes: tuple[str, ...], within_s: float) -> Work:
    """Fencing begins first. A member that is not among ``nodes`` is then fenced."""
    members = tuple(name for name in site.controllers if name in nodes)
    states = (Fact(PACEMAKER, f"nodes.{name}", Test.IN, ("online", "standby")) for name in members)
    joined = OnEvery(members, All((health.QUORATE, *states)))
    wait = wait_for("membership: wait for the members", members[0], joined, within_s,
                    why="one that is still booting would be fenced")
    return (Work((wait,))
            .then(_setting(members, "resume fencing", "resources need it", _FENCING, "true"))
            .then(_setting(members, "let resources start", "the members are back", _STOP_ALL, "false")))
