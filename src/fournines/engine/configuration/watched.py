"""Which restarts ``crashes.py`` watches. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fournines.blueprint.requests import RemoveFile, Request, WriteFile
from fournines.blueprint.steps import Step
from fournines.cluster.specs.compute_hardware import by_compute
from fournines.cluster.topology import Cluster
from fournines.layers.common import config


def watched(cluster: Cluster, steps: Sequence[Step]) -> Iterator[Step]:
    """The steps, with ``watched`` set on the restarts of OpenStack's daemons."""
    paths, hardware = config.main_files(cluster), by_compute(cluster)
    variants = {node.name: repr((node.config, hardware.get(node.name))) for node in cluster.nodes}
    for step in steps:
        is_daemon = step.unit and paths_in(next(iter(step.do.values()), ())).intersection(paths)
        yield replace(step, watched=variants) if is_daemon else step


def paths_in(requests: Sequence[Request]) -> set[str]:
    """The files that the requests write or remove."""
    return {request.path for request in requests if isinstance(request, WriteFile | RemoveFile)}
