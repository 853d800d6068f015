"""Computes the verdicts and the result table from a run's evidence.

Each verdict counts for one of two results: whether the cluster survived the fault, or whether the undo
disturbed it. A check that cannot be placed in time, such as that of the acknowledged writes, counts for the
fault.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace

from fournines.drills.analysis import saturation
from fournines.drills.analysis.evidence import Evidence
from fournines.drills.analysis.predicted_gap import PredictedGap, if_possible, too_slow
from fournines.drills.analysis.result import Row, row
from fournines.drills.checkers.actions import in_order, untouched
from fournines.drills.checkers.bank import balanced
from fournines.drills.checkers.fencing import fenced_first
from fournines.drills.checkers.gaps import PathMeasure, measure, recovered_by_itself, recovered_within
from fournines.drills.checkers.images import NONE_AFTERWARDS, count_uploads, images_kept
from fournines.drills.checkers.instances import moved_after_fencing, runs_once
from fournines.drills.checkers.majorities import APART_S, DATABASE, View, one_majority
from fournines.drills.checkers.owners import SILENCE_S, one_answers, one_owner, was_held
from fournines.drills.checkers.register import register
from fournines.drills.checkers.stalled import no_stalled_connection
from fournines.drills.checkers.tenant import completed, stayed_open
from fournines.drills.checkers.writers import MOST_CHANGES, one_writer
from fournines.drills.checkers.writes import Writes, compare, kept
from fournines.drills.faults.effects import Observation
from fournines.drills.model.drill import Act
from fournines.drills.model.operation import OTHER_BYTES, Operation, Outcome
from fournines.drills.model.schedule import Window
from fournines.drills.model.settings import (
    AMQP,
    ARP,
    CACHE,
    CHECKED_ONLY,
    CONNECTION,
    DATA_PLANE,
    IMAGES,
    OBJECTS,
    SQL_BANK,
    SQL_NEW,
    SQL_REGISTER,
    SQL_STANDING,
    TASKS,
    VOLUME,
    allowed_s,
    in_time_s,
)
from fournines.drills.model.verdict import Verdict, worst
from fournines.drills.observe.leftovers import calm, left_as_found, nothing_broke
from fournines.findings import Finding

NOT_KEPT = "the run did not record the data for this check"
HEALTHY_AGAIN = "the cluster becomes healthy again"
ON_RETURN = "on return"
INSERTS = (SQL_STANDING, SQL_NEW)
WRITING = (*INSERTS, AMQP)
POOLED = (SQL_STANDING,)   # paths with a connection pool
TURNS = 2   # how often a planned operation may take each controller away
SILENT_AFTER_S = 2.0   # samples from a machine that lost power may arrive this late


def took_effect(evidence: Evidence) -> Verdict:
    """Whether the targets had their role just before the fault, and then showed its effect."""
    if not evidence.injected:
        return Verdict(f"{evidence.target} was watched", True, evidence.effect.because)
    question = f"{evidence.target} were hit, each of which {evidence.role}" if len(evidence.targets) > 1 \
        else f"{evidence.target} {evidence.role} and was hit"
    served = evidence.served or _held_it(evidence)
    for observation in (served, evidence.effect):
        if not observation.shown:
            return Verdict(question, None, observation.because)
    until_s = evidence.timeline.healed_s if evidence.silent_until_s is None else evidence.silent_until_s
    silent = Window(evidence.timeline.injected_s + SILENT_AFTER_S, until_s)
    if not evidence.silences or silent.end_s <= silent.start_s:   # it may be back before that could show
        return Verdict(question, True, f"{served.because}; then {evidence.effect.because}")
    if loud := [node for node in evidence.targets
                if any(sample.lo_s in silent for sample in evidence.samples.get(node, ()))]:
        return Verdict(question, None, f"{', '.join(loud)} kept sending samples after the fault")
    return Verdict(question, True, f"{served.because}, fell silent, and {evidence.effect.because}")


def _held_it(evidence: Evidence) -> Observation:
    """Whether the target's own samples show the VIP just before the fault."""
    (target,) = evidence.targets   # an address has one holder
    before = [sample for sample in evidence.samples.get(target, ())
              if sample.hi_s < evidence.timeline.injected_s]
    last = max(before, key=lambda sample: sample.lo_s, default=None)
    if last is None or not last.holds or last.lo_s < evidence.timeline.injected_s - SILENCE_S:
        return Observation(False, "it was not seen to hold the address just before the fault")
    return Observation(True, "it held the address")


