"""Runs the program at the end of this file, with the modules that follow it. Fournines generates the file."""

from __future__ import annotations

import sys
from importlib.machinery import ModuleSpec
from types import ModuleType


class Included:
    """A meta path finder and loader (see importlib.abc). ``sources`` maps module names to their text."""

    def __init__(self, sources: dict[str, str]) -> None:
        self.sources = sources

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        is_package = any(other.startswith(f"{name}.") for other in self.sources)
        if name not in self.sources and not is_package:
            return None
        return ModuleSpec(name, self, is_package=is_package)   # type: ignore[arg-type]   # by its methods

    def create_module(self, spec: ModuleSpec) -> None:
        """Use the default module."""

    def exec_module(self, module: ModuleType) -> None:
        """A package that is not included is empty."""
        name = module.__name__
        exec(compile(self.get_source(name), f"fournines:{name}", "exec"), vars(module))  # noqa: S102

    def get_source(self, name: str) -> str:
        """Tracebacks take their lines from here."""
        return self.sources.get(name, "")


def show(_kind: object, error: BaseException, _traceback: object) -> None:
    """The interpreter's own hook looks for the lines of a traceback in files only."""
    import traceback

    frames = error.__traceback__
    while frames and frames.tb_frame.f_globals is globals():   # one of their lines is the whole program
        frames = frames.tb_next
    traceback.print_exception(type(error), error, frames)


def start(sources: dict[str, str]) -> None:
    """Run the module ``__main__``."""
    loader = Included(sources)
    sys.meta_path.insert(0, loader)
    sys.excepthook = show
    program = sys.modules["__main__"] = ModuleType("__main__")
    program.__file__, program.__loader__ = sys.argv[0], loader   # type: ignore[assignment]
    loader.exec_module(program)
