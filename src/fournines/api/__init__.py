"""The public names of ``fournines.operations``. ``docs/how-to/use-python.md`` has an example.

The functions block, run their own event loop, and raise ``fournines.errors.FourninesError`` for expected
problems. Each is imported on first use, so that a command loads only what it needs.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from fournines.operations.applying import apply
    from fournines.operations.auditing import audit
    from fournines.operations.checking.advisories import advisories
    from fournines.operations.checking.wheel_cache import fetch_wheels
    from fournines.operations.connection import Via
    from fournines.operations.context import Opened, load
    from fournines.operations.credentials import admin_credentials
    from fournines.operations.drill.drilling import run_drill
    from fournines.operations.inspecting import plan, status, verify
    from fournines.operations.logs.bundle import support_bundle
    from fournines.operations.logs.searching import logs
    from fournines.operations.record.pulling import pull
    from fournines.operations.running import operate, preview

__all__ = ["Opened", "Via", "admin_credentials", "advisories", "apply", "audit", "fetch_wheels", "load",
           "logs", "operate", "plan", "preview", "pull", "run_drill", "status", "support_bundle", "verify"]

_MODULES = {"Opened": "context", "Via": "connection", "admin_credentials": "credentials", "apply": "applying",
            "audit": "auditing", "load": "context", "plan": "inspecting", "run_drill": "drill.drilling",
            "status": "inspecting", "verify": "inspecting", "operate": "running",
            "preview": "running", "pull": "record.pulling", "advisories": "checking.advisories",
            "fetch_wheels": "checking.wheel_cache", "logs": "logs.searching", "support_bundle": "logs.bundle"}


def __getattr__(name: str) -> object:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"fournines.operations.{_MODULES[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
