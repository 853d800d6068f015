"""The step that builds the release's virtual environment on the nodes. No I/O."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import NODE_PYTHON, Run, SendWheels
from fournines.blueprint.scripts import source
from fournines.blueprint.steps import On, Step
from fournines.distros.environment import INSTALLER, Environment, Wheel
from fournines.engine.steps.desired_state import FilesAsDesired, PathState
from fournines.layers.common.layer import Site

STEP = "packages: install OpenStack"
_INCOMING = "/var/cache/fournines/wheels"
_INSTALL_S = 3600.0


def steps(site: Site, layers: Collection[Contribution]) -> tuple[Step, ...]:
    """None for a release that the distribution packages."""
    environment, by_node = site.release.environment, _parts(layers)
    if environment is None or not by_node:
        return ()
    made = {parts: requests(environment, parts, site.cluster.wheels.index) for parts in set(by_node.values())}
    desired = {node: tuple(map(PathState.desired, each)) for node, each in marks(site, layers).items()}
    return (Step(STEP, On.EACH, {node: made[parts] for node, parts in by_node.items()},
                 why=f"{environment.root} has the code of release {site.release.name}; whatever runs now "
                     "keeps its own", unless=FilesAsDesired(desired)),)


def marks(site: Site, layers: Iterable[Contribution]) -> dict[str, tuple[NodeFile, ...]]:
    """By node, the files that the installer writes last. They are read through the links, to check those."""
    if (environment := site.release.environment) is None:
        return {}
    return {node: tuple(mark for name in parts for mark in _marks_of(environment, name))
            for node, parts in _parts(layers).items()}


def _marks_of(environment: Environment, part: str) -> tuple[NodeFile, NodeFile]:
    service_root = environment.root_of(environment.parts[part].service)
    return (NodeFile(f"{environment.link}/parts/{part}", environment.root.encode()),
            NodeFile(f"{service_root}/parts/{part}.linked", service_root.encode()))


def requests(environment: Environment, parts: Collection[str], index: str = "") -> tuple[SendWheels, Run]:
    """What installs these parts on a node, or in a lab's image."""
    wheels = environment.wheels(parts)
    asked = {"root": environment.root, "link": environment.link, "site": environment.site,
             "python": environment.python, "incoming": _INCOMING, "wheels": [each.sha256 for each in wheels],
             "installer": next(each.sha256 for each in wheels if each.name == INSTALLER),
             "borrowed": [each for patterns in environment.borrowed.values() for each in patterns],
             "parts": {name: asdict(part) for name, part in environment.parts.items() if name in parts},
             "services": _services(environment, parts)}
    return (sending(environment, wheels, index),
            Run((*NODE_PYTHON, "-", "install", *parts), stdin=source("openstack", "install_environment.py"),
                env={"FOURNINES_ENVIRONMENT": json.dumps(asked)}, timeout_s=_INSTALL_S))


def _services(environment: Environment, parts: Collection[str]) -> dict[str, dict[str, object]]:
    """By a service's link: its parts among these, and their wheels as positions in the list of all."""
    positions = {wheel: position for position, wheel in enumerate(environment.wheels(parts))}
    services: dict[str, dict[str, object]] = {}
    for service, link in environment.service_roots.items():
        if own := [name for name in environment.parts_of(service) if name in parts]:
            services[link] = {"parts": own, "wheels": [positions[wheel] for wheel in environment.wheels(own)]}
    return services


def sending(environment: Environment, wheels: tuple[Wheel, ...], index: str = "") -> SendWheels:
    """The request that fetches these wheels, and puts them on a node."""
    index_options = (f"--index-url={index}",) if index else ()
    return SendWheels(_INCOMING, wheels, (*environment.pip_options, *index_options))


def wheels_of(all_steps: Iterable[Step]) -> list[Wheel]:
    """The wheels that a blueprint's steps put on any node, by name."""
    wheels: set[Wheel] = set()
    for step in all_steps:
        for node_requests in step.do.values() if step.name == STEP else ():
            wheels.update(*(request.wheels for request in node_requests if isinstance(request, SendWheels)))
    return sorted(wheels)


def _parts(layers: Iterable[Contribution]) -> Mapping[str, tuple[str, ...]]:
    found: dict[str, set[str]] = {}
    for layer in layers:
        for node, names in layer.release_parts.items():
            found.setdefault(node, set()).update(names)
    return {node: tuple(sorted(names)) for node, names in found.items() if names}
