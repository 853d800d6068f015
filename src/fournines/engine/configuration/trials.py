"""The steps in which a service's own code loads the operator's changed options, before anything else changes.

There are none without ``config``, and they run only where a running daemon's file is about to change. No I/O.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping

from fournines.blueprint.predicate import All, Not, Surely
from fournines.blueprint.requests import Request, Run, WriteFile
from fournines.blueprint.scripts import source
from fournines.blueprint.steps import On, Step
from fournines.cluster.config.values import section_of
from fournines.cluster.topology import ServiceOption
from fournines.engine.steps.desired_state import FilesAsDesired, PathState, Phase, UnitIn
from fournines.layers.common import config
from fournines.layers.common.site import Site

_LOADED_S = 900.0


def trials(site: Site, restarts: Iterable[Step]) -> Iterator[Step]:
    """One step for each file that these restarts write, if the cluster file has options for it."""
    services = config.main_files(site.cluster)
    units: dict[str, str] = {}
    files: dict[str, dict[str, WriteFile]] = {}
    for restart in restarts:
        for node, requests in restart.do.items():
            for request in requests:
                if isinstance(request, WriteFile) and request.path in services and node not in site.joining:
                    units.setdefault(request.path, restart.unit)
                    files.setdefault(request.path, {})[node] = request
    for path, by_node in files.items():
        if do := _requests(site, services[path], by_node):
            written = FilesAsDesired({node: (PathState.of_request(by_node[node]),) for node in do})
            yield Step(f"config: load the new {path}", On.EACH, do,
                       f"a value that {services[path]} refuses must stop no daemon",
                       unless=Not(Surely(All((UnitIn(units[path], Phase.UP), Not(written))))), vital=True)


def _requests(site: Site, service: str, files: Mapping[str, WriteFile]) -> dict[str, tuple[Request, ...]]:
    """For the first node with each set of options."""
    nodes: dict[tuple[ServiceOption, ...], str] = {}
    for node in files:
        written = (*site.cluster.config, *site.cluster.node(node).config)
        if options := tuple(option for option in written if option.service == service):
            nodes.setdefault(options, node)
    requests: dict[str, tuple[Request, ...]] = {}
    for options, node in nodes.items():
        file = files[node]
        arguments = {"service": service, "path": file.path, "content": file.content.decode(),
                     "options": [(section_of(option.section), option.name) for option in options]}
        requests[node] = (Run((site.release.python[0], "-I", "-B", "-Wignore", "-"),
                              stdin=source("openstack", "load_config.py"),
                              env={"LOAD_CONFIG": json.dumps(arguments)},
                              user=service if file.group == service else "", timeout_s=_LOADED_S),)
    return requests
