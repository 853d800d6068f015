"""Take away a file whose setting the cluster file does not have."""

from __future__ import annotations

from functools import partial

from fournines.blueprint import replies
from fournines.blueprint.files import ORIGINALS
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, Fact
from fournines.blueprint.requests import ReadFile, RemoveFile, Unit
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.formats.document import MANAGED


def _is_ours(replaces: bool, content: bytes | None) -> bool:
    if content is None:
        return False
    return not replaces or MANAGED.encode() in content.partition(b"\n")[0]


def withdraw(layer: str, path: str, nodes: tuple[str, ...], *, replaces: bool = False) -> Work:
    """Remove the file. If it ``replaces`` one of the system's, put that back, but only while its first line
    is our notice: the operator may have written their own since."""
    probe = Probe(f"{layer}.leftover {path}", dict.fromkeys(nodes, ReadFile(path)),
                  replies.file(partial(_is_ours, replaces)))
    gone = Fact(probe.name, desired=False)
    requests = (RemoveFile(path, ORIGINALS if replaces else ""),
                *((Unit("daemon-reload"),) if path.startswith("/etc/systemd/") else ()))
    return Work((Step(f"{layer}: {'restore' if replaces else 'remove'} {path}", On.EACH,
                      dict.fromkeys(nodes, requests), "the cluster file no longer has its setting",
                      unless=gone, only_if=Answers(probe.name), refusal="check that file on the node",
                      until=Gate(gone, 10.0)),), (probe,))
