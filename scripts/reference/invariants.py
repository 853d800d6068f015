"""invariants.md: what ``fournines verify`` checks in the example, with the remedies."""

from __future__ import annotations

import markdown
from example import Example
from markdown import table


def page(example: Example) -> str:
    """One table for each layer."""
    sections = (text for layer, part in example.parts.items() if part.invariants
                for text in (f"## {layer}", table(("invariant", "remedy", "severity"), (
                    (item.name, item.remedy, item.severity.value) for item in part.invariants))))
    return markdown.page(
        "Invariants",
        "What `fournines verify` checks in a cloud like `examples/everything.yaml`. Each invariant "
        "is true, false or unknown. The exit code is 0 only if every invariant of severity `error` is "
        "true.", *sections)