def evaluate(evidence: Evidence, *, recover_within_s: float, slow_s: float,
             predicted: Mapping[str, PredictedGap]) -> tuple[list[Verdict], list[Row], list[Finding]]:
    """All verdicts, one row per path, and warnings for paths that were slower than predicted.

    If the fault's effect is not confirmed, the recovery verdicts are unknown. A lost write is still a
    failure.
    """
    effect = took_effect(evidence)
    store_of = _stores(evidence)
    verdicts, rows, findings = [effect], [], []
    for path in evidence.history.paths:
        if path in CHECKED_ONLY or path in TASKS:
            continue
        writes = store_of.get(path)
        measured = measure(evidence.history.of(path), evidence.timeline, in_time_s(path, slow_s))
        found = row(measured, writes.acknowledged if writes else None, _lost(evidence, path, writes), None)
        if evidence.outside and path in (IMAGES, OBJECTS):   # a tenant's only writes through an API
            stored = evidence.history.images if path == IMAGES else evidence.history.objects
            acknowledged, lost = count_uploads(evidence.history.of(path), stored)
            found = replace(found, acknowledged=acknowledged, lost=lost)
        recoveries = _recoveries(evidence, measured, recover_within_s)
        bounds = predicted.get(path)
        if bounds is not None:
            found = replace(found, predicted_lower_s=bounds.lower_s, predicted_upper_s=bounds.upper_s)
        if effect.truth is not True:
            recoveries = [replace(item, truth=None, because=f"the fault is not confirmed: {effect.because}")
                          for item in recoveries]
        elif bounds is not None:
            recoveries[0] = if_possible(recoveries[0], found, bounds, slow_s)
            findings.append(too_slow(found, bounds, slow_s))
        verdicts += recoveries
        truths = tuple(item.truth for item in recoveries)
        rows.append(replace(found, truth=worst(truths), truths=truths if evidence.injected else ()))
    verdicts += _keeping(evidence, store_of)
    verdicts += _checked(evidence)
    verdicts += _of_tenant(evidence)
    if evidence.outside:
        return [*verdicts, *_throughout(evidence)], rows, []
    if evidence.injected:   # an operation is meant to change files
        left = _if_kept(evidence, left_as_found(evidence.traces_before, evidence.traces_after))
        verdicts.append(replace(left, on_return=True))
    units = [fault.unit.partition("*")[0] for fault in evidence.faults if fault.unit]
    verdicts.append(_if_kept(evidence, nothing_broke(evidence.traces_before, evidence.traces_after, units)))
    verdicts += _placed_in_time(evidence)
    verdicts += [saturation.of_timeouts(no_stalled_connection(path, evidence.history.pooled.get(path)),
                                        evidence)
                 for path in evidence.history.paths if path in POOLED]
    verdicts += filter(None, [in_order(evidence.actions, evidence.orders)])
    if evidence.blocks:
        verdicts += [_held_back(evidence),
                     Verdict("verify reports the fault", bool(evidence.said_meanwhile),
                             next(iter(evidence.said_meanwhile), "it found nothing"))]
    verdicts.append(Verdict(HEALTHY_AGAIN, evidence.healthy_again, evidence.convergence,
                            on_return=evidence.injected))
    return verdicts, rows, [finding for finding in findings if finding is not None]


def _recoveries(evidence: Evidence, measured: PathMeasure, recover_within_s: float) -> list[Verdict]:
    """The verdict on the gaps of the fault, then that on the gaps of the return. Only one without a fault."""
    if not evidence.injected:
        return [_recovery(evidence, measured, recover_within_s)]
    back = _recovery(replace(evidence, blocks=False), measured.after_undo(), recover_within_s)
    return [_recovery(evidence, measured.during_fault(), recover_within_s),
            replace(back, question=f"{back.question} {ON_RETURN}", on_return=True)]


def _recovery(evidence: Evidence, measured: PathMeasure, recover_within_s: float) -> Verdict:
    """The path's gaps, compared with the recovery target."""
    blocked_until_s = evidence.timeline.healed_s if evidence.blocks else -math.inf
    path = measured.path
    limit_s = math.inf if evidence.beyond else allowed_s(path, recover_within_s, evidence.instance_within_s)
    recovery = recovered_by_itself(measured) if evidence.beyond else \
        recovered_within(measured, limit_s, blocked_until_s)
    return saturation.of_recovery(recovery, measured, evidence.history.of(path), evidence, limit_s)


