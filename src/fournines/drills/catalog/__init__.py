"""All drills, with one file for each family of faults."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.drills.catalog import (
    arbitrator,
    auxiliary,
    cascades,
    cloud,
    instances,
    links,
    machines,
    pacemaker,
    processes,
    racks,
    resources,
    rolling,
)
from fournines.drills.model.drill import Drill

FAMILIES: Mapping[str, tuple[Drill, ...]] = {
    "processes": processes.DRILLS, "auxiliary": auxiliary.DRILLS, "links": links.DRILLS,
    "machines": machines.DRILLS, "resources": resources.DRILLS, "pacemaker": pacemaker.DRILLS,
    "arbitrator": arbitrator.DRILLS, "cascades": cascades.DRILLS, "rolling": rolling.DRILLS,
    "cloud": cloud.DRILLS, "instances": instances.DRILLS, "racks": racks.DRILLS}
DRILLS: Mapping[str, Drill] = {drill.name: drill for family in FAMILIES.values() for drill in family}

_PLAIN_WORDS = {"api-errands": "api-agent-check", "swallow": "blackhole", "copy-guard": "brick-watchdog",
                "-guard": "-watchdog", "vip-witness": "vrrp-quorum"}


def plain_name(name: str) -> str:
    """A drill's name in the field's terms. Run folders and JSON keep the original name."""
    for original, plain in _PLAIN_WORDS.items():
        name = name.replace(original, plain)
    return name


NAMED: Mapping[str, Drill] = {**{plain_name(name): drill for name, drill in DRILLS.items()}, **DRILLS}
"""Every drill by its original name and by its plain name."""
