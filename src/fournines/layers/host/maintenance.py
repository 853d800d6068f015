"""Mark a node as drained or in service, and reboot it."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import drained, replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import Fact, OnEvery, Surely, Test
from fournines.blueprint.requests import JsonValue, RemoveFile, Run, WriteFile
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import On, Step
from fournines.findings import Severity
from fournines.layers.common.layer import Site

BOOT_ID = "host.boot_id"


def systemctl_later(verb: str) -> Run:
    """Through a timer, so that the reply gets out before the connection is closed. systemd refuses the timer
    if an interrupted run has already begun to stop the node."""
    return Run(("sh", "-c", ("systemd-run --quiet --on-active=1 --timer-property=AccuracySec=100ms "
                             f'systemctl {verb} || [ "$(systemctl is-system-running)" = stopping ]')))


REBOOT = systemctl_later("reboot")


def invariant(nodes: tuple[str, ...]) -> Invariant:
    """A reminder, because a drained node takes over no role."""
    return Invariant("no node is drained", OnEvery(nodes, drained.InService()),
                     "when its maintenance is over: fournines node resume NODE", Severity.WARNING)


def _marking(name: str, node: str, state: str, why: str, unless: Fact) -> Work:
    request = (RemoveFile(drained.MARK) if state == drained.NO
               else WriteFile(drained.MARK, f"{state}\n".encode()))
    return Work((Step(f"host: {name}", On.EACH, {node: (request,)}, why, unless=unless),))


def begin_drain(site: Site, node: str) -> Work:
    """From here on the node's health checks turn new work away."""
    return _marking("mark the node", node, drained.PARTLY, "its health checks then turn new work away",
                    Fact(drained.PROBE, test=Test.NE, desired=drained.NO))


def end_drain(site: Site, node: str) -> Work:
    """Only now does ``status`` call the node drained."""
    return _marking("record that the drain is complete", node, drained.FULLY, "status shows it",
                    Fact(drained.PROBE, desired=drained.FULLY))


def begin_resume(site: Site, node: str) -> Work:
    """A node that an interrupted resume leaves behind must not look safe to stop."""
    return _marking("record that the drain is being undone", node, drained.PARTLY, "status shows it",
                    Fact(drained.PROBE, test=Test.NE, desired=drained.FULLY))


def end_resume(site: Site, node: str) -> Work:
    """From here on the node's health checks accept work."""
    return _marking("remove the mark", node, drained.NO, "its health checks then accept work",
                    Fact(drained.PROBE, desired=drained.NO))


def boot_ids(nodes: Iterable[str]) -> Probe:
    """The kernel draws a new one at every boot."""
    request = Run(("cat", "/proc/sys/kernel/random/boot_id"), timeout_s=5)
    return Probe(BOOT_ID, dict.fromkeys(nodes, request), _parse_boot_id)


def _parse_boot_id(reply: JsonValue) -> str:
    if not (boot_id := replies.stripped(reply)):
        raise Unreadable("no boot id")
    return boot_id


def reboot(node: str, boot_id: str) -> Work:
    """Reboot the node if it still has this boot id."""
    return Work((Step("host: reboot", On.EACH, {node: (REBOOT,)}, "the node is drained",
                      unless=Fact(BOOT_ID, test=Test.NE, desired=boot_id),
                      only_if=Fact(drained.PROBE, desired=drained.FULLY),
                      refusal=f"fournines node drain {node}"),), (boot_ids((node,)),))


def booted(node: str, boot_id: str, within_s: float) -> Work:
    """Wait until the node answers with another boot id."""
    is_back = Surely(Fact(BOOT_ID, test=Test.NE, desired=boot_id))
    return Work((wait_for("host: wait for the boot", node, is_back, within_s,
                          why="a new boot id shows that it has restarted"),), (boot_ids((node,)),))
