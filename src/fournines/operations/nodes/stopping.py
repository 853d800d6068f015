"""Stop the services of nodes: for good if they are being removed, or for a shutdown of the cluster."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace

from fournines import layers
from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import JsonValue, Run, UnitFacts
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.errors import LabError
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site, lifecycles
from fournines.layers.common.lifecycle import Stop
from fournines.layers.common.retired_units import parse_running
from fournines.operations.connection import connected
from fournines.operations.nodes import roster
from fournines.operations.operation import Context

_HOST_NAME = "members.host name"
_STOP_S, _STOP_ALL_S = 600.0, 1800.0
# systemctl fails for the units that a node lacks, and does not wait for those that are part of a target.
_STOP_ACTIVE = ('units=$(systemctl list-units --plain --no-legend "$@" | cut -d" " -f1); '
                '[ -z "$units" ] || systemctl stop $units || exit; '
                'while systemctl list-jobs --no-legend | grep -qw stop; do sleep 0.5; done')
# Init scripts are skipped: update-rc.d fails on one that was never enabled, and then no unit is disabled.
_INSTALLED = ('export SYSTEMCTL_SKIP_SYSV=1; '
              'units=$(systemctl list-unit-files --no-legend "$@" | cut -d" " -f1); ')
# One transaction, so that systemd stops the units in the order of a shutdown. Other units start some of them
# even if they are disabled, so they are masked too. That fails for a unit file in /etc.
_STOP = (_INSTALLED + 'systemctl stop $units && systemctl disable --no-reload $units && '
         '{ for unit in $units; do systemctl mask --no-reload "$unit"; done; systemctl daemon-reload; }')
_DISABLE = _INSTALLED + '{ [ -z "$units" ] || systemctl disable $units; } && systemctl reset-failed'


async def running_nodes(context: Context, departure: Departure) -> tuple[str, ...]:
    """Connect to the removed nodes, and return those that answer. The address may have gone to another
    machine, so a node must also have its name and belong to this cluster."""
    for node in departure.nodes:
        alone = replace(departure.before, nodes=(node,))
        with suppress(LabError):   # its machine has been deleted
            connection = connected(context.location, alone)
            context.nodes = {**context.nodes, **await context.closing.enter_async_context(connection)}
    names = [name for name in departure.names if name in context.nodes]
    marks = roster.marks_probe(context.blueprint, names)
    found = await context.observe((marks, Probe(_HOST_NAME, dict.fromkeys(names, Run(("uname", "-n"))),
                                                _parse_host_name)))
    running = tuple(name for name in names if found.value(name, marks.name) == roster.DEPLOYED
                    and found.value(name, _HOST_NAME) == name)
    for name in departure.names:
        if name not in running:
            context.notice(f"{name} does not answer, so its services cannot be stopped. Reinstall it before "
                           "it is connected to the cluster's networks again")
    return running


def stop_services(site: Site, departure: Departure) -> Work:
    """The VIPs move first. Then the layers stop in the reverse order of their start."""
    work = Work()
    for title, units in _groups(site) if departure.running else ():
        probe = Probe(f"members.{title}", dict.fromkeys(departure.running, UnitFacts(units)), parse_running)
        stopped = Fact(probe.name, desired=())
        request = Run(("sh", "-c", _STOP, "sh", *units), timeout_s=_STOP_S)
        step = Step(title, On.EACH, dict.fromkeys(departure.running, (request,)),
                    "the node leaves the cluster", unless=stopped, until=Gate(stopped, 60.0))
        work = work.then(Work((step,), (probe,)))
    return work


def stop_all(site: Site, nodes: tuple[str, ...], but: Collection[str] = ()) -> Work:
    """For a shutdown. The layers stop in the reverse order of their start, and start again at boot. Those in
    ``but`` keep running."""
    work = Work()
    for layer, _, services in _layers(site, but):
        units = tuple(each.unit for each in services)
        members = {name for each in services for name in each.nodes}
        asked = [name for name in nodes if name in members]
        probe = Probe(f"{layer}.active", dict.fromkeys(asked, UnitFacts(units)), _parse_active)
        stopped = Fact(probe.name, desired=())
        request = Run(("sh", "-c", _STOP_ACTIVE, "sh", *units), timeout_s=_STOP_ALL_S)
        step = Step(f"{layer}: stop the services", On.EACH, dict.fromkeys(asked, (request,)),
                    "what uses them has stopped", unless=stopped)
        if asked:
            work = work.then(Work((step,), (probe,)))
    return work


def erase_all(site: Site, nodes: tuple[str, ...], but: Collection[str]) -> Work:
    """After ``stop_all``: the services no longer start at boot, and their data are gone."""
    found = list(_layers(site, but))
    units = dict.fromkeys(each.unit for _, _, services in found for each in services)
    disable = Run(("sh", "-c", _DISABLE, "sh", *units), timeout_s=_STOP_S)
    work = Work((Step("site: disable the services", On.EACH, dict.fromkeys(nodes, (disable,)),
                      "a standby runs none"),))
    steps = [Step(f"{layer}: erase the data", On.EACH,
                  dict.fromkeys(nodes, (Run(("sh", "-c", stop.erase), timeout_s=_STOP_S),)),
                  "a promotion loads the primary's") for layer, stop, _ in found if stop.erase]
    return work.then(Work(tuple(steps)))


def _parse_active(reply: JsonValue) -> tuple[str, ...]:
    return tuple(name for name, unit in replies.units(reply).items() if not unit.is_stopped)


def _layers(site: Site, but: Collection[str] = ()) -> Iterator[tuple[str, Stop, list[Service]]]:
    """Each layer that has services to stop, the last first."""
    stops = {name: life.stop for name, life in lifecycles(site.cluster, layers.LAYERS).items()}
    for layer in reversed(layers.LAYERS):
        if isinstance(stop := stops.get(layer.name), Stop) and layer.name not in but:
            services = [each for each in layer.contribute(site).services if each.unit not in stop.keep]
            if services:
                yield layer.name, stop, services


def _groups(site: Site) -> Iterator[tuple[str, tuple[str, ...]]]:
    found = list(_layers(site))
    for _, stop, _ in reversed(found):
        yield from stop.first.items()
    for layer, stop, services in found:
        first = {unit for each in stop.first.values() for unit in each}
        if others := tuple(each.unit for each in services if each.unit not in first):
            yield f"{layer}: stop the services", others


def _parse_host_name(reply: JsonValue) -> str:
    return replies.stripped(reply).partition(".")[0]