def _lost(evidence: Evidence, path: str, writes: Writes | None) -> int | None:
    """The number of lost acknowledged writes. None if not everything was read back."""
    if writes is None or not writes.read or (path == AMQP and not _drained(evidence)):
        return None
    return len(writes.lost)


def _drained(evidence: Evidence) -> bool:
    """Whether the consumer received everything in the queue."""
    return evidence.finished and evidence.history.drained.get(AMQP, False)


def _if_kept(evidence: Evidence, verdict: Verdict) -> Verdict:
    """Unknown if the run did not record the necessary data."""
    return verdict if evidence.complete else replace(verdict, truth=None, because=NOT_KEPT, evidence=())


def _placed_in_time(evidence: Evidence) -> list[Verdict]:
    """The checks of ``_throughout``. One that held until the undo, but not after it, counts for the return.
    """
    found = _throughout(evidence)
    if not evidence.injected or all(item.truth for item in found):
        return found
    early = {item.question: item for item in _throughout(evidence.until_undo())}
    return [_placed(item, early.get(item.question, item)) for item in found]


def _placed(whole_run: Verdict, until_undo: Verdict) -> Verdict:
    if whole_run.truth is None and until_undo.truth is False:   # a host that is busy later excuses nothing
        return until_undo
    return replace(whole_run, on_return=whole_run.truth is not True and until_undo.truth is True)


def _throughout(evidence: Evidence) -> list[Verdict]:
    """What must hold at every moment: one owner, writer and majority, and the same open connection."""
    history, found = evidence.history, [] if evidence.outside else _owners(evidence)
    inserts = [item for path in INSERTS for item in history.of(path)]
    if inserts:
        causes = len(evidence.faults) if evidence.injected else TURNS * len(evidence.controllers)
        writers = one_writer(inserts, MOST_CHANGES * causes)
        found.append(_seen_later(saturation.of_timeouts(writers, evidence), inserts, evidence))
    if evidence.views:   # a single database server has no views
        found.append(_of_majority(DATABASE, evidence.views, evidence.views_apart_s, evidence))
        if evidence.injected and not evidence.beyond:   # otherwise the view may change many times
            found.append(saturation.of_timeouts(calm(evidence.faults, evidence.views), evidence))
    found += [_of_majority(group, views, APART_S, evidence) for group, views in evidence.majorities.items()]
    if operations := history.of(ARP):
        found.append(_seen_later(one_answers(evidence.address, operations), operations, evidence))
    if (operations := history.of(CONNECTION)) and not evidence.beyond:
        found.append(stayed_open(CONNECTION, operations, evidence.timeline.injected_s))
    return found


def _owners(evidence: Evidence) -> list[Verdict]:
    """Checks the service VIP, and every other VIP and volume that a node held."""
    window = Window(evidence.timeline.began_s, evidence.timeline.ended_s)
    faulty = Window(evidence.timeline.injected_s, evidence.timeline.ended_s)
    excused = dict.fromkeys({*evidence.targets, *evidence.others}, faulty) if evidence.silences else {}
    if not evidence.injected:
        excused = dict.fromkeys(evidence.samples, faulty)
    used = {what: samples for what, samples in evidence.elsewhere.items() if was_held(samples)}
    found = [one_owner(what, samples, window, excused, evidence.off_s)
             for what, samples in {evidence.address: evidence.samples, **used}.items()]
    fenced = fenced_first({what: evidence.elsewhere[what] for what in evidence.volumes}, evidence.off_s)
    return found if fenced is None else [*found, fenced]


def _held_back(evidence: Evidence) -> Verdict:
    """Checks that the cluster did not recover while it must not.

    In maintenance mode, Pacemaker does nothing. Without a majority or fencing, nothing is served, except that
    an unaffected node may answer reads.
    """
    if any(fault.inject is Act.UNMANAGE for fault in evidence.faults):
        return untouched(evidence.actions, evidence.controllers,
                         Window(evidence.timeline.injected_s, evidence.timeline.healed_s))
    window = Window(evidence.timeline.injected_s + SILENT_AFTER_S, evidence.timeline.healed_s)
    only_writes = bool(set(evidence.samples) - {*evidence.targets, *evidence.others})
    exempt = {*CHECKED_ONLY, *DATA_PLANE, *TASKS}
    served = []
    for item in evidence.history.operations:
        counts = item.path in WRITING if only_writes else item.path not in exempt
        if counts and item.outcome is Outcome.OK and item.sent_s is not None and item.sent_s in window:
            served.append(item)
    what = "no write" if only_writes else "nothing"
    return Verdict(f"{what} is served before the undo", not served,
                   f"{len(served)} requests were answered" if served else "no request was answered")


