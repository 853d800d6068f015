"""Which instances of a compute cannot migrate live, so that a drain says so before it starts."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from fournines.cluster.specs.compute_hardware import by_compute
from fournines.cluster.topology import Cluster


def _providers(cluster: Cluster, source: str) -> dict[str, Collection[str]]:
    """The computes that can meet each need that ``nova_host.py`` reports. A need is left out, and so left to
    Nova, if the cluster file does not tell."""
    computes = by_compute(cluster)
    providers: dict[str, Collection[str]] = {"encrypted memory": (), "its rescue disk": ()}
    options = (*cluster.config, *cluster.node(source).config)
    if not any("live_migratable" in item for option in options for item in option.value.items):
        providers["a PCI device"] = ()
    if computes[source].dedicated_cpus:
        providers["dedicated CPUs"] = [name for name, hardware in computes.items() if hardware.dedicated_cpus]
    if pages := computes[source].huge_pages:
        providers["huge pages"] = [name for name, hardware in computes.items()
                                   if hardware.huge_pages and hardware.huge_pages.size == pages.size]
    for group in cluster.aggregates:
        providers[f"the group {group}"] = cluster.computes_in(group)
    return providers


def unmovable(cluster: Cluster, source: str, needs: Iterable[tuple[str, str]],
              targets: Collection[str]) -> tuple[str, ...]:
    """Each such instance with the reason. ``needs`` are pairs of an instance and one of its needs, and
    ``targets`` are the other computes that are up and enabled."""
    providers = _providers(cluster, source)
    by_instance: dict[str, list[str]] = {}
    for instance, need in needs:
        if need in providers:
            by_instance.setdefault(instance, []).append(need)
    return tuple(f"{instance} needs {' and '.join(own)}" for instance, own in by_instance.items()
                 if not set(targets).intersection(*(providers[need] for need in own)))
