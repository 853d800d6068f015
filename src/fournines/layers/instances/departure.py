"""Computes that are removed or replaced. The apply that follows changes Pacemaker and Masakari's segment."""

from __future__ import annotations

from fournines.blueprint.operation import Work
from fournines.layers.departure import Departure
from fournines.layers.instances import maintenance
from fournines.layers.layer import Site


def prepare(site: Site, departure: Departure) -> Work:
    """A removed compute is not fenced when it stops. A reinstalled one joins as if it had not been fenced."""
    work = Work()
    for node in departure.split(departure.before.remote_nodes).names:
        work = work.then(maintenance.reconnect(site, node) if departure.returns else
                         maintenance.no_recovery_due(site, node) + maintenance.disconnect(site, node))
    return work
