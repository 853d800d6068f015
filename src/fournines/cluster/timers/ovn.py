"""OVN: how soon the chassis leave a silent gateway."""

from __future__ import annotations

from fournines.cluster.timers.backends import BACKENDS_WITHIN
from fournines.cluster.timers.definition import Definition, Share

BFD_MULT = 3           # Neutron's default
DEFAULT_BFD_S = 1.0    # Open vSwitch's min_rx

DEFINITIONS: tuple[Definition, ...] = (
    Share("ovn.bfd_min_rx", 0.06, of=BACKENDS_WITHIN, at_least=0.3, at_most=DEFAULT_BFD_S,
          source="Neutron's [ovn] bfd_min_rx, from 2026.1 on; earlier releases keep Open vSwitch's 1 s",
          because="Routers leave a gateway after three of its BFD packets are missing."),
)
