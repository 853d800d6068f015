"""The set checker: compares the acknowledged writes with what is stored at the end."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.verdict import Verdict

SHOWN = 5   # values named in a verdict's evidence


@dataclass(frozen=True, slots=True)
class Writes:
    """The comparison for one store."""

    attempted: int
    acknowledged: int
    lost: tuple[str, ...] = ()
    """Acknowledged, but on no reader."""
    missing: Mapping[str, tuple[str, ...]] | None = None
    """For each reader, the values that only other readers have."""
    unexpected: tuple[str, ...] = ()
    """Stored, but never written."""
    refused: tuple[str, ...] = ()
    """Stored, although the write certainly failed."""
    recovered: int = 0
    """The number stored without an acknowledgement, which is allowed."""
    repeated: tuple[str, ...] = ()
    """Stored more than once."""
    unread: tuple[str, ...] = ()
    """The readers that did not respond."""
    read: bool = True
    """False if no reader responded."""


def compare(operations: Sequence[Operation], found: Mapping[str, Sequence[str] | None]) -> Writes:
    """``found`` has each reader's values after recovery, or None if it could not be read.

    A reader is a node, a consumer or a volume.
    """
    attempted = {item.value for item in operations}
    acknowledged = {item.value for item in operations if item.outcome is Outcome.OK}
    certainly_not = {item.value for item in operations if item.outcome is Outcome.FAIL} - acknowledged
    seen = {reader: Counter(values) for reader, values in found.items() if values is not None}
    unread = tuple(reader for reader, values in found.items() if values is None)
    if not seen:
        return Writes(len(attempted), len(acknowledged), unread=unread, read=False)
    anywhere = set().union(*seen.values())
    missing = {reader: _sorted(anywhere - set(values)) for reader, values in seen.items()}
    repeated = {value for values in seen.values() for value, count in values.items() if count > 1}
    return Writes(
        len(attempted), len(acknowledged), lost=_sorted(acknowledged - anywhere),
        missing={reader: values for reader, values in missing.items() if values},
        unexpected=_sorted(anywhere - attempted), refused=_sorted(anywhere & certainly_not),
        recovered=len((anywhere & attempted) - acknowledged - certainly_not), repeated=_sorted(repeated),
        unread=unread)


def kept(store: str, writes: Writes, *, repeats_allowed: bool = False, complete: bool = True) -> Verdict:
    """Whether the store has everything that it acknowledged, and nothing else.

    ``complete`` is False if there may be more to read, as in a queue that was not drained.
    ``repeats_allowed`` is for at-least-once delivery.
    """
    question = f"{store} keeps what it acknowledged"
    wrong: dict[str, Sequence[str]] = {"unexpected": writes.unexpected,
                                       "refused and yet there": writes.refused}
    if complete:
        wrong["lost"] = writes.lost
        wrong |= {f"missing on {reader}": values for reader, values in (writes.missing or {}).items()}
    if not repeats_allowed:
        wrong["there twice"] = writes.repeated
    wrong = {what: values for what, values in wrong.items() if values}
    if wrong:
        because = ", ".join(f"{len(values)} {what}" for what, values in wrong.items())
        return Verdict(question, False, because, tuple(
            f"{what}: {', '.join(values[:SHOWN])}{' ...' if len(values) > SHOWN else ''}"
            for what, values in wrong.items()))
    counted = f"{writes.acknowledged} of {writes.attempted} were acknowledged"
    if not writes.acknowledged:
        return Verdict(question, None, "nothing was acknowledged, so nothing could be lost")
    if not writes.read or writes.unread:
        unread = ", ".join(writes.unread) or "all"
        return Verdict(question, None, f"{counted}; could not be read back: {unread}")
    if not complete:
        return Verdict(question, None, f"{counted}; the queue was not drained, so more may arrive")
    besides = f"; so are {writes.recovered} that got no answer" if writes.recovered else ""
    besides += f"; {len(writes.repeated)} came more than once" if writes.repeated else ""
    return Verdict(question, True, f"{counted}, and all of them are there{besides}")


def _sorted(values: set[str]) -> tuple[str, ...]:
    return tuple(sorted(values))
