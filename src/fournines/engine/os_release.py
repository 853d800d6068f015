"""The check that every node runs the distribution that the cluster file selects."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.node_names import name_list
from fournines.blueprint.requests import ReadFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster.notation import one_line
from fournines.distros import DISTROS, Distro
from fournines.findings import Finding, Severity

PROBE, PATH = "node.os_release", "/etc/os-release"


@dataclass(frozen=True, slots=True)
class OsRelease:
    """``ID``, ``VERSION_ID`` and ``PRETTY_NAME``, see os-release(5)."""

    id: str
    version: str
    name: str


@replies.file
def parse(content: bytes | None) -> OsRelease | None:
    """The content of the file, or None if there is no such file."""
    if content is None:
        return None
    values = {}
    for line in content.decode(errors="replace").splitlines():
        key, _, value = line.partition("=")
        values[key] = value.strip().strip("\"'")
    system, version = values.get("ID", "linux"), values.get("VERSION_ID", "")
    return OsRelease(system, version, one_line(values.get("PRETTY_NAME") or f"{system} {version}".strip()))


def probe(nodes: Iterable[str]) -> Probe:
    """Reads the file on each node."""
    return Probe(PROBE, dict.fromkeys(nodes, ReadFile(PATH)), parse)


def mismatches(distro: Distro, nodes: Iterable[str], snapshot: Snapshot) -> tuple[Finding, ...]:
    """One error for each other distribution that was found, with its nodes."""
    others: dict[OsRelease, list[str]] = {}
    for node in nodes:
        seen = snapshot.value(node, PROBE)
        if isinstance(seen, OsRelease) and (seen.id, seen.version) != distro.os_release:
            others.setdefault(seen, []).append(node)
    return tuple(
        Finding(Severity.ERROR, f"release {distro.release} needs {distro.title}, but {PATH} says "
                                f"{seen.name} on {name_list(names)}", remedy=_remedy(distro, seen))
        for seen, names in others.items())


def _remedy(distro: Distro, seen: OsRelease) -> str:
    fitting = [each for each in DISTROS.values() if each.os_release == (seen.id, seen.version)]
    install = f"install {distro.title} there"
    if not fitting:
        return install
    return f"write release: {fitting[0].release}, or {install}; Fournines does not upgrade the distribution"
