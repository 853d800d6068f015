"""The compiled example cluster, from which the pages about nodes are generated."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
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
FILE = ROOT / "examples" / "everything.yaml"


@dataclass(frozen=True, slots=True)
class Example:
    """The example with placeholder secrets. ``parts`` has each layer's contribution to ``blueprint``."""

    cluster: Cluster
    site: Site
    parts: Mapping[str, Contribution]
    blueprint: Blueprint


def read_example() -> Example:
    """Load and compile the example."""
    cluster = file.load(FILE, SPECS)
    timers = derive(cluster)
    asked = exchange(cluster, timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    site = Site(cluster, timers, secrets, asked)
    return Example(cluster, site, {layer.name: layer.contribute(site) for layer in chosen(cluster, LAYERS)},
                   compile(cluster, timers, secrets, LAYERS))
