"""Runs first on a node: makes the package that was sent with it importable, and starts it.

``program.py`` appends a call of ``start`` to this file. Standard library only, Python 3.9 or newer.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec

TYPE_CHECKING = False   # importing typing would take longer than most requests
if TYPE_CHECKING:
    from collections.abc import Mapping
    from types import ModuleType


class Sent:
    """A meta path finder and loader (see importlib.abc) for the modules in ``sources``.

    ``sources`` maps module names to source text. Parent packages are empty.
    """

    def __init__(self, sources: Mapping[str, str]) -> None:
        self.sources = sources

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        package = any(other.startswith(f"{name}.") for other in self.sources)
        if name not in self.sources and not package:
            return None
        return ModuleSpec(name, self, is_package=package)   # type: ignore[arg-type]   # by its methods

    def create_module(self, spec: ModuleSpec) -> None:
        """Use the default module."""

    def exec_module(self, module: ModuleType) -> None:
        source = self.sources.get(module.__name__, "")
        exec(compile(source, f"<{module.__name__}, sent by fournines>", "exec"), vars(module))  # noqa: S102


def start(sources: Mapping[str, str], module: str) -> None:
    """Call ``main`` of ``module``."""
    sys.meta_path.insert(0, Sent(sources))
    import_module(module).main()
