"""Checks that no pooled connection hangs.

A closed connection fails at once, which a pool's pre-ping handles. One that neither responds nor closes costs
its next user a timeout, long after the failure.
"""

from __future__ import annotations

from fournines.drills.model.operation import Pooled
from fournines.drills.model.verdict import Verdict


def no_stalled_connection(path: str, pooled: Pooled | None) -> Verdict:
    """``pooled`` is None if the clients did not get to test their connections."""
    question = f"{path}: no pooled connection hangs"
    if pooled is None:
        return Verdict(question, None, "the connections were not tried")
    count = pooled.works + pooled.broken + pooled.silent
    if pooled.silent:
        return Verdict(question, False, f"{pooled.silent} of {count} neither respond nor close")
    if not count:
        return Verdict(question, None, "the pool was empty, so there was nothing to try")
    return Verdict(question, True, f"of {count}, {pooled.works} work and {pooled.broken} are closed")
