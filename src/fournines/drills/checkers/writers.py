"""Checks that one database member took the writes at a time.

Each insert returns its server's host name, so no node's clock is needed. A failover and a failback give A, B,
A. An unambiguous A, B, A, B means two concurrent writers, or flapping.
"""

from __future__ import annotations

from collections.abc import Sequence

from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.verdict import Verdict

MOST_CHANGES = 2   # failover and failback


def one_writer(operations: Sequence[Operation], most_changes: int = MOST_CHANGES) -> Verdict:
    """``operations`` are the inserts of all paths. Each ``result`` is the node that took it."""
    question = "one database takes the writes at a time"
    done = sorted((item for item in operations if item.outcome is Outcome.OK and item.result
                   and item.sent_s is not None and item.done_s is not None),
                  key=lambda item: item.done_s or 0.0)
    if not done:
        return Verdict(question, None, "no acknowledged insert names its server")
    runs = [done[0]]   # one insert for each period in which a node certainly was the writer
    for item in done[1:]:
        if item.result != runs[-1].result and (item.sent_s or 0.0) > (runs[-1].done_s or 0.0):
            runs.append(item)
        elif item.result == runs[-1].result:
            runs[-1] = item
    order = " then ".join(item.result for item in runs)
    changes = len(runs) - 1
    if changes > most_changes:
        return Verdict(question, False, f"the writer changed {changes} times: {order}")
    return Verdict(question, True, f"{len(done)} inserts were taken by {order}")
