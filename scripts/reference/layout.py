"""layout-on-nodes.md: the files and units on the example's nodes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

import markdown
from example import Example
from markdown import code, table

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.distros.environment import split


def page(example: Example) -> str:
    """Files and units by layer, then stamp files."""
    return markdown.page(
        "Layout on nodes",
        "What Fournines installs on the nodes of a cloud like `examples/everything.yaml`. "
        "`fournines render FILE --out DIR` writes the files locally. If you edit one on a node, `fournines "
        "plan` shows the change and `fournines apply` reverts it. See also [ports](ports.md).",
        *(text for layer, part in example.parts.items() for text in _layer(example, layer, part)),
        "## Stamp files",
        "Each records the files with which its unit last started, so that `plan` detects a pending restart.",
        table(("path", "mode", "owner"), _stamps(example)))


def _layer(example: Example, layer: str, part: Contribution) -> Iterator[str]:
    yield f"## {layer}"
    names, parts = split(sorted({name for group in part.packages.values() for name in group}))
    yield f"Packages: {', '.join(map(code, names))}." if names else ""
    yield f"From OpenStack's wheels: {', '.join(map(code, parts))}." if parts else ""
    yield table(("path", "mode", "owner", "where"), _paths(example, part))
    yield table(("unit", "when its files change", "where"), (
        (code(service.unit), f"{service.on_change.value}, one node at a time", _where(example, service.nodes))
        for service in part.services))


def _paths(example: Example, part: Contribution) -> Iterator[tuple[str, ...]]:
    """One row per path. The content may differ between nodes."""
    directories: dict[str, NodeDirectory] = {item.path: item for group in part.directories.values()
                                             for item in group}
    for path, item in sorted(directories.items()):
        nodes = [node for node, group in part.directories.items() if item in group]
        yield code(f"{path}/"), *_rights(item), _where(example, nodes)
    files: dict[str, dict[str, NodeFile]] = {}
    for node, group in part.files.items():
        for file in group:
            files.setdefault(file.path, {})[node] = file
    for path, by_node in sorted(files.items()):
        yield code(path), *_rights(next(iter(by_node.values()))), _content(example, by_node)


def _rights(item: NodeFile | NodeDirectory) -> tuple[str, str]:
    return f"{item.mode:04o}", f"{item.owner}:{item.group}"


def _content(example: Example, by_node: Mapping[str, NodeFile]) -> str:
    one = len({item.content for item in by_node.values()}) == 1
    secret = any(item.secret for item in by_node.values())
    words = (_where(example, list(by_node)), "identical" if one else "per node", *["secret"] * secret)
    return ", ".join(words)


def _where(example: Example, nodes: Sequence[str]) -> str:
    return "every node" if set(nodes) == {node.name for node in example.cluster.nodes} else ", ".join(nodes)


def _stamps(example: Example) -> list[tuple[str, ...]]:
    stamps = {item.path: item for by_node in example.blueprint.stamps.values() for item in by_node.values()}
    return [(code(path), *_rights(item)) for path, item in sorted(stamps.items())]
