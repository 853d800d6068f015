"""Errands: how soon an API that answers its health page, and fails what clients ask of it, is found."""

from __future__ import annotations

from fournines.cluster.timers.definition import Definition, Fixed, Share
from fournines.cluster.timers.timer import Unit

_SOURCE = "ours: how often node/errands.py asks, and when it has seen enough"

DEFINITIONS: tuple[Definition, ...] = (
    Share("errand.interval", 2 / 5, at_least=1.0, at_most=20.0, source=_SOURCE,
          because="An errand is real work for the API, its database and its cache."),
    Share("errand.fastinterval", 1 / 4, of="errand.interval", at_least=0.2, at_most=5.0, source=_SOURCE,
          because="Who has failed one is asked again soon: is it out of order, or well again?"),
    Share("errand.store_answer", 1 / 5, at_least=0.6, at_most=5.0, source=_SOURCE,
          because="A mount of the images that hangs never answers; a starved but healthy one may take as "
                  "long as a health page."),
    Fixed("errand.fall", 2, unit=Unit.COUNT, source=_SOURCE,
          because="One failure may be a connection that died with its database."),
)
