"""Write the nodes' files to a local directory, as DIR/NODE/PATH."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from fournines.durable import write_output
from fournines.engine.compile import Blueprint
from fournines.errors import FourninesError, Refused


def write_files(blueprint: Blueprint, only: str, out: Path) -> int:
    """Write the files of the node ``only``, or of all nodes, each whole or not at all. Returns their number.

    Raises ``Refused`` first if a diff or an audit of ``out`` would see files that the nodes do not get."""
    nodes = (only,) if only else blueprint.nodes
    files = {out / node / item.path.lstrip("/"): item.content
             for node in nodes for item in blueprint.files[node]}
    path = out
    try:
        former = () if only else (etc.parent for etc in out.glob("*/etc") if etc.is_dir())
        _refuse_stale({*(out / node for node in nodes), *former}, files.keys(), out)
        for path, content in files.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            write_output(path, content, flush=False)   # there may be 100,000 of them
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}", hint="choose a writable directory") from problem
    return len(files)


def _refuse_stale(trees: Iterable[Path], wanted: Iterable[Path], out: Path) -> None:
    """They are not removed, because nothing shows that they are from an earlier run and not the user's."""
    stale = {path for tree in trees for path in tree.rglob("*") if not path.is_dir()}.difference(wanted)
    if stale:
        more = f" and {len(stale) - 1} more" if len(stale) > 1 else ""
        raise Refused(f"{out} has files that the cluster's nodes do not get: {min(stale)}{more}",
                      hint="remove them, or name an empty directory")
