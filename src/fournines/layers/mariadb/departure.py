"""Galera keeps no list of members, so there is nothing to forget. A joining node gets a state transfer."""

from __future__ import annotations

from fournines.blueprint.operation import Work
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.mariadb import health


def forget(site: Site, departure: Departure) -> Work:
    """Require a primary component without the departing members."""
    members = departure.split(departure.before.controllers)
    if not members.leaving or site.cluster.pattern("database") == "active-passive":
        return Work()
    return Work(requires=(members.majority("the database", health.SERVING),))
