"""Put a member into standby, which moves its resources away, and bring it online again."""

from __future__ import annotations

from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.drained import InService
from fournines.blueprint.operation import Work
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import All, Fact, OnAny, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import RESOURCES, Placements
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import configuration, health
from fournines.layers.pacemaker.answers import PACEMAKER

_MOVED_S = 600.0


def _runs_nothing(placements: Placements, node: str) -> Judgement:
    active = ", ".join(each.resource for each in placements.placed if each.node == node)
    return Judgement(not active, f"runs {active or 'no resource'}", seen=active)


_RUNS_NOTHING = Check(RESOURCES, Placements, "it runs no resource", _runs_nothing)


def none_drained(site: Site) -> Step:
    """The precondition of an apply, whose steps would start and wait for what standby has stopped."""
    return precondition("membership: check that no member is drained", site.controllers, InService(),
                        why="Pacemaker runs nothing on a member in standby",
                        refusal="run fournines node resume for it first")


def drain(site: Site, node: str) -> Work:
    """Resources stop here and start elsewhere, so their clients see a short outage."""
    if node not in site.controllers:
        return Work()
    asked = site.exchange.resources + site.exchange.service_resources + configuration.addresses(site)
    moved = All((Fact(PACEMAKER, f"nodes.{node}", desired="standby"), _RUNS_NOTHING,
                 *health.settled(asked, site.controllers)))
    step = Step("membership: put the node in standby", On.EACH,
                {node: (Run(("crm_standby", "--node", node, "--update", "on")),)},
                why="Pacemaker stops its resources and starts them elsewhere; their clients wait meanwhile",
                unless=moved, only_if=health.QUORATE, refusal="start Pacemaker there; see fournines verify",
                until=Gate(moved, _MOVED_S))
    return Work((step,), requires=(
        Invariant("Pacemaker can move every resource",
                  OnAny((node,), All((health.MANAGES, Fact(PACEMAKER, "barred", Test.EQ, ())))),
                  "see fournines verify"),))


def resume(site: Site, node: str) -> Work:
    """Resources stay where they are. Clones, such as DRBD, start here again."""
    if node not in site.controllers:
        return Work()
    return Work((Step("membership: bring the node online", On.EACH,
                      {node: (Run(("crm_standby", "--node", node, "--delete")),)},
                      why="it may run resources again", unless=health.online(), only_if=health.QUORATE,
                      refusal="start Pacemaker there: systemctl start pacemaker",
                      until=Gate(health.online(), _MOVED_S)),))
