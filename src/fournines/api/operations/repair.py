"""Repair tenants' resources that are stuck in a transitional state.

The services' descriptions say what each state may become, and what libvirt or the back end must show first.
Nothing is deleted, and a resource that may be half written is marked as failed.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import partial

from fournines.api.operations.operation import Context, Operation, Stage, Steps
from fournines.blueprint.contribution import StuckResource
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, FirstKnown
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import COMPUTE
from fournines.errors import Refused
from fournines.layers.api.services.work.description import Evidence, Listing, Repair, unchanged_for
from fournines.layers.api.tenant_work import facts, watchdog
from fournines.layers.compute.restore import domains
from fournines.layers.compute.restore.domains import Domain
from fournines.layers.layer import Site
from fournines.layers.node import rbd_watchers

NOT_CONFIRMED = "the plan did not show this repair; run the command again"
_DOMAINS = "compute.domains"
_PLAIN = re.compile(r"[\w-]+")   # IDs and states, which become part of a statement
_GIB = 1 << 30


@dataclass(frozen=True, slots=True)
class Seen:
    """What libvirt and Ceph show. A missing entry is unknown."""

    domains: tuple[Domain, ...] | None
    """Those of all computes. None if one did not answer."""
    unused: Mapping[str, bool]
    """By volume: whether no client has it open."""
    size_gib: Mapping[str, float]

    def shows(self, evidence: Evidence, resource: StuckResource) -> bool:
        """Whether it is known to be true of the resource."""
        if evidence is Evidence.NONE:
            return True
        if evidence is Evidence.UNUSED:
            return self.unused.get(resource.id, False)
        if evidence is Evidence.SAME_SIZE:
            return f"{self.size_gib.get(resource.id, -1):g}" == resource.location.rpartition(" ")[2]
        if self.domains is None:
            return False
        is_attached = any(resource.id in domain.volumes for domain in self.domains)
        hosts = [domain.host for domain in self.domains if domain.uuid == resource.id]
        return {Evidence.ATTACHED: is_attached, Evidence.DETACHED: not is_attached,
                Evidence.ON_ITS_HOST: hosts == [resource.host], Evidence.NO_DOMAIN: not hosts}[evidence]


def repair(ids: Collection[str] = (), *, older_than_s: float | None = None) -> Operation:
    """Repair the stuck resources with these IDs, or all. With ``older_than_s``, a resource counts as stuck
    after that long in one state."""
    async def stages(context: Context) -> list[Stage]:
        site = context.site
        listings = facts.listings(site.cluster) if "api" in site.cluster.layers else ()
        if not listings:
            raise Refused(f"no service of {site.cluster.name} has resources that can be stuck")
        probe = facts.probe(site, older_than_s)
        stuck = _selected(await context.observe((probe,)), ids)
        seen = _read(site, stuck, await context.observe(tuple(_probes(site, stuck))))
        steps, left = [], []
        for resource in stuck:
            listing = listings[resource.source]
            remedy, reason = choose(listing, resource, seen)
            if remedy is not None:
                step = _step(site, listing, resource, remedy)
                if context.confirmed_steps is None or step.name in context.confirmed_steps:
                    steps.append(step)
                    continue
                reason = NOT_CONFIRMED
            left.append({**asdict(resource), "reason": reason})
            context.notice(f"not repaired: {resource}: {reason}")
        context.result["unrepaired"] = left
        return [Steps("repair the stuck resources", Work(tuple(steps), (probe,)))]

    return Operation("repair", stages, "Change the states of these resources?")


def _selected(snapshot: Snapshot, ids: Collection[str]) -> list[StuckResource]:
    work = facts.known(snapshot)
    if work is None:
        raise Refused("no controller can read the database", hint="see fournines status")
    if missing := sorted(set(ids) - {resource.id for resource in work.stuck}):
        raise Refused(f"not among the stuck resources: {', '.join(missing)}",
                      hint="fournines status lists them; for one that is not old enough, add --older-than")
    return [resource for resource in work.stuck if not ids or resource.id in ids]


def choose(listing: Listing, resource: StuckResource, seen: Seen) -> tuple[Repair | None, str]:
    """The first repair whose evidence is there, or else the reason why there is none."""
    if not (_PLAIN.fullmatch(resource.id) and _PLAIN.fullmatch(resource.status)):
        return None, "its ID or state has unusual characters"
    fitting = [remedy for remedy in listing.repairs if not remedy.states or resource.status in remedy.states]
    for remedy in fitting:
        if seen.shows(remedy.evidence, resource):
            return remedy, ""
    needed = ", or that ".join(remedy.evidence.value for remedy in fitting)
    return None, "; ".join(filter(None, (needed and f"it is not known that {needed}", listing.advice)))


def _step(site: Site, listing: Listing, resource: StuckResource, remedy: Repair) -> Step:
    """One transaction, which changes nothing if the resource has changed since it was read."""
    update = (f"UPDATE {listing.table} t SET {remedy.change} WHERE t.{listing.key} = '{resource.id}'"
              f" AND {listing.condition} AND {listing.status} = '{resource.status}'"
              f" AND {unchanged_for(resource.for_s - 1)}")
    statements = ("BEGIN", update, f"SET @id = IF(ROW_COUNT(), BINARY '{resource.id}', NULL)",
                  *remedy.further, "COMMIT")
    evidence = "" if remedy.evidence is Evidence.NONE else f", and {remedy.evidence.value}"
    return Step(f"api: {resource.kind} {resource.id}: {remedy.outcome}", On.FIRST,
                dict.fromkeys(site.controllers, (facts.sql(";\n".join(statements)),)),
                f"{resource}{evidence}",
                unless=FirstKnown(site.controllers, facts.NothingStuck(resource.id)),
                only_if=Answers(facts.PROBE), refusal="the database does not answer; see fournines status")


def _computes(site: Site) -> list[str]:
    return [node.name for node in site.cluster.with_role(COMPUTE) if "compute" in site.cluster.layers]


def _rbd(site: Site, resource: StuckResource, action: str) -> tuple[str, ...]:
    if not resource.location:
        return ()
    return tuple(rbd_watchers.rbd_command(watchdog.rbd_commands(site.cluster), resource.location, action,
                                          resource.id))


def _probes(site: Site, stuck: Sequence[StuckResource]) -> Iterator[Probe]:
    if not stuck:
        return
    for name in _computes(site):
        request = Run(domains.COMMAND, stdin=domains.source(), timeout_s=60.0)
        yield Probe(f"{_DOMAINS} on {name}", {name: request}, partial(_parse_domains, name))
    for resource in stuck:
        for action, parse in (("status", _parse_unused), ("info", _parse_size)):
            if argv := _rbd(site, resource, action):
                request = Run(argv, timeout_s=rbd_watchers.TIMEOUT_S, check=False)
                name = f"api.rbd {action} {resource.id}"
                yield Probe(name, dict.fromkeys(site.controllers, request), parse)


def _read(site: Site, stuck: Sequence[StuckResource], snapshot: Snapshot) -> Seen:
    answers = [snapshot.value(name, f"{_DOMAINS} on {name}") for name in _computes(site)]
    known = [answer for answer in answers if isinstance(answer, tuple)]
    unused, size_gib = {}, {}
    for resource in stuck:
        statuses = snapshot.known(f"api.rbd status {resource.id}").values()
        unused[resource.id] = any(statuses) or not _rbd(site, resource, "status")
        for size in snapshot.known(f"api.rbd info {resource.id}").values():
            size_gib[resource.id] = float(str(size))
    every = tuple(domain for answer in known for domain in answer)
    return Seen(every if len(known) == len(answers) else None, unused, size_gib)


def _result(reply: JsonValue) -> tuple[int, str]:
    if not isinstance(reply, dict):
        raise Unreadable("not the result of a command")
    return int(str(reply["rc"])), str(reply["stdout"])


def _parse_domains(host: str, reply: JsonValue) -> tuple[Domain, ...]:
    return domains.parse(host, _result(reply)[1])


def _parse_unused(reply: JsonValue) -> bool:
    return rbd_watchers.has_no_watchers(*_result(reply))


def _parse_size(reply: JsonValue) -> float:
    exit_code, output = _result(reply)
    if exit_code:
        raise Unreadable("rbd info failed")
    return float(json.loads(output)["size"] / _GIB)
