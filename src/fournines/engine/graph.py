"""Ordering in a dependency graph of names. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping


class Cycle(ValueError):
    """A dependency cycle. ``path`` goes around it once."""

    def __init__(self, path: tuple[str, ...]) -> None:
        super().__init__(f"a dependency cycle: {' -> '.join(path)}")
        self.path = path


def levels(needs: Mapping[str, Collection[str]]) -> tuple[tuple[str, ...], ...]:
    """Group the names into waves, each name one wave after the last that it needs.

    Within a wave, names keep the order of ``needs``. Raises ``Cycle``, or KeyError for an unknown name.
    """
    level: dict[str, int] = {}
    waiting = dict(needs)
    depth = 0
    while waiting:
        ready = [name for name, desired in waiting.items() if all(need in level for need in desired)]
        if not ready:
            raise Cycle(_cycle(waiting))
        level.update(dict.fromkeys(ready, depth))
        for name in ready:
            del waiting[name]
        depth += 1
    return tuple(tuple(name for name in needs if level[name] == wave) for wave in range(depth))


def ancestors(needs: Mapping[str, Collection[str]], name: str) -> frozenset[str]:
    """Everything that ``name`` needs, directly or indirectly."""
    found: set[str] = set()
    queue = list(needs[name])
    while queue:
        need = queue.pop()
        if need not in found:
            found.add(need)
            queue.extend(needs[need])
    return frozenset(found)


def ends(needs: Mapping[str, Collection[str]], among: Iterable[str]) -> tuple[str, ...]:
    """The names in ``among`` that no other of them needs. Waiting for these waits for all."""
    names = tuple(among)
    needed = {need for name in names for need in needs[name]}
    return tuple(name for name in names if name not in needed)


def starts(needs: Mapping[str, Collection[str]], among: Iterable[str]) -> tuple[str, ...]:
    """The names in ``among`` that need no other of them. Delaying these delays all."""
    names = tuple(among)
    return tuple(name for name in names if not set(needs[name]) & set(names))


def _cycle(needs: Mapping[str, Collection[str]]) -> tuple[str, ...]:
    """Find one cycle among names that each need another of them."""
    name = next((name for name, desired in needs.items() if any(need in needs for need in desired)), None)
    if name is None:
        missing = sorted({need for desired in needs.values() for need in desired} - set(needs))
        raise KeyError(f"needed but not there: {', '.join(missing)}")
    walked: list[str] = []
    while name not in walked:
        walked.append(name)
        name = next(need for need in needs[name] if need in needs)
    return (*walked[walked.index(name):], name)
