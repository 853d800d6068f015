"""Why a condition holds or not. A reason keeps its node apart from its text until it is printed."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from fournines.blueprint.node_names import IN_FULL, name_list


@dataclass(frozen=True, slots=True)
class Reason:
    """One thing that was found."""

    text: str
    node: str = ""
    """Empty if it is not about one node."""

    def __str__(self) -> str:
        return f"{self.node}: {self.text}" if self.node else self.text


Reasons = tuple[Reason, ...]


def about(node: str, text: str) -> Reasons:
    """A single reason about one node."""
    return (Reason(text, node),)


def overall(text: str) -> Reasons:
    """A single reason that is not about one node."""
    return (Reason(text),)


def of_nodes(texts: Mapping[str, str]) -> Reasons:
    """A reason for each node."""
    return tuple(Reason(text, node) for node, text in texts.items())


def merged(reasons: Iterable[Reason]) -> list[str]:
    """A line for each text, as in ``ctl1, ctl2: text``. What does not fit is counted."""
    groups: dict[tuple[str, bool], list[str]] = {}
    for reason in dict.fromkeys(reasons):
        groups.setdefault((reason.text, bool(reason.node)), []).append(reason.node)
    lines: list[str] = []
    hidden = 0
    for (text, has_nodes), nodes in groups.items():
        if len(lines) == IN_FULL:
            hidden += len(nodes)
        else:
            lines.append(f"{name_list(nodes)}: {text}" if has_nodes else text)
    return [*lines, f"and {hidden} more"] if hidden else lines


def listed(reasons: Iterable[Reason]) -> list[str]:
    """A line for each reason. A long list is ``merged``."""
    distinct = dict.fromkeys(reasons)
    return list(map(str, distinct)) if len(distinct) <= IN_FULL else merged(distinct)
