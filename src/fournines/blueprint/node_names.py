"""Lists of nodes, kept short for clusters with hundreds of nodes."""

from __future__ import annotations

import re
from collections.abc import Iterable

IN_FULL = 12
"""Lists up to this length are not shortened."""
_NUMBERED = re.compile(r"(.*?)(\d{1,9})", re.ASCII)


def name_list(names: Iterable[str]) -> str:
    """``ctl1, ctl2, ctl3``. A long list uses ranges, as in ``cmp[1-40,42]``, and is cut if still too long."""
    every = list(names)
    if len(every) <= IN_FULL:
        return ", ".join(every)
    runs = _runs(every)
    by_prefix: dict[tuple[str, bool], list[list[str]]] = {}
    for prefix, numbers in runs[:IN_FULL]:
        by_prefix.setdefault((prefix, bool(numbers[0])), []).append(numbers)
    shown = ", ".join(_ranges(prefix, group) for (prefix, _), group in by_prefix.items())
    rest = sum(len(numbers) for _, numbers in runs[IN_FULL:])
    return f"{shown} and {rest} more" if rest else shown


def _runs(names: Iterable[str]) -> list[tuple[str, list[str]]]:
    """Each run of consecutive names, as its prefix and its numbers. Other names have an empty number."""
    runs: list[tuple[str, list[str]]] = []
    for name in names:
        match = _NUMBERED.fullmatch(name)
        prefix, number = (match[1], match[2]) if match else (name, "")
        last = runs[-1][1][-1] if runs and runs[-1][0] == prefix else ""
        if last and number == str(int(last) + 1).zfill(len(last)):
            runs[-1][1].append(number)
        else:
            runs.append((prefix, [number]))
    return runs


def _ranges(prefix: str, runs: list[list[str]]) -> str:
    if len(runs) == len(runs[0]) == 1:
        return prefix + runs[0][0]
    return f"{prefix}[{','.join(run[0] if len(run) == 1 else f'{run[0]}-{run[-1]}' for run in runs)}]"
