"""What a second site adds to a blueprint, across all layers. No I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import STANDBY_LAYERS
from fournines.formats import systemd
from fournines.layers.common.layer import Layer, Site, lifecycles
from fournines.layers.common.lifecycle import Stop
from fournines.layers.mariadb.artifacts import HEALTH_PORT
from fournines.on_node.ceph.site_record import GATE_UNIT

_GATE = "/usr/lib/fournines/site_gate.py"


def installed_only(parts: Mapping[str, Contribution]) -> Contribution:
    """For a standby: the software of the ``parts`` that it has as the primary. A disaster is no time for
    downloads."""
    found = Contribution()
    for part in parts.values():
        units: dict[str, tuple[str, ...]] = {}
        for service in part.services:
            for node in service.nodes:
                units[node] = (*units.get(node, ()), service.unit)
        found = found.plus(Contribution(packages=part.packages, release_parts=part.release_parts,
                                        idle_units=units))
    return found


def gate(site: Site, parts: Mapping[str, Contribution], layers: Sequence[Layer]) -> Contribution:
    """For the primary: a controller's services start only once it knows that the standby has not taken over.

    A compute needs no gate, because it starts no instance without a controller."""
    units: dict[str, list[str]] = {name: [] for name in site.controllers}
    for layer, lifecycle in lifecycles(site.cluster, layers).items():
        if layer in STANDBY_LAYERS or not isinstance(lifecycle.stop, Stop):
            continue
        for service in parts[layer].services:
            if service.unit.endswith(".service") and service.unit not in lifecycle.stop.keep:
                for node in units.keys() & service.nodes:
                    units[node].append(service.unit)
    peers = [f"{node.management}:{HEALTH_PORT}" for node in site.cluster.controllers]
    unit = systemd.document({
        "Unit": {"Description": "Check that this site is the primary", "After": "network-online.target",
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"Type": "oneshot", "RemainAfterExit": True,
                    "ExecStart": systemd.command(("/usr/bin/python3", "-I", _GATE, *peers))}})
    shared = (script("ceph", _GATE),
              NodeFile(f"/etc/systemd/system/{GATE_UNIT}", systemd.emit(unit).encode()))
    waits = systemd.emit(systemd.document({"Unit": {"Requires": GATE_UNIT, "After": GATE_UNIT}})).encode()
    return Contribution(files={
        node: (*shared, *(NodeFile(f"/etc/systemd/system/{each}.d/site.conf", waits) for each in own))
        for node, own in units.items()})
