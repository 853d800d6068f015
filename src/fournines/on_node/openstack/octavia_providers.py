"""Keep Octavia's providers enabled. uWSGI imports this, with its option ``import``.

An API worker of 2026.2 disables a provider that it cannot load at its start, for example while the driver
agent or OVN is down. It would pass its health checks, and refuse changes until it is restarted. Each request
loads its provider anyway, so one that stays enabled works as soon as it can.

Installed as /usr/lib/fournines/octavia_providers.py.
"""

from importlib import import_module
from typing import Any

_factory: Any = import_module("octavia.api.drivers.driver_factory")
_factory.remove_providers = lambda providers: None