def _stores(evidence: Evidence) -> dict[str, Writes]:
    """The set checker's comparison for every path that writes.

    The two SQL paths share a table, so each is compared with its own values.
    """
    found = {}
    history = evidence.history
    for path in INSERTS:
        if operations := history.of(path):
            others = {item.value for item in history.operations if item.path != path}
            mine = {}
            for node, values in evidence.rows.items():
                mine[node] = None if values is None else [value for value in values if value not in others]
            found[path] = compare(operations, mine)
    if operations := history.of(SQL_BANK):
        found[SQL_BANK] = compare(operations, {node: None if bank_state is None else bank_state.ledger
                                               for node, bank_state in evidence.bank.items()})
    if operations := history.of(AMQP):
        found[AMQP] = compare(operations, {"the consumer": history.received.get(AMQP, ())})
    if operations := history.of(VOLUME):
        read = history.received.get(VOLUME, ()) if history.drained.get(VOLUME) else None
        found[VOLUME] = compare(operations, {"the volume": read})
    return found


def _keeping(evidence: Evidence, store_of: Mapping[str, Writes]) -> list[Verdict]:
    found = []
    for path, writes in store_of.items():
        if path == AMQP:
            found.append(kept(path, writes, repeats_allowed=True, complete=_drained(evidence)))
        else:
            found.append(_if_kept(evidence, kept(path, writes)))
    return found


def _checked(evidence: Evidence) -> list[Verdict]:
    """The correctness checks of the paths that the clients took."""
    history, found = evidence.history, []
    if operations := history.of(SQL_REGISTER):
        found.append(_seen_later(register(SQL_REGISTER, operations), operations, evidence))
    if history.of(SQL_BANK):
        found.append(_if_kept(evidence, balanced(evidence.bank)))
    if operations := history.of(CACHE):
        found.append(_seen_later(register(CACHE, operations, may_forget=True), operations, evidence))
    for path, stored, what in ((IMAGES, history.images, "image"), (OBJECTS, history.objects, "object")):
        if operations := history.of(path):
            kept = images_kept(path, operations, stored, evidence.timeline.healed_s, what)
            found.append(saturation.of_timeouts(kept, evidence) if kept.because == NONE_AFTERWARDS else kept)
    return found


def _of_tenant(evidence: Evidence) -> list[Verdict]:
    """Tasks must complete, and a restarted instance must run once."""
    history, injected_s, found = evidence.history, evidence.timeline.injected_s, []
    for path in TASKS:
        for task in history.of(path):
            verdict = completed(path, task, injected_s)
            window = Window(task.intended_s, task.done_s or evidence.timeline.ended_s)
            may_be_a_timeout = verdict.truth is False and task.result != OTHER_BYTES
            verdict = saturation.with_reason(verdict, evidence, window) if may_be_a_timeout else verdict
            on_return = evidence.injected and task.intended_s >= evidence.timeline.healed_s
            found.append(replace(verdict, on_return=on_return))
    if evidence.instance_within_s:
        found += [moved_after_fencing(evidence.sightings, evidence.target, evidence.off_s),
                  runs_once(evidence.sightings, evidence.target)]
    return found


def _seen_later(verdict: Verdict, operations: Sequence[Operation], evidence: Evidence) -> Verdict:
    """A pass becomes unknown if nothing was acknowledged after the fault."""
    later = any(item.outcome is Outcome.OK and item.intended_s >= evidence.timeline.injected_s
                for item in operations)
    if later or verdict.truth is not True:
        return verdict
    return replace(verdict, truth=None, because="nothing was acknowledged after the fault")


def _of_majority(group: str, said: Mapping[str, Sequence[View]], apart_s: float,
                 evidence: Evidence) -> Verdict:
    verdict = one_majority(group, said, apart_s)
    spoke = [node for node, views in said.items()
             if any(item.lo_s >= evidence.timeline.injected_s for item in views)]
    if verdict.truth is not True or len(spoke) >= min(2, len(said)):
        return verdict
    who = " and ".join(spoke) or "no node"
    return replace(verdict, truth=None, because=f"after the fault, membership was reported by {who}")
