"""The compiled example cluster, from which the pages about nodes are generated."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from fournines.blueprint.contribution import Contribution
from fournines.cluster import file
from fournines.cluster.timers import derive
from fournines.cluster.topology import Cluster
from fournines.engine.compile import Blueprint, chosen, compile, exchange
from fournines.layers import LAYERS, SPECS
from fournines.layers.common.layer import Site
from fournines.operations.context import placeholder

ROOT = Path(__file__).resolve().parents[2]


@dataclass(frozen=True, slots=True)
class Example:
    """The example with placeholder secrets. ``parts`` has each layer's contribution."""

    cluster: Cluster
    parts: Mapping[str, Contribution]
    blueprint: Blueprint


def read_example() -> Example:
    """The cloud with every service. It keeps its images in Ceph, so their layer is from another example."""
    cloud, small = _compiled("everything"), _compiled("three-controllers")
    return replace(cloud, parts={**cloud.parts, "images": small.parts["images"]})


def _compiled(name: str) -> Example:
    cluster = file.load(ROOT / "examples" / f"{name}.yaml", SPECS)
    timers = derive(cluster)
    asked = exchange(cluster, timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    site = Site(cluster, timers, secrets, asked)
    return Example(cluster, {layer.name: layer.contribute(site) for layer in chosen(cluster, LAYERS)},
                   compile(cluster, timers, secrets, LAYERS))
