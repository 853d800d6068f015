"""Computes that are removed or replaced. The apply that follows changes Pacemaker and Masakari's segment."""

from __future__ import annotations

from fournines.blueprint.operation import Work
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker_remote import maintenance


def prepare(site: Site, departure: Departure) -> Work:
    """A removed compute is not fenced when it stops, and a reinstalled one not while it is deployed."""
    settle = maintenance.end_recovery if departure.returns else maintenance.no_recovery_due
    work = Work()
    for node in departure.split(departure.before.remote_nodes).names:
        work = work.then(settle(site, node)).then(maintenance.disconnect(site, node))
    return work
