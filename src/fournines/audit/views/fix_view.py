"""Print fixes as diffs for ``patch -p0``, and everything else as comments."""

from __future__ import annotations

from fournines.audit.fixing import Fixes
from fournines.console import count


def fixes_text(found: Fixes) -> str:
    """Each file's diff below the findings that it fixes, then the findings to fix by hand, then the totals.
    """
    lines: list[str] = []
    for fixed in found.files:
        lines += [f"# {verdict.rule.id} {verdict.place}: {verdict.what}" for verdict in fixed.ends]
        lines.append(fixed.diff.removesuffix("\n"))
    lines += [f"# by hand: {verdict.rule.id} {verdict.place}: {verdict.what}: {verdict.fix}"
              for verdict in found.by_hand]
    ended = sum(len(fixed.ends) for fixed in found.files)
    lines.append(f"# {count(ended, 'finding')} fixed by changes to {count(len(found.files), 'file')}, "
                 f"{len(found.by_hand)} to fix by hand; nothing was written")
    return "\n".join(lines) + "\n"
