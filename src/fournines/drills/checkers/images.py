"""Checks that every acknowledged image or object can be downloaded intact after the drill."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.drills.checkers.writes import SHOWN
from fournines.drills.model.operation import (
    NOT_AT_ONCE,
    OTHER_BYTES,
    ImageState,
    Operation,
    Outcome,
    StoredImage,
)
from fournines.drills.model.verdict import Verdict

NONE_AFTERWARDS = "no upload after the undo was acknowledged"


def count_uploads(operations: Sequence[Operation],
                  stored: Mapping[str, StoredImage]) -> tuple[int, int | None]:
    """How many uploads were acknowledged, and how many of those are lost. None if some could not be read."""
    states = [stored[upload.value].state if upload.value in stored else ImageState.UNREAD
              for upload in operations if upload.outcome is Outcome.OK]
    lost = states.count(ImageState.MISSING) + states.count(ImageState.CORRUPT)
    return len(states), None if ImageState.UNREAD in states and not lost else lost


def images_kept(path: str, operations: Sequence[Operation], stored: Mapping[str, StoredImage],
                healed_s: float, what: str = "image") -> Verdict:
    """``stored`` has the final state of each upload, by value.

    At least one upload after the undo at ``healed_s`` must succeed.
    """
    question = f"{path}: every acknowledged {what} is stored once and intact"
    acknowledged = [item for item in operations if item.outcome is Outcome.OK]
    wrong, unread, late = [], [], []
    for item in acknowledged:
        left = stored.get(item.value)
        if item.result == OTHER_BYTES:
            wrong.append(f"{item.value} was downloaded with other bytes at once")
        elif item.result == NOT_AT_ONCE and left is not None and left.state is ImageState.MISSING:
            wrong.append(f"{item.value} was not readable at once, and is not there at the end")
        elif left is None or left.state is ImageState.UNREAD:
            unread.append(item.value)
        elif left.state is not ImageState.GOOD:
            wrong.append(f"{item.value} is {left.state.value}")
        elif item.result == NOT_AT_ONCE:
            late.append(f"{item.value} was not readable at once, and is there at the end")
    wrong += [f"{value} is there {left.copies} times" for value, left in stored.items() if left.copies > 1]
    if wrong:
        return Verdict(question, False, f"{len(wrong)} of {len(acknowledged)} are not", tuple(wrong[:SHOWN]))
    if not acknowledged:
        return Verdict(question, None, "no upload was acknowledged")
    afterwards = [item for item in operations if item.intended_s >= healed_s and not item.is_throttled]
    if not any(item.outcome is Outcome.OK for item in afterwards):
        return Verdict(question, False, NONE_AFTERWARDS) if afterwards else \
            Verdict(question, None, "nothing was uploaded after the undo")
    if unread:
        return Verdict(question, None, f"{len(unread)} of {len(acknowledged)} could not be read back")
    return Verdict(question, True, f"{len(acknowledged)} of {len(operations)} uploads were acknowledged, and "
                                   "all are intact", tuple(late[:SHOWN]))
