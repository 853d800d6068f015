"""The ``ocf:openstack`` resource agents as files on a node. Each layer installs the agents that it uses."""

from __future__ import annotations

from collections.abc import Iterable
from importlib import import_module

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import FOLDER
from fournines.on_node.ocf.agent import Agent, meta_data

AGENTS = "/usr/lib/ocf/resource.d/openstack"
_OURS = "/usr/lib/ocf/lib/openstack"
LIBRARY, META_DATA = f"{_OURS}/fournines", f"{_OURS}/meta-data"
_PACKAGE = FOLDER / "ocf"


def shipped(names: Iterable[str]) -> tuple[NodeFile, ...]:
    """The named agents, such as ``glance-api``, with their meta-data and their Python package."""
    agents = {name: name.replace("-", "_") for name in names}   # agent name -> module name
    shared = sorted(entry.name for entry in _PACKAGE.iterdir() if entry.name.endswith(".py"))
    launcher = (_PACKAGE / "launcher.sh").read_bytes()
    return (
        # Fournines is not installed on the node. These empty packages only make the agents importable.
        NodeFile(f"{LIBRARY}/__init__.py", b""), NodeFile(f"{LIBRARY}/on_node/__init__.py", b""),
        *(NodeFile(f"{LIBRARY}/on_node/ocf/{name}", (_PACKAGE / name).read_bytes())
          for name in (*shared, "agents/__init__.py",
                       *(f"agents/{module}.py" for module in agents.values()))),
        *(NodeFile(f"{META_DATA}/{name}.xml", _description(module)) for name, module in agents.items()),
        *(NodeFile(f"{AGENTS}/{name}", launcher, 0o755) for name in agents))


def _description(module: str) -> bytes:
    agent: Agent = import_module(f"fournines.on_node.ocf.agents.{module}").AGENT
    return (meta_data(agent) + "\n").encode()
