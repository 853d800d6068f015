"""Synthetic checks: how soon an API is found that passes its health check but fails real requests."""

from __future__ import annotations

from fournines.cluster.timers.definition import Definition, Fixed, Share
from fournines.cluster.timers.timer import Unit

_SOURCE = "Fournines' synthetic checks (fournines-errands.service)"

DEFINITIONS: tuple[Definition, ...] = (
    Share("errand.interval", 2 / 5, at_least=1.0, at_most=20.0, source=_SOURCE,
          because="A synthetic check is real work for the API, its database and its cache."),
    Share("errand.fastinterval", 1 / 4, of="errand.interval", at_least=0.2, at_most=5.0, source=_SOURCE,
          because="After a failure the next check comes sooner, to confirm it or to see the recovery."),
    Share("errand.store_answer", 1 / 5, at_least=0.6, at_most=5.0, source=_SOURCE,
          because="A hung image mount never responds. A busy but healthy one may take as long as a health "
                  "check."),
    Fixed("errand.fall", 2, unit=Unit.COUNT, source=_SOURCE,
          because="A single failure may be a connection that died with its database server."),
)
