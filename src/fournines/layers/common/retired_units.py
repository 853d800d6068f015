"""Stop the units that the cluster file no longer has."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import JsonValue, Unit, UnitFacts
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step


def parse_running(reply: JsonValue) -> tuple[str, ...]:
    """The units that run, or would start at boot."""
    units = replies.units(reply)
    return tuple(name for name, unit in units.items() if not unit.is_stopped or unit.enabled == "enabled")


def retire(layer: str, units: Iterable[str], nodes: tuple[str, ...], needs: tuple[str, ...] = ()) -> Work:
    """Their files stay, so that an apply can start them again."""
    work = Work()
    for unit in dict.fromkeys(units):
        probe = Probe(f"{layer}.retired {unit}", dict.fromkeys(nodes, UnitFacts((unit,))), parse_running)
        gone = Fact(probe.name, desired=())
        # systemd reports the unit as enabled until it is reloaded.
        requests = (Unit("disable", unit), Unit("daemon-reload"), Unit("stop", unit))
        work += Work((Step(f"{layer}: stop and disable {unit}", On.EACH, dict.fromkeys(nodes, requests),
                           "the cluster file no longer has it", unless=gone, until=Gate(gone, 60.0),
                           needs=needs),), (probe,))
    return work
