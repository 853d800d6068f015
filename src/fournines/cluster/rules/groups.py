"""Groups of nodes: give each member the roles, interfaces, disks, hardware and options of its groups.

Roles add up. For everything else a later group wins over an earlier one, and the node over its groups. The
members get the settings before the file is validated, so later stages and comparisons see only nodes.
"""

from __future__ import annotations

import copy
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from fournines.cluster.config.values import options_from, section_of
from fournines.cluster.document import Data, Problem
from fournines.cluster.schema import GroupSection, NodeSection
from fournines.cluster.topology import Cluster, ServiceOption
from fournines.cluster.wording import proposal, thing

_LAYER_OF_DISKS = {"ceph_devices": "ceph", "ceph_db_devices": "ceph", "swift_devices": "swift"}


def _mapping(value: Data) -> dict[str, Data]:
    return value if isinstance(value, dict) else {}


def _list(value: Data) -> list[Data]:
    return value if isinstance(value, list) else []


def with_group_settings(data: Data) -> Data:
    """The file's data with the groups' roles, interfaces and disks at their members.

    Whatever has the wrong form is left for the validation to report.
    """
    if not _mapping(_mapping(data).get("groups")):
        return data
    file = copy.deepcopy(_mapping(data))
    defined = _mapping(file["groups"])
    for node in map(_mapping, _list(file.get("nodes"))):
        groups = [_mapping(defined.get(name)) for name in _list(node.get("groups")) if isinstance(name, str)]
        roles = [role for group in groups for role in _list(group.get("roles"))]
        if roles and isinstance(node.setdefault("roles", []), list):
            node["roles"] = [*roles, *_list(node["roles"])]
        name = str(node.get("name")).partition(".")[0]
        for group in reversed(groups):   # what is set first stays
            for network, interface in _mapping(group.get("interfaces")).items():
                _mapping(node.setdefault("interfaces", {})).setdefault(network, interface)
            for key, layer in _LAYER_OF_DISKS.items():
                if key in group:
                    settings = _mapping(_mapping(file.get("layers")).get(layer))
                    by_node = f"node_{key.removeprefix(f'{layer}_')}"
                    _mapping(settings.setdefault(by_node, {})).setdefault(name, group[key])
            for key, value in _mapping(group.get("hardware")).items():
                compute = _mapping(_mapping(file.get("layers")).get("compute"))
                hardware = _mapping(compute.setdefault("node_hardware", {})).setdefault(name, {})
                _mapping(hardware).setdefault(key, value)
    return file


def group_errors(data: Data) -> Iterator[Problem]:
    """Groups that do not exist, and settings for a layer that the file does not have."""
    file = _mapping(data)
    defined = _mapping(file.get("groups"))
    for index, node in enumerate(_list(file.get("nodes"))):
        for position, name in enumerate(_list(_mapping(node).get("groups"))):
            if isinstance(name, str) and name not in defined:
                member = thing(("nodes", index), data)
                yield Problem(("nodes", index, "groups", position),
                              f"{member} is in group {name}, and there is no such group",
                              proposal(name, list(defined)) if defined else "define it under groups")
    for name, group in defined.items():
        for key, layer in {**_LAYER_OF_DISKS, "hardware": "compute", "aggregate": "compute"}.items():
            if key in _mapping(group) and layer not in _mapping(file.get("layers")):
                yield Problem(("groups", name, key), f"{key} of group {name} needs the layer {layer}",
                              f"write {layer}: under layers, or remove {key}", at_key=True)


def options_of_member(node: NodeSection, groups: Mapping[str, GroupSection]) -> tuple[ServiceOption, ...]:
    """The node's own options, after those of its groups that they do not replace."""
    def key(option: ServiceOption) -> tuple[str, str, str]:
        return option.service, section_of(option.section), option.name

    def overridden(earlier: Iterable[ServiceOption], later: list[ServiceOption]) -> list[ServiceOption]:
        replaced = set(map(key, later))
        return [*(option for option in earlier if key(option) not in replaced), *later]

    options: list[ServiceOption] = []
    for name in node.groups:
        if name in groups:
            shared = options_from(groups[name].config)
            options = overridden(options, [replace(option, group=name) for option in shared])
    return tuple(overridden(options, list(options_from(node.config))))


def empty_groups(cluster: Cluster) -> Iterator[Problem]:
    """Warnings about groups without a node."""
    used = {name for node in cluster.nodes for name in node.groups}
    for name in cluster.groups:
        if name not in used:
            yield Problem(("groups", name), f"no node is in group {name}, so its settings have no effect",
                          f"write groups: [{name}] on its nodes, or remove it", at_key=True)
