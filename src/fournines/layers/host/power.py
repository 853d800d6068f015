"""Mark the nodes of a cluster that is shut down, power them off, and wait for their boot."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import replies
from fournines.blueprint.check import Described
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, Fact, Not, OnEvery, Predicate, Surely
from fournines.blueprint.requests import FileFacts, RemoveFile, Request, Run, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.host.maintenance import BOOT_ID, boot_ids, systemctl_later

MARK, MARKED = "/var/lib/fournines/shut-down", "host.shut_down"
"""The file that a node has from the beginning of ``shutdown`` until the end of ``start``, and its probe."""
STOP_MARK, STOPPING = "/run/fournines-services-stopped", "host.services_stopped"
"""The same from when the node's services are stopped until its next boot."""
POWER_OFF = systemctl_later("poweroff")
AS_AT_BOOT = Run(("systemctl", "start", "--no-block", "multi-user.target", "timers.target"))
_OFF_S = 600.0
_ANSWERS = Surely(Answers(BOOT_ID))


def probes(nodes: Iterable[str]) -> tuple[Probe, Probe]:
    """``MARKED`` and ``STOPPING``."""
    names = tuple(nodes)
    return (Probe(MARKED, dict.fromkeys(names, FileFacts((MARK,))), replies.any_exists),
            Probe(STOPPING, dict.fromkeys(names, FileFacts((STOP_MARK,))), replies.any_exists))


def contribution(nodes: tuple[str, ...]) -> Contribution:
    """Nodes that only boot start no guests, and do not resume fencing."""
    in_service = Described(Not(Surely(Fact(MARKED))), "it is not shut down", "was shut down")
    return Contribution(probes=probes(nodes)[:1], invariants=(
        Invariant("no node waits for fournines start", OnEvery(nodes, in_service), "fournines start"),))


def _on_each(nodes: tuple[str, ...], name: str, why: str, requests: tuple[Request, ...], done: Predicate,
             within_s: float = 0.0) -> Work:
    step = Step(f"host: {name}", On.EACH, dict.fromkeys(nodes, requests), why, unless=done,
                until=Gate(done, within_s) if within_s else None)
    return Work((step,), (*probes(nodes), boot_ids(nodes)))


def begin_shutdown(nodes: tuple[str, ...]) -> Work:
    """From here on ``status`` asks for ``start``."""
    return _on_each(nodes, "mark the node as shut down", "start then knows what to undo",
                    (WriteFile(MARK, b""),), Fact(MARKED))


def begin_stop(nodes: tuple[str, ...]) -> Work:
    """A repeated ``shutdown`` no longer asks the services."""
    return _on_each(nodes, "record that the services stop", "start restarts them if the node stays on",
                    (WriteFile(STOP_MARK, b""),), Fact(STOPPING))


def power_off(nodes: tuple[str, ...]) -> Work:
    """All writes are on disk before a node stops answering."""
    return _on_each(nodes, "power off", "its services have stopped",
                    (Run(("sync",), timeout_s=_OFF_S), POWER_OFF),
                    Described(Not(_ANSWERS), "it no longer answers", "still answers"), _OFF_S)


def booted(nodes: tuple[str, ...], within_s: float) -> Work:
    """Wait until the nodes answer."""
    answers = Described(_ANSWERS, "it is on", "does not answer: power it on")
    return _on_each(nodes, "wait for the boot", "its services start with it", (), answers, within_s)


def start_services(nodes: tuple[str, ...]) -> Work:
    """For the nodes of a shutdown that was given up."""
    return _on_each(nodes, "start the services again", "the node has not booted since they stopped",
                    (AS_AT_BOOT, RemoveFile(STOP_MARK)), Fact(STOPPING, desired=False))


def end_start(nodes: tuple[str, ...]) -> Work:
    """The last step on a node."""
    return _on_each(nodes, "remove the mark of the shutdown", "the node is in service", (RemoveFile(MARK),),
                    Fact(MARKED, desired=False))
