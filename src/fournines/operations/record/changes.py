"""Compare the cluster file with the record, and derive the work that only the difference calls for."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from fournines import layers
from fournines.blueprint.check import Described
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Either, Predicate
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.cluster.changes.compare import Change, compare
from fournines.cluster.file import version_of
from fournines.engine import graph
from fournines.engine.compile import Blueprint, chosen
from fournines.engine.steps.desired_state import FilesAsDesired, PathState, Phase, UnitIn
from fournines.errors import Refused
from fournines.operations.record import applied, primary_site, releases

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore
    from fournines.cluster.topology import Cluster
    from fournines.engine.plan import Plan
    from fournines.findings import Finding
    from fournines.operations.context import Notify, Opened
    from fournines.transport.node import Node

STOP = "vips: stop what uses the former address"
_STOP_S = 300.0


class Unconfirmed(Refused):
    """The plan has disruptive changes that the caller has not accepted. Nothing was changed."""

    def __init__(self, disruptive: tuple[Finding, ...], plan: Plan | None = None) -> None:
        super().__init__("\n".join(each.summary for each in disruptive), hint="accept them, or undo the edit")
        self.disruptive = disruptive
        self.plan = plan


def _none_outdated(services: Iterable[Service], blueprint: Blueprint) -> Predicate:
    """Each of the services is stopped, or has its current files."""
    parts = []
    for service in services:
        desired = {}
        for node in service.nodes:
            files = [item for item in blueprint.files[node] if item.path in service.files]
            desired[node] = tuple(map(PathState.desired, files))
        parts.append(Either((UnitIn(service.unit, Phase.STOPPED), FilesAsDesired(desired))))
    return Described(All(tuple(parts)), "no service runs with the former address",
                     "services run with the former address")


@dataclass(frozen=True, slots=True)
class Changes:
    """How the file differs from those that nodes may still run with."""

    found: tuple[Change, ...] = ()
    former: tuple[Cluster, ...] = ()
    """The clusters of those files."""
    is_known: bool = False
    """Whether the record has a file whose apply was completed."""

    @property
    def refused(self) -> tuple[Finding, ...]:
        """The changes that ``apply`` cannot make."""
        return tuple(each.finding for each in self.found if each.is_refused)

    @property
    def disruptive(self) -> tuple[Finding, ...]:
        """The changes that users will notice."""
        return tuple(each.finding for each in self.found if not each.is_refused)

    def classified(self, plan: Plan) -> Plan:
        """The plan with these findings."""
        return replace(plan, blocking=(*plan.blocking, *self.refused),
                       disruptive=self.disruptive if plan.waves else ())

    def completed(self, blueprint: Blueprint, opened: Opened, store: SecretStore) -> Blueprint:
        """The blueprint with the layers' steps that clear away what the cluster file no longer has."""
        first = sum((layer.leftovers(opened.cluster) for layer in layers.LAYERS if layer.leftovers), Work())
        rest = Work(blueprint.steps, blueprint.probes)
        if self.former:
            site = opened.site(store)
            rest = sum((layer.after_change(site, self.former)
                        for layer in chosen(opened.cluster, layers.LAYERS) if layer.after_change), rest)
        whole = first.then(rest)
        steps = {step.name: step for step in whole.steps}
        order = graph.levels({name: step.needs for name, step in steps.items()})
        return replace(blueprint, steps=tuple(steps[name] for wave in order for name in wave),
                       probes=whole.probes)

    def stopping(self, blueprint: Blueprint, opened: Opened, store: SecretStore) -> Blueprint | None:
        """What must run before the blueprint if a VIP moves.

        Members with the old and the new address cannot work together, and each service's gate needs the
        others. Once stopped, they are configured and started in the order of a first deployment."""
        if not any(each.impact.stops_vip_users for each in self.found):
            return None
        site = opened.site(store)
        services = [service for layer in chosen(opened.cluster, layers.LAYERS) if layer.uses_vip
                    for service in layer.contribute(site).services]
        if not services:
            return None
        moved = _none_outdated(services, blueprint)
        # Unchecked, because a service that the file adds has no unit yet.
        stop = Run(("systemctl", "stop", *(each.unit for each in services)), check=False, timeout_s=_STOP_S)
        step = Step(STOP, On.EACH, dict.fromkeys(site.controllers, (stop,)),
                    "they start again with the new one, so the later waves are planned again",
                    unless=moved, until=Gate(moved, _STOP_S))
        return replace(blueprint, steps=(step,), invariants=(), computes=frozenset())


async def pending(opened: Opened, store: SecretStore, nodes: Mapping[str, Node]) -> Changes:
    """Only the last completed file decides what is refused, so that a failed apply can be corrected."""
    record = (await applied.read(applied.controllers(opened, nodes), store.identity)).newest(store.contents)
    release = (*await releases.refused_change(opened, nodes), *await primary_site.refused_role(opened, nodes))
    if record is None or record.completed is None:
        return Changes(release)
    content = opened.file.read_bytes()
    others = [each for each in (record.completed, *record.begun) if each != content]
    read = partial(version_of, specs=layers.SPECS, edition=store.contents.edition,
                   second=opened.cluster.is_second_site)
    now = read(content) if others else None
    found: dict[tuple[str, object], Change] = {}
    former = []
    for each in others:
        if now and (was := read(each)):
            former.append(opened.substitute(was.cluster) if opened.substitute else was.cluster)
            for change in compare(was, now):
                if each is record.completed or not change.is_refused:
                    found.setdefault((change.key, change.impact), change)
    return Changes((*release, *found.values()), tuple(former), is_known=True)


def announce(disruptive: tuple[Finding, ...], accepted: Collection[Finding] | None,
             on_notice: Notify, plan: Plan | None = None) -> None:
    """Tell of the changes, or with ``accepted`` raise ``Unconfirmed`` unless it has them all."""
    if accepted is None:
        for finding in disruptive:
            on_notice(finding.as_lines())
    elif not set(disruptive) <= set(accepted):
        raise Unconfirmed(disruptive, plan)
