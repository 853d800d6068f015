"""The file that marks a node as drained, and the conditions that read it.

Health checks on the node read the file too, so the node gets no work after a reboot either.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.predicate import Evaluation, Predicate
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import ReadFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.on_node.lib.drained import DRAINED

MARK, PROBE = str(DRAINED), "host.drained"
NO, PARTLY, FULLY = "in service", "partly drained", "drained"
"""The values of the probe. The last two are also the file's content."""


def probe(nodes: Iterable[str]) -> Probe:
    """Whether each node is drained."""
    return Probe(PROBE, dict.fromkeys(nodes, ReadFile(MARK)), _parse)


def read_by(node: str, script: str) -> Probe:
    """Whether the installed version of a script knows the mark."""
    return Probe(f"{PROBE} is read by {script}", {node: ReadFile(script)}, _names_mark)


@replies.file
def _names_mark(script: bytes | None) -> bool:
    return script is not None and MARK.encode() in script


@replies.file
def _parse(mark: bytes | None) -> str:
    if mark is None:
        return NO
    return FULLY if mark.strip() == FULLY.encode() else PARTLY


def drained_nodes(snapshot: Snapshot) -> dict[str, str]:
    """The nodes that are known to be drained, each with ``PARTLY`` or ``FULLY``."""
    return {node: str(state) for node, state in snapshot.known(PROBE).items() if state != NO}


@dataclass(frozen=True, slots=True)
class InService:
    """The node is not known to be drained. It is never unknown."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        state = snapshot.value(node, PROBE)
        if state in (PARTLY, FULLY):
            return Evaluation(False, about(node, f"is {state}"), ((node, PROBE, str(state)),))
        return Evaluation(True, about(node, "is not drained"))

    def __str__(self) -> str:
        return "it is not drained"


@dataclass(frozen=True, slots=True)
class UnlessDrained:
    """The part holds, or the node is drained. For conditions that a drain makes false on purpose."""

    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        serving, inner = InService().evaluate(snapshot, node), self.part.evaluate(snapshot, node)
        return inner if serving.truth else Evaluation(True, serving.reasons, serving.consulted)

    def __str__(self) -> str:
        return str(self.part)


@dataclass(frozen=True, slots=True)
class DoneOrStopped:
    """A step of the drain of ``drained`` is done. Once that drain is complete, a service that does not answer
    counts as done, because it may have been stopped since."""

    drained: str
    done: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        inner, state = self.done.evaluate(snapshot, node), snapshot.value(self.drained, PROBE)
        if inner.truth is None and state == FULLY:
            return Evaluation(True, about(self.drained, f"is {FULLY}"), ((self.drained, PROBE, FULLY),))
        return inner

    def __str__(self) -> str:
        return str(self.done)
