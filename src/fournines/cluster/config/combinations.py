"""Options under ``config`` that need or exclude another one, as Nova checks them when it starts."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.config.names import DEFAULT_FILTERS, listed
from fournines.cluster.config.rules import placed
from fournines.cluster.config.values import section_of
from fournines.cluster.document import Path, Problem
from fournines.cluster.specs.compute_hardware import cpus_in, scheduler_filters
from fournines.cluster.topology import COMPUTE, Cluster, Node, ServiceOption

_Key = tuple[str, str]
_TRUE, _FALSE = ("true", "1", "on", "yes"), ("false", "0", "off", "no")
_CPU_MODE, _CPU_MODELS = ("libvirt", "cpu_mode"), ("libvirt", "cpu_models")
_DEDICATED, _SHARED = ("compute", "cpu_dedicated_set"), ("compute", "cpu_shared_set")
_TRANSPORT = ("libvirt", "remote_filesystem_transport")
_FILTERS = ("filter_scheduler", "enabled_filters")
_NEEDED_FILTERS = {_DEDICATED: "NUMATopologyFilter", ("DEFAULT", "reserved_huge_pages"): "NUMATopologyFilter",
                   ("pci", "device_spec"): "PciPassthroughFilter", ("pci", "alias"): "PciPassthroughFilter"}


class _Nova:
    """The options of Nova that the cluster file gives one node."""

    def __init__(self) -> None:
        self.options: dict[_Key, ServiceOption] = {}
        self.paths: dict[_Key, Path] = {}

    def text(self, key: _Key) -> str:
        """The value in lower case. Empty if it is not set or a secret."""
        return ",".join(self.options[key].value.items).lower() if key in self.options else ""

    def stops(self, key: _Key, condition: str, remedy: str) -> Problem:
        return Problem(self.paths[key], f"{self.options[key]} stops nova-compute {condition}", remedy)


def _by_node(cluster: Cluster, nodes: tuple[Node, ...]) -> list[_Nova]:
    by_name = {node.name: _Nova() for node in nodes}
    for path, node, option in placed(cluster):   # a node's own options come last
        for name in (node.name,) if node else by_name:
            if option.service == "nova" and name in by_name:
                key = (section_of(option.section), option.name)
                by_name[name].options[key], by_name[name].paths[key] = option, path
    return list(by_name.values())


def combination_errors(cluster: Cluster) -> list[Problem]:
    """The options with which nova-compute does not start or work. Source: nova/virt/libvirt/driver.py."""
    problems: dict[Problem, None] = {}
    for nova in _by_node(cluster, cluster.with_role(COMPUTE)):
        problems |= dict.fromkeys(_stopping(nova))
        if nova.text(_TRANSPORT) == "rsync":
            problems[Problem(nova.paths[_TRANSPORT], f"{nova.options[_TRANSPORT]} makes every resize fail, "
                             "because the migration key cannot run rsync", "remove it")] = None
    for nova in _by_node(cluster, cluster.controllers):
        for name in scheduler_filters(cluster) if nova.text(_FILTERS) else ():
            if name not in listed(nova.options[_FILTERS]):
                problems[Problem(nova.paths[_FILTERS], f"enabled_filters lacks {name}, which the computes' "
                                 "hardware or a flavor needs", "add it, or remove enabled_filters")] = None
    return list(problems)


def _stopping(nova: _Nova) -> Iterator[Problem]:
    is_custom = nova.text(_CPU_MODE) == "custom"
    if nova.text(_CPU_MODELS) and not is_custom:
        yield nova.stops(_CPU_MODELS, "unless cpu_mode is custom", "write cpu_mode: custom beside it")
    if is_custom and not nova.text(_CPU_MODELS):
        yield nova.stops(_CPU_MODE, "if it is custom and cpu_models is not set",
                         "write cpu_models beside it, such as [Skylake-Server]")
    if both := cpus_in(nova.text(_DEDICATED)) & cpus_in(nova.text(_SHARED)):
        yield nova.stops(_DEDICATED, f"because cpu_shared_set also has CPU {min(both)}",
                         "put each CPU in only one of them")
    pinned, reserved = ("DEFAULT", "vcpu_pin_set"), ("DEFAULT", "reserved_host_cpus")
    if nova.text(pinned) and nova.text(_DEDICATED):
        yield nova.stops(pinned, "together with cpu_dedicated_set", "remove vcpu_pin_set")
    has_sets = nova.text(_DEDICATED) or nova.text(_SHARED)
    if has_sets and nova.text(reserved) not in ("", "0") and not nova.text(pinned):
        yield nova.stops(reserved, "together with cpu_dedicated_set or cpu_shared_set",
                         "remove it, and leave the host's CPUs out of both sets")
    enforced = ("libvirt", "volume_enforce_multipath")
    if nova.text(enforced) in _TRUE and nova.text(("libvirt", "volume_use_multipath")) in ("", *_FALSE):
        yield nova.stops(enforced, "without volume_use_multipath", "write volume_use_multipath: true too")


def missing_filters(cluster: Cluster) -> Iterator[Problem]:
    """One warning for each scheduler filter that a compute's options need and a controller lacks."""
    usual = (*DEFAULT_FILTERS, *scheduler_filters(cluster))
    enabled = [listed(nova.options[_FILTERS]) if _FILTERS in nova.options else usual
               for nova in _by_node(cluster, cluster.controllers)]
    reported = set()
    for path, _, option in placed(cluster):
        needed = _NEEDED_FILTERS.get((section_of(option.section), option.name))
        if option.service != "nova" or needed is None or needed in reported or not any(option.value.items):
            continue
        if lacking := next((filters for filters in enabled if needed not in filters), None):
            reported.add(needed)
            yield Problem(path, f"{option} needs {needed}, without which the scheduler ignores it",
                          f"write enabled_filters: [{', '.join((*lacking, needed))}] in [filter_scheduler]")
