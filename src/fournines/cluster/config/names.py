"""Values under ``config`` that have a structure of their own: names of filters and drivers, and JSON.

The names are the classes and entry points of Nova 33, Cinder 28, Neutron 28 and oslo.messaging 17, without
those for tests.
"""

from __future__ import annotations

import json
from collections.abc import Iterator

from fournines.cluster.config.rules import placed
from fournines.cluster.config.values import lines_of, section_of
from fournines.cluster.document import Path, Problem
from fournines.cluster.notation import shown
from fournines.cluster.topology import Cluster, ServiceOption
from fournines.cluster.wording import closest, proposal

DEFAULT_FILTERS = ("ComputeFilter", "ComputeCapabilitiesFilter", "ImagePropertiesFilter",
                   "ServerGroupAntiAffinityFilter", "ServerGroupAffinityFilter")
REMOVED_FILTERS = {
    "AvailabilityZoneFilter": "Placement now selects the zone",
    "RetryFilter": "the conductor now tries alternate hosts",
    **dict.fromkeys(("CoreFilter", "RamFilter", "DiskFilter", "ExactCoreFilter", "ExactRamFilter",
                     "ExactDiskFilter", "AggregateCoreFilter", "AggregateRamFilter", "AggregateDiskFilter"),
                    "Placement now checks the capacity")}
"""The filters that Nova no longer has, each with the reason why nothing replaces it."""
NOVA_FILTERS = ("nova", "filter_scheduler", "enabled_filters")

_NAMES = {key: tuple(names.split()) for key, names in {
    NOVA_FILTERS: " ".join(DEFAULT_FILTERS) + """
        AggregateImagePropertiesIsolation AggregateInstanceExtraSpecsFilter AggregateIoOpsFilter
        AggregateMultiTenancyIsolation AggregateNumInstancesFilter AggregateTypeAffinityFilter AllHostsFilter
        DifferentHostFilter IoOpsFilter IsolatedHostsFilter JsonFilter MetricsFilter NUMATopologyFilter
        NumInstancesFilter PciPassthroughFilter SameHostFilter SimpleCIDRAffinityFilter""",
    ("cinder", "DEFAULT", "scheduler_default_filters"): """
        AvailabilityZoneFilter CapabilitiesFilter CapacityFilter DifferentBackendFilter DriverFilter
        IgnoreAttemptedHostsFilter InstanceLocalityFilter JsonFilter RetryFilter SameBackendFilter""",
    ("neutron", "DEFAULT", "service_plugins"): """
        auto_allocate conntrack_helper flavors local_ip log metering ndp_proxy network_ip_availability
        network_segment_range ovn-bgp ovn-router placement port_forwarding qos revisions router segments tag
        timestamp trunk""",
    ("neutron", "ml2", "type_drivers"): "flat geneve gre local vlan vxlan",
    ("neutron", "ml2", "mechanism_drivers"): "l2population macvtap openvswitch ovn sriovnicswitch",
    ("neutron", "ml2", "extension_drivers"): """
        data_plane_status dns dns_domain_keywords dns_domain_ports port_device_profile
        port_hardware_offload_type port_hint_ovs_tx_steering port_hints port_numa_affinity_policy
        port_security port_trusted qos subnet_dns_publish_fixed_ip tag_ports_during_bulk_creation
        uplink_status_propagation uplink_status_propagation_updatable""",
    ("", "oslo_messaging_notifications", "driver"): "log messaging messagingv2 noop routing",
}.items()}
_ONLY_ON_ZED = ("linuxbridge",)
_JSON = {("nova", "pci", "alias"): """'{"vendor_id": "10de", "product_id": "20b5", "name": "gpu"}'""",
         ("nova", "pci", "device_spec"): """'{"vendor_id": "10de", "product_id": "20b5"}'"""}


def listed(option: ServiceOption) -> tuple[str, ...]:
    """The items of a list, whether it is written as one or with commas."""
    return tuple(filter(None, map(str.strip, ",".join(option.value.items).split(","))))


def _checked(cluster: Cluster) -> Iterator[tuple[Path, tuple[str, str, str], ServiceOption]]:
    for path, _, option in placed(cluster):
        if not (option.value.secret or option.value.unchecked):
            yield path, (option.service, section_of(option.section), option.name), option


def structure_errors(cluster: Cluster) -> Iterator[Problem]:
    """The values that Nova refuses for certain."""
    has_own_filters = any(option.name == "available_filters" for _, _, option in placed(cluster))
    for path, key, option in _checked(cluster):
        if key == NOVA_FILTERS and not has_own_filters:
            for name in listed(option):
                if name not in _NAMES[key]:
                    remedy = (f"remove it: {REMOVED_FILTERS[name]}" if name in REMOVED_FILTERS
                              else proposal(name, list(_NAMES[key])))
                    yield Problem(path, f"Nova has no filter {shown(name)}, and its scheduler would stop",
                                  remedy)
        elif key in _JSON and (fault := next(filter(None, _json_faults(option)), "")):
            yield Problem(path, f"{option} has an item that {fault}", f"write each item like {_JSON[key]}")


def _json_faults(option: ServiceOption) -> Iterator[str]:
    for line in filter(None, lines_of(option)):
        try:
            value = json.loads(line)
        except (ValueError, RecursionError):
            yield "is not JSON"
            continue
        objects = value if isinstance(value, list) and option.name == "device_spec" else [value]
        if not all(isinstance(item, dict) for item in objects):
            yield "is not a JSON object"
        elif option.name == "alias" and "name" not in value:
            yield "has no name"


def name_warnings(cluster: Cluster) -> Iterator[Problem]:
    """Unknown drivers. They are not errors, because another package may provide one."""
    for path, key, option in _checked(cluster):
        known = _NAMES.get(key) or _NAMES.get(("", *key[1:]))
        if known is None or key == NOVA_FILTERS:
            continue
        for name in listed(option):
            is_class = "." in name
            if not (name in known or is_class or (cluster.release == "zed" and name in _ONLY_ON_ZED)):
                meant = closest(name, list(known))
                yield Problem(path, f"{option} names {shown(name)}, which {option.service} cannot load",
                              f"did you mean {meant}?" if meant else
                              "remove it; for a plugin that you install, write {unchecked: VALUE}")
