"""Unified diffs with secrets hidden. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import takewhile

Mask = Callable[[str], str]
HIDDEN = "(hidden)"


def masked_diff(path: str, old: bytes, new: bytes, mask: Mask) -> str:
    """The unified diff from ``old`` to ``new``, or an empty string if either is not text.

    ``mask`` knows only the current secrets. So if a new line has a secret, the rest of every line with the
    same prefix is hidden, in the old text too. If a secret has no prefix, neither text is shown.
    """
    try:
        before, after = old.decode(), new.decode()
    except UnicodeDecodeError:
        return ""
    prefixes = _prefixes(after, mask)
    shown_after = [mask(line) for line in after.splitlines()]
    if "" in prefixes:
        return f"--- {path}\n+++ {path}\n{HIDDEN}: its lines are secrets"
    shown_before = [_hide_rest(mask(line), prefixes) for line in before.splitlines()]
    shown_after = [_hide_rest(line, prefixes) for line in shown_after]
    return "\n".join(unified_diff(path, shown_before, shown_after))


def unified_diff(path: str, old: Sequence[str], new: Sequence[str]) -> Iterator[str]:
    """The lines of the diff, of which the first two name the file. Nothing is hidden."""
    import difflib  # only a plan with changed files needs it

    return difflib.unified_diff(old, new, path, path, lineterm="", n=2)


def _prefixes(text: str, mask: Mask) -> frozenset[str]:
    """The prefix before the secret in each line that has one."""
    found = set()
    for line in text.splitlines():
        shown = mask(line)
        if shown != line:
            pairs = zip(line, shown, strict=False)
            same = "".join(one for one, _ in takewhile(lambda pair: pair[0] == pair[1], pairs))
            found.add(same.strip())
    return frozenset(found)


def _hide_rest(line: str, prefixes: frozenset[str]) -> str:
    for prefix in prefixes:
        if line.strip().startswith(prefix):
            return line[:line.index(prefix) + len(prefix)] + HIDDEN
    return line
