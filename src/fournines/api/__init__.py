"""The Python API: the operations behind the command line. ``docs/how-to/use-python.md`` has an example.

The functions block, run their own event loop, and raise ``fournines.errors.FourninesError`` for expected
problems. Each is imported on first use, so that a command loads only what it needs.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from fournines.api.applying import apply
    from fournines.api.auditing import audit
    from fournines.api.checking.advisories import advisories
    from fournines.api.checking.wheel_cache import fetch_wheels
    from fournines.api.connection import Via
    from fournines.api.context import Opened, load
    from fournines.api.credentials import admin_credentials
    from fournines.api.drilling import run_drill
    from fournines.api.inspecting import plan, status, verify
    from fournines.api.operations.running import operate, preview
    from fournines.api.record.pulling import pull

__all__ = ["Opened", "Via", "admin_credentials", "advisories", "apply", "audit", "fetch_wheels", "load",
           "operate", "plan", "preview", "pull", "run_drill", "status", "verify"]

_MODULES = {"Opened": "context", "Via": "connection", "admin_credentials": "credentials", "apply": "applying",
            "audit": "auditing", "load": "context", "plan": "inspecting", "run_drill": "drilling",
            "status": "inspecting", "verify": "inspecting", "operate": "operations.running",
            "preview": "operations.running", "pull": "record.pulling", "advisories": "checking.advisories",
            "fetch_wheels": "checking.wheel_cache"}


def __getattr__(name: str) -> object:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
