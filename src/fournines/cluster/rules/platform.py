"""The rule that refuses what a cluster file's platform does not support."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Protocol, runtime_checkable

from fournines.cluster.document import Problem
from fournines.cluster.draft import Draft
from fournines.distros import DISTROS, PLATFORMS, Distro, distros_with


@runtime_checkable
class DependsOnPlatform(Protocol):
    """Layer settings with values that only some platforms support."""

    def unsupported(self, distro: Distro) -> Iterator[Problem]:
        """A problem for each such value. Paths are relative to the layer."""
        ...


def platform(draft: Draft) -> Iterator[Problem]:
    """``distro`` must ship ``release``, and the platform must support every layer and service."""
    if not draft.release:
        return
    candidates = distros_with(draft.release)
    distro = next((each for each in candidates if draft.distro in ("", each.name)), None)
    if distro is None:
        distro = DISTROS[draft.distro]
        yield Problem(("distro",), f"{distro.title} ships release {distro.release}, not {draft.release}",
                      f"write distro: {candidates[0].name}, or release: {distro.release}")
        return
    for layer, settings in draft.layers.items():
        yield from _of_layer(layer, settings, distro)


def _of_layer(layer: str, settings: object, distro: Distro) -> Iterator[Problem]:
    on = f"release {distro.release} ({distro.title})"
    if reason := distro.unsupported_layers.get(layer):
        other = next(each.release for each in PLATFORMS if layer not in each.release.unsupported_layers)
        successor = distro.successors.get(layer)
        remedy = f"use the layer {successor} instead" if successor else "remove the layer"
        yield Problem(("layers", layer), f"layer {layer} is not supported on {on}, because {reason}",
                      f"{remedy}, or write release: {other.name}", at_key=True)
    elif isinstance(settings, DependsOnPlatform):
        for problem in settings.unsupported(distro):
            yield Problem(("layers", layer, *problem.path), problem.what, problem.instead)
