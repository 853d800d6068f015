"""Says in words what a drill did to the cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.drills.model.drill import Act, Drill
from fournines.drills.model.outside import OBSERVE

_HAPPENED: Mapping[Act, str] = {
    Act.POWER_OFF: "{nodes} lost power",
    Act.FREEZE: "{nodes} froze",
    Act.THROTTLE: "{nodes} ran short of CPU",
    Act.CUT: "{nodes} lost {links}",
    Act.KILL: "{process} was killed on {nodes}",
    Act.HANG: "{process} hung on {nodes}",
    Act.STOP: "{process} was stopped on {nodes}",
    Act.RESTART: "{process} was restarted on {nodes}"}


def happened(drill: Drill, targets: Sequence[str]) -> str:
    """Such as ``ctl2 lost power``. The drill's summary describes the rarer faults, and several at once."""
    if drill.name == OBSERVE:
        return f"A tenant's clients watched {targets[0]}"
    if not drill.injects:
        return "No fault was injected"
    fault, nodes = drill.fault, " and ".join(filter(None, (", ".join(targets[:-1]), targets[-1])))
    if len(drill.faults) > 1 or drill.rolling or fault.inject not in _HAPPENED:
        return f"The fault on {nodes}: {drill.summary}"
    return _HAPPENED[fault.inject].format(
        nodes=nodes, process=fault.program or fault.unit.removesuffix(".service").removesuffix("@*"),
        links=f"the {' and '.join(fault.networks)} network" if fault.networks else "all networks")
