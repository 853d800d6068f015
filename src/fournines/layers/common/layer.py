"""Layer, the interface that every layer implements."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from fournines.blueprint.contribution import Contribution, Exchange, SecretNeed
from fournines.blueprint.datasets import Dataset
from fournines.blueprint.operation import Work
from fournines.blueprint.ports import Port
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.lifecycle import Lifecycle
from fournines.layers.common.site import Site as Site


@dataclass(frozen=True, slots=True)
class Layer:
    """One part of the control plane, such as the database. All of its functions are pure.

    Every command imports every layer's package to get its spec. Import what only one pattern or only
    operations need inside the functions."""

    name: str
    spec: type
    """The frozen dataclass of its settings in the cluster file."""
    after: tuple[str, ...]
    """The layers that must be up before this one starts."""
    exchange: Callable[[Cluster, Timers], Exchange]
    """Phase one: what it needs from other layers."""
    contribute: Callable[[Site], Contribution]
    """Phase two: what it puts on the nodes. ``site.exchange`` has the requests of all layers."""
    secrets: Callable[[Cluster, Exchange], tuple[SecretNeed, ...]] | None = None
    """Between the phases: the secrets that depend on the requests of other layers."""
    ports: Callable[[Cluster, Exchange], Iterable[Port]] | None = None
    """Between the phases: every port that it listens on."""
    datasets: Callable[[Cluster, Exchange], Iterable[Dataset]] | None = None
    """Between the phases: its data that a backup holds."""
    lifecycle: Callable[[], Lifecycle] | None = None
    """Its part in operations. Without it the layer can be applied, but operations and the audit refuse."""
    uses_vip: bool = False
    """Its services run on every controller, and cannot change to another VIP one at a time."""
    after_change: Callable[[Site, Sequence[Cluster]], Work] | None = None
    """Further steps of an apply, given the former files that nodes may still run with. Their ``needs`` may
    name any step."""
    leftovers: Callable[[Cluster], Work] | None = None
    """The first steps of an apply, even if the file lacks the layer: they take away what the nodes still have
    of a setting that is off. The nodes' state decides, so one that was away catches up later."""


def lifecycles(cluster: Cluster, layers: Iterable[Layer]) -> dict[str, Lifecycle]:
    """Of the layers in the cluster file, by name and in start order. Raises ValueError if one has none."""
    found = {}
    for layer in layers:
        if layer.name in cluster.layers:
            if layer.lifecycle is None:
                raise ValueError(f"layer {layer.name} has no lifecycle")
            found[layer.name] = layer.lifecycle()
    return found
