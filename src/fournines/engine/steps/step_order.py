"""Collect and order all steps: package installation, files, services and the layers' own. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.requests import InstallPackages
from fournines.blueprint.steps import On, Step, files_of
from fournines.engine import graph
from fournines.engine.steps.desired_state import FilesAsDesired, PackagesInstalled, PathState
from fournines.engine.steps.service_steps import ServiceSteps, writes
from fournines.layers.common.layer import Layer

INSTALL = "packages: install"
_INSTALL_S = 3600.0   # a cloud's controller has over 700 packages
# Packaged units that are no service of a layer, or not on every node that has them. The first three would
# start services before they are configured, and nothing uses the last two.
_ALSO_DISABLED = ("epmd.service", "ovn-central.service", "ovn-host.service", "haproxy.service",
                  "rtslib-fb-targetctl.service")


def ordered_steps(layers: Sequence[Layer], parts: Mapping[str, Contribution],
                  services: Mapping[str, Sequence[ServiceSteps]],
                  environment: Sequence[Step] = (), trials: Sequence[Step] = ()) -> tuple[Step, ...]:
    """All steps in dependency order, with their ``needs`` completed.

    ``parts`` and ``services`` are keyed by the names of the cluster's layers. ``layers`` are all known
    layers. ``environment`` is the installation of a release that the distribution does not package.
    ``trials`` follow it, and precede every layer.
    """
    install = _install_step(parts)
    first: tuple[str, ...] = (install.name,) if install else ()
    environment = [replace(step, needs=first) for step in environment]
    first += tuple(step.name for step in environment)
    trials = [replace(step, needs=first) for step in trials]
    first += tuple(step.name for step in trials)
    provision = {layer: _provision(layer, parts[layer], services[layer], first) for layer in parts}
    acting = {layer: _acting(parts[layer], services[layer], [step.name for step in provision[layer]] or first)
              for layer in parts}
    steps = [*(_with_sources(install, parts) if install else ()), *environment, *trials,
             *(step for layer in parts for step in (*provision[layer], *acting[layer]))]
    refuse_twice("step", (step.name for step in steps))
    every = {step.name: step for step in steps}
    _refuse_unknown_needs(every)
    needs = {step.name: step.needs for step in steps}
    before = _layers_before(layers)
    for layer in parts:
        # Files are written without waiting for other layers, so that a full disk is found before any service
        # is started or changed.
        last: list[str] = []
        for other in parts:
            if other in before[layer]:
                awaited = [step.name for step in (*provision[other], *acting[other]) if not step.trailing]
                last += graph.ends(needs, awaited)
        for name in graph.starts(needs, [step.name for step in acting[layer]]):
            every[name] = replace(every[name], needs=tuple(dict.fromkeys((*every[name].needs, *last))))
    complete = {step.name: step.needs for step in every.values()}
    return tuple(every[name] for wave in graph.levels(complete) for name in wave)


def refuse_twice(what: str, names: Iterable[str]) -> None:
    """Raise ValueError for a duplicate name."""
    seen: set[str] = set()
    for name in names:
        if name in seen:
            raise ValueError(f"two {what}s are called {name!r}")
        seen.add(name)


def _install_step(parts: Mapping[str, Contribution]) -> Step | None:
    names: dict[str, tuple[str, ...]] = {}
    for part in parts.values():
        for node, packages in part.packages.items():
            names[node] = tuple(dict.fromkeys((*names.get(node, ()), *packages)))
    if not any(names.values()):
        return None
    units = {node: list(_ALSO_DISABLED) for node in names}
    for part in parts.values():
        for node in units.keys() & part.idle_units.keys():
            units[node] += part.idle_units[node]
    for service in (service for part in parts.values() for service in part.services):
        for node in units.keys() & service.nodes:
            units[node].append(service.unit)
    # A node that booted before it is configured would otherwise start a standalone broker and OVN databases.
    return Step(INSTALL, On.EACH,
                {node: (InstallPackages(packages, _INSTALL_S, tuple(dict.fromkeys(units[node]))),)
                 for node, packages in names.items()},
                why="all packages are installed before anything is configured, enabled or started",
                unless=PackagesInstalled(names))


def _with_sources(install: Step, parts: Mapping[str, Contribution]) -> list[Step]:
    """The installation, after the steps that write the files that it depends on."""
    before = []
    for layer, part in parts.items():
        if not any(part.before_packages.values()):
            continue
        do = {node: writes(files) for node, files in part.before_packages.items()}
        desired = {node: tuple(map(PathState.desired, files)) for node, files in part.before_packages.items()}
        before.append(Step(f"{layer}: write the package sources", On.EACH, do,
                           why="packages come from the site's mirror or through its proxy",
                           unless=FilesAsDesired(desired)))
    return [*before, replace(install, needs=tuple(step.name for step in before))]


def _provision(layer: str, part: Contribution, services: Sequence[ServiceSteps],
               first: tuple[str, ...]) -> list[Step]:
    plain = _write_step(layer, part)
    steps = [*([plain] if plain else []), *(each.configure for each in services)]
    checked = (*first, *(check.name for check in part.checks))
    return [*(replace(check, needs=(*first, *check.needs)) for check in part.checks),
            *(replace(step, needs=checked) for step in steps)]


def _acting(part: Contribution, services: Sequence[ServiceSteps], first: Sequence[str]) -> list[Step]:
    steps = [*part.steps, *(step for each in services for step in each.all)]
    return [replace(step, needs=tuple(dict.fromkeys((*first, *step.needs)))) for step in steps]


def _write_step(layer: str, part: Contribution) -> Step | None:
    """Directories, and the files that belong to no service."""
    owned = {(node, path) for service in part.services for node in service.nodes for path in service.files}
    items: dict[str, list[NodeDirectory | NodeFile]] = {}
    for node, directories in part.directories.items():
        items.setdefault(node, []).extend(directories)
    for node, files in part.files.items():
        items.setdefault(node, []).extend(item for item in files if (node, item.path) not in owned)
    items = {node: plain for node, plain in items.items() if plain}
    if not items:
        return None
    desired = {node: tuple(PathState.desired(item) for item in plain) for node, plain in items.items()}
    return Step(files_of(layer), On.EACH, {node: writes(plain) for node, plain in items.items()},
                why="its directories, and the files whose change needs no restart",
                unless=FilesAsDesired(desired))


def _refuse_unknown_needs(steps: Mapping[str, Step]) -> None:
    for step in steps.values():
        if unknown := [need for need in step.needs if need not in steps]:
            raise ValueError(f"step {step.name!r} needs steps that do not exist: {', '.join(unknown)}")


def _layers_before(layers: Sequence[Layer]) -> dict[str, frozenset[str]]:
    """Each layer's predecessors, including those through layers that this cluster does not have."""
    after = {layer.name: layer.after for layer in layers}
    for layer in layers:
        if unknown := [name for name in layer.after if name not in after]:
            raise ValueError(f"layer {layer.name} is after layers that do not exist: {', '.join(unknown)}")
    graph.levels(after)
    return {name: graph.ancestors(after, name) for name in after}
