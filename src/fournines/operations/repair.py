"""Repair tenants' resources whose work is lost.

The services' descriptions say what each state may become, which daemons must be idle, and what libvirt or the
back end must show first. No tenant's data are deleted, and what may be half written is marked as failed.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import partial

from fournines.blueprint.contribution import StuckResource
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, FirstKnown
from fournines.blueprint.replies import stdout
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import COMPUTE
from fournines.errors import Refused
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute.restore import domains
from fournines.layers.openstack.services.nova.work import COMPUTE_DAEMON
from fournines.layers.openstack.tenant_work import facts, idleness, watchdog
from fournines.layers.openstack.tenant_work.description import (
    CHANGED,
    Evidence,
    Listing,
    Repair,
    unchanged_for,
)
from fournines.layers.openstack.tenant_work.idleness import Suspects
from fournines.on_node.ceph import rbd_watchers
from fournines.operations.operation import Context, Operation, Stage, Steps

NOT_CONFIRMED = "the plan did not show this repair; run the command again"
YOUNG_S = 60   # an API changes a row before it sends the request
_DOMAINS, _CANDIDATES = "compute.domains", "api.repairs"
_PLAIN = re.compile(r"[\w-]+")   # IDs, which become part of a statement
_GIB = 1 << 30


@dataclass(frozen=True, slots=True)
class Candidate:
    """A repair whose condition holds for a stuck resource."""

    resource: StuckResource
    listing: Listing
    repair: Repair
    changed_at: str
    suspects: Suspects
    related: str
    """See ``Listing.related``."""


def repair(ids: Collection[str] = (), *, older_than_s: float | None = None) -> Operation:
    """Repair the stuck resources with these IDs, or all, if their work is proven lost. With ``older_than_s``,
    a resource counts as stuck after that long in one state."""
    async def stages(context: Context) -> list[Stage]:
        site = context.site
        if "api" not in site.cluster.layers or not facts.listings(site.cluster):
            raise Refused(f"no service of {site.cluster.name} has resources that can be stuck")
        probe = facts.probe(site, older_than_s, [each for each in ids if _PLAIN.fullmatch(each)])
        stuck = _selected(await context.observe((probe,)), ids)
        candidates = await _candidates(context, stuck)
        seen = await _observe(context, candidates)
        steps, left = [], []
        for resource in stuck:
            chosen, reason = choose(site, resource, candidates, seen)
            if chosen is not None:
                step = _step(site, chosen)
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
    return list(work.stuck)


def candidates_probe(site: Site, stuck: Sequence[StuckResource]) -> Probe:
    """Its value is the candidates, with those of one resource in the order of their listing."""
    listings, queries = facts.listings(site.cluster), []
    for place, resource in enumerate(stuck):
        listing = listings[resource.source]
        for number, each in enumerate(listing.repairs if _PLAIN.fullmatch(resource.id) else ()):
            queries.append(
                f"SELECT JSON_ARRAY({place}, {number}, {CHANGED}, {listing.addressed}, {listing.related})"
                f" FROM {listing.table} t WHERE t.{listing.key} = '{resource.id}' AND {listing.condition}"
                f" AND {each.when} AND {unchanged_for(max(resource.for_s, YOUNG_S) - 1)};\n")

    def parse(reply: JsonValue) -> tuple[Candidate, ...]:
        found = []
        for line in stdout(reply).splitlines():
            place, number, changed_at, addressed, related = json.loads(line)
            listing = listings[stuck[place].source]
            each = listing.repairs[number]
            found.append(Candidate(stuck[place], listing, each, changed_at,
                                   Suspects(each.daemons, addressed or ""), related or ""))
        return tuple(found)

    return Probe(_CANDIDATES, dict.fromkeys(site.controllers, facts.sql("".join(queries))), parse)


async def _candidates(context: Context, stuck: Sequence[StuckResource]) -> tuple[Candidate, ...]:
    snapshot = await context.observe((candidates_probe(context.site, stuck),))
    for value in snapshot.known(_CANDIDATES).values():
        if isinstance(value, tuple):
            return value
    raise Refused("no controller can read the database", hint="see fournines status")


async def _observe(context: Context, candidates: Sequence[Candidate]) -> list[Snapshot]:
    """The daemons, then the queues, then the daemons again with libvirt and Ceph."""
    if not candidates:
        return []
    site = context.site
    context.notice("asking the daemons for their jobs, and the broker for its queues")
    jobs = idleness.jobs_probe(site, [each.suspects for each in candidates])
    first = await context.observe((jobs,))
    queues = await context.observe((idleness.queues_probe(site),))
    last = await context.observe((jobs, *_evidence_probes(site, candidates)))
    return [first.merged(queues), last]


def choose(site: Site, resource: StuckResource, candidates: Sequence[Candidate],
           seen: Sequence[Snapshot]) -> tuple[Candidate | None, str]:
    """The first repair that has its proof, or else the reason why there is none."""
    listing, needed = facts.listings(site.cluster)[resource.source], []
    if resource.for_s < YOUNG_S and listing.repairs:
        return None, "an API may still be sending its request"
    for candidate in candidates:
        if candidate.resource != resource:
            continue
        if doubt := idleness.doubt(site, candidate.suspects, resource.for_s, seen):
            return None, f"its work may still be alive: {doubt}"
        if _has_evidence(site, candidate, seen[-1]):
            return candidate, ""
        needed.append(candidate.repair.evidence.value)
    unknown = f"it is not known that {', or that '.join(dict.fromkeys(needed))}" if needed else ""
    return None, "; ".join(filter(None, (unknown, listing.advice))) or "it has just changed"


def _step(site: Site, candidate: Candidate) -> Step:
    """One transaction, which changes nothing if the resource has changed since it was read."""
    resource, remedy = candidate.resource, candidate.repair
    statements = candidate.listing.transaction(remedy, f"'{resource.id}'",
                                               f"{CHANGED} = '{candidate.changed_at}'")
    reason = f"{resource}, and no daemon has its work"
    if remedy.evidence is not Evidence.NONE:
        reason += f"; {remedy.evidence.value}"
    if remedy.afterwards:
        reason += f". Afterwards, {remedy.afterwards}"
    return Step(f"api: {resource.kind} {resource.id}: {remedy.outcome}", On.FIRST,
                dict.fromkeys(site.controllers, (facts.sql(";\n".join(statements)),)), reason,
                unless=FirstKnown(site.controllers, facts.nothing_stuck(resource.id)),
                only_if=Answers(facts.PROBE), refusal="the database does not answer; see fournines status")


def _computes(site: Site) -> list[str]:
    return [node.name for node in site.cluster.with_role(COMPUTE) if "compute" in site.cluster.layers]


def _evidence_probes(site: Site, candidates: Sequence[Candidate]) -> Iterator[Probe]:
    if any(each.repair.evidence not in (Evidence.NONE, Evidence.SAME_SIZE) for each in candidates):
        for name in _computes(site):
            request = Run(domains.COMMAND, stdin=domains.source(), timeout_s=60.0)
            yield Probe(f"{_DOMAINS} on {name}", {name: request}, partial(_parse_domains, name))
    for each in candidates:
        if each.repair.evidence is not Evidence.SAME_SIZE:
            continue
        backends, place = watchdog.rbd_commands(site.cluster), each.resource.location.partition(" ")[0]
        if argv := rbd_watchers.rbd_command(backends, place, "info", each.related):
            request = Run(tuple(argv), timeout_s=rbd_watchers.TIMEOUT_S)
            requests = dict.fromkeys(site.controllers, request)
            yield Probe(f"api.size of {each.resource.id}", requests, _parse_size)


def _has_evidence(site: Site, candidate: Candidate, snapshot: Snapshot) -> bool:
    resource, evidence = candidate.resource, candidate.repair.evidence
    if evidence is Evidence.NONE:
        return True
    if evidence is Evidence.SAME_SIZE:
        recorded_gib = int(resource.location.rpartition(" ")[2])
        return recorded_gib * _GIB in snapshot.known(f"api.size of {resource.id}").values()
    users, hosts = [], []
    must_answer = candidate.suspects.nodes(site, COMPUTE_DAEMON)
    for name in _computes(site):
        found = snapshot.value(name, f"{_DOMAINS} on {name}")
        if not isinstance(found, tuple):
            if name in must_answer:
                return False
            continue
        users += [domain.uuid for domain in found if resource.id in domain.volumes]
        hosts += [name for domain in found if domain.uuid == resource.id]
    return {Evidence.ATTACHED: users == [candidate.related], Evidence.DETACHED: not users,
            Evidence.ON_ITS_HOST: hosts == [resource.host], Evidence.NO_DOMAIN: not hosts}[evidence]


def _parse_domains(host: str, reply: JsonValue) -> tuple[domains.Domain, ...]:
    return domains.parse(host, stdout(reply))


def _parse_size(reply: JsonValue) -> int:
    return int(json.loads(stdout(reply))["size"])
