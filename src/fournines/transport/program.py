"""Bundle one of our packages as a single program for ``python3`` on a node."""

from __future__ import annotations

from functools import cache
from importlib import resources


@cache
def program(package: str, start: str) -> bytes:
    """All modules of ``package``, and a call of ``main`` in its module ``start``.

    Apart from its own modules, the package may import only the standard library.
    """
    sources = {f"{package}.{file.name}".removesuffix(".py").removesuffix(".__init__"): file.read_text("utf-8")
               for file in resources.files(package).iterdir() if file.name.endswith(".py")}
    ahead = resources.files("fournines.transport").joinpath("bootstrap.py").read_text("utf-8")
    return f"{ahead}\n\nstart({sources!r}, {f'{package}.{start}'!r})\n".encode()
