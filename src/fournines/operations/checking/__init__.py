"""Everything that ``check`` says about a cluster file, with the line of each problem."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.operations.context import Opened


def check(opened: Opened) -> list[Finding]:
    """The warnings. Raises ``ClusterFileError`` if a layer refuses the file, if it is unsafe, or if a
    certificate is invalid."""
    from fournines.cluster.rules.refusals import refusals

    opened.blueprint_with_placeholders()
    if found := refusals(opened.cluster):
        raise ClusterFileError(found)
    if invalid := [each for each in opened.certificate_findings if each.severity is Severity.ERROR]:
        raise ClusterFileError(invalid)
    warnings = opened.warnings
    warned = {each.where for each in warnings}
    return [*warnings, *(each for each in (*_replaced_options(opened), *_shared_ports(opened),
                                           *_lost_wheels(opened), *_lost_images(opened))
                         if each.where not in warned)]


def refuse_unsafe(opened: Opened) -> None:
    """For ``plan`` and ``apply``. Raises ``ClusterFileError`` with the errors that other commands ignore."""
    from fournines.cluster.rules.refusals import refusals

    if found := refusals(opened.cluster):
        raise ClusterFileError(with_lines(opened.file, found))


def open_advisories(opened: Opened) -> str:
    """One line about the advisories to which the cluster is exposed, or an empty string."""
    from fournines.operations.checking.advisories import mention

    return mention(opened.cluster, opened.blueprint_with_placeholders())


def with_lines(file: Path, findings: Sequence[Finding]) -> list[Finding]:
    """The findings with their file and line. The name of a setting moves into the summary."""
    from fournines.cluster.file import places_of

    return [each if each.where == place
            else replace(each, where=place, summary=f"{each.where}: {each.summary}")
            for each, place in zip(findings, places_of(file, findings), strict=True)]


def as_data(file: Path, findings: Sequence[Finding]) -> list[dict[str, object]]:
    """For ``--json``. ``where`` may be the name of a setting, and ``place`` is always in the file."""
    return [{**each.as_data(), "place": str(located.where)}
            for each, located in zip(findings, with_lines(file, findings), strict=True)]


def _replaced_options(opened: Opened) -> Iterator[Finding]:
    from fournines.cluster.rules.usage import as_warning
    from fournines.layers.common.config import replaced_options

    cluster = opened.cluster
    if cluster.config or any(node.config for node in cluster.nodes):
        plain = replace(cluster, config=(), policies={},
                        nodes=tuple(replace(node, config=()) for node in cluster.nodes))
        files = replace(opened, cluster=plain).blueprint_with_placeholders().files
        yield from map(as_warning, dict.fromkeys(replaced_options(cluster, files)))


def _lost_wheels(opened: Opened) -> Iterator[Finding]:
    from fournines.engine.environment.wheels import is_lost

    for pin in filter(is_lost, opened.cluster.wheels.pins):
        yield Finding(Severity.WARNING, f"{pin.file} does not exist, so it cannot be installed on a node",
                      "copy the file there, or correct the path", where=f"wheels.pins.{pin.name}")


def _lost_images(opened: Opened) -> Iterator[Finding]:
    """A warning, because only the apply that creates an image needs its file."""
    for name, image in opened.cluster.specs.api.images.items():
        if image.path and not os.path.isfile(image.path):
            yield Finding(Severity.WARNING, f"{image.path} is no file, so image {name} cannot be created",
                          "copy the file there, or correct the path", where=f"layers.api.images.{name}.path")


def _shared_ports(opened: Opened) -> Iterator[Finding]:
    """DRBD's are the only ports that the operator chooses."""
    for index, volume in enumerate(opened.cluster.specs.storage.resources):
        purposes = dict.fromkeys(port.purpose for port in opened.ports() if port.protocol == "tcp"
                                 and port.number <= volume.port <= (port.last or port.number))
        if len(purposes) > 1:
            yield Finding(Severity.WARNING, f"port {volume.port} has two uses: {'; '.join(purposes)}",
                          "write a free port; DRBD usually uses ports from 7700",
                          where=f"layers.storage.resources[{index}].port")
