"""The scripts in the layers' ``node/`` folders as files on a node, and the modules that they share.

The shared modules keep their package name, in a directory that the scripts put last on their import path. A
layer that installs a script also installs the modules that it imports.
"""

from __future__ import annotations

from importlib.resources import files as package_files
from pathlib import PurePosixPath

from fournines.blueprint.files import NodeFile

PLACE = "/usr/lib/fournines/python"


def script(layer: str, path: str, mode: int = 0o755) -> NodeFile:
    """A layer's script. It has the same file name on the node as in the source."""
    source = package_files(f"fournines.layers.{layer}") / "node" / PurePosixPath(path).name
    return NodeFile(path, source.read_bytes(), mode)


def library(*modules: str) -> tuple[NodeFile, ...]:
    """Modules of ``fournines.layers.node``, such as ``disk_content``."""
    # Fournines is not installed on the node. These empty packages only make the modules importable.
    packages = ("fournines", "fournines/layers", "fournines/layers/node")
    source = package_files("fournines.layers.node")
    return (*(NodeFile(f"{PLACE}/{package}/__init__.py", b"") for package in packages),
            *(NodeFile(f"{PLACE}/{packages[-1]}/{name}.py", source.joinpath(f"{name}.py").read_bytes())
              for name in modules))
