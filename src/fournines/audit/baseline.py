"""Accept the findings of an earlier run, so that a pipeline fails only on new ones."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace

from fournines.audit.evaluate import Audit, Violation
from fournines.errors import FourninesError

IN_BASELINE = "it is in the baseline"
WRITE_ONE = "write one with: fournines audit PATH --json > baseline.json"


def parse_baseline(content: bytes, name: str) -> Counter[str]:
    """Count the fingerprints in the ``--json`` output of an audit. ``name`` is the file, for errors."""
    try:
        items = json.loads(content)
    except (ValueError, RecursionError):
        items = None
    if not isinstance(items, list) or not all(
            isinstance(item, dict) and isinstance(item.get("fingerprint"), str) for item in items):
        raise FourninesError(f"{name}: this is not a baseline: expected a JSON list of findings, each with a "
                             "fingerprint", hint=WRITE_ONE)
    # A finding that a comment accepted is new again when the comment is removed.
    return Counter(item["fingerprint"] for item in items if item.get("accepted", "") in ("", IN_BASELINE))


def with_baseline(audit: Audit, baseline: Counter[str]) -> Audit:
    """Mark the findings in the baseline as accepted, each as often as it is listed."""
    left = baseline.copy()

    def marked(verdict: Violation) -> Violation:
        if verdict.accepted or not left[verdict.fingerprint]:
            return verdict
        left[verdict.fingerprint] -= 1
        return replace(verdict, accepted=IN_BASELINE, elsewhere=True)

    return replace(audit, verdicts=tuple(map(marked, audit.verdicts)))
