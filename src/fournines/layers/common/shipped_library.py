"""The scripts in the layers' ``node/`` folders as files on a node, and the modules that they share.

The shared modules keep their package name, in a directory that the scripts put last on their import path. A
layer that installs a script also installs the modules that it imports.
"""

from __future__ import annotations

from importlib.resources import files as package_files
from pathlib import PurePosixPath

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import NODE_PYTHON, Request, Run, WriteFile

PLACE = "/usr/lib/fournines/python"
UNIT_STATUS, ADDRESSES = (f"{PLACE}/fournines/layers/node/{name}.py" for name in ("unit_status", "addresses"))
"""The daemons that import these modules restart when they change."""
_SENT, _LAUNCHERS = "/run/fournines-scripts", "/usr/lib/fournines/bin"


def script(layer: str, path: str, mode: int = 0o755) -> NodeFile:
    """A layer's script. It has the same file name on the node as in the source."""
    source = package_files(f"fournines.layers.{layer}") / "node" / PurePosixPath(path).name
    return NodeFile(path, source.read_bytes(), mode)


def launcher(layer: str, program: str) -> NodeFile:
    """A layer's script that patches and runs a program of OpenStack, which is given by its path. It has the
    program's name and interpreter, because oslo and the journal name a process after its file."""
    stock = PurePosixPath(program)
    source = script(layer, f"{stock.name.replace('-', '_')}.py").content
    return NodeFile(f"{_LAUNCHERS}/{stock.name}", f"#!{stock.with_name('python')}\n".encode() + source, 0o755)


def run_once(layer: str, name: str, *arguments: str, python: tuple[str, ...] = NODE_PYTHON, stdin: str = "",
             user: str = "", timeout_s: float = 120.0) -> tuple[Request, ...]:
    """Send a script that is rarely needed, and run it. It is not installed, and is gone after a reboot."""
    sent = script(layer, f"{_SENT}/{name}")
    return (WriteFile(sent.path, sent.content),
            Run((*python, sent.path, *arguments), stdin=stdin, user=user, timeout_s=timeout_s))


def library(*modules: str) -> tuple[NodeFile, ...]:
    """Modules of ``fournines.layers.node``, such as ``disk_content``."""
    # Fournines is not installed on the node. These empty packages only make the modules importable.
    packages = ("fournines", "fournines/layers", "fournines/layers/node")
    source = package_files("fournines.layers.node")
    return (*(NodeFile(f"{PLACE}/{package}/__init__.py", b"") for package in packages),
            *(NodeFile(f"{PLACE}/{packages[-1]}/{name}.py", source.joinpath(f"{name}.py").read_bytes())
              for name in modules))
