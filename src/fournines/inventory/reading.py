"""Read a site's text and YAML files, with the line of every key."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.constructor import SafeConstructor
from ruamel.yaml.error import YAMLError
from ruamel.yaml.nodes import MappingNode

from fournines.cluster.notation import one_line
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.inventory.variables import Tagged, Variable

MAX_BYTES, MAX_FILES = 4 << 20, 10_000
_COMMENT = re.compile(rb"(?m)^[ \t]*[#;].*")   # Ansible accepts any encoding there
YAML_SUFFIXES = (".yml", ".yaml", ".json")


class Encrypted(FourninesError):
    """The file is an Ansible vault."""


class _Mapping(dict[object, object]):
    lines: dict[str, int]


class _Constructor(SafeConstructor):
    def check_mapping_key(self, *arguments: Any, **named: Any) -> bool:
        return True   # as in Ansible, the last of two equal keys wins

    def with_lines(self, node: MappingNode) -> Iterator[_Mapping]:
        found = _Mapping()
        yield found
        found.update(self.construct_mapping(node))
        found.lines = {key.value: key.start_mark.line + 1
                       for key, _ in node.value if isinstance(key.value, str)}


_Constructor.add_constructor(None, lambda constructor, node: Tagged())
_Constructor.add_constructor("tag:yaml.org,2002:map", _Constructor.with_lines)


def read_text(path: Path) -> str:
    """The content of an input file. Raises ``FourninesError``."""
    try:
        with path.open("rb") as file:
            content = file.read(MAX_BYTES + 1)
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint="check the path and its permissions") from None
    if len(content) > MAX_BYTES:
        raise FourninesError(f"{path} is larger than {MAX_BYTES >> 20} MiB", hint="check the path")
    if content.startswith(b"$ANSIBLE_VAULT"):
        raise Encrypted(f"{path} is encrypted", hint="work on a copy, after ansible-vault decrypt")
    content = _COMMENT.sub(lambda comment: comment[0].decode(errors="replace").encode(), content)
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError as problem:
        line = content.count(b"\n", 0, problem.start) + 1
        raise FourninesError(f"{path} is not UTF-8 text", hint=f"save it as UTF-8; see line {line}") from None


def read_variables(path: Path) -> dict[str, Variable]:
    """The top-level keys of a YAML file. Raises ``FourninesError``."""
    text, yaml = read_text(path), YAML(typ="safe", pure=True)
    yaml.Constructor, yaml.composer.warn_double_anchors = _Constructor, False
    try:
        data = yaml.load(text)
    except (YAMLError, ValueError, TypeError, RecursionError) as problem:
        mark = getattr(problem, "problem_mark", None)   # the full message quotes a line, which may be secret
        reason = one_line(getattr(problem, "problem", None) or "a value cannot be read")
        raise FourninesError(f"{Place(str(path), mark.line + 1 if mark else 0)}: invalid YAML: {reason}",
                             hint="correct the file") from None
    if data is not None and not isinstance(data, dict):
        raise FourninesError(f"{path} is not a mapping of names to values", hint="check the path")
    return inside(Variable(data, Place(str(path))))


def inside(variable: Variable | None) -> dict[str, Variable]:
    """The keys of a mapping with their own places. Any other value has none."""
    if variable is None or not isinstance(variable.value, dict):
        return {}
    lines, outer = getattr(variable.value, "lines", {}), variable.place
    return {str(key): Variable(item, Place(outer.file, lines.get(str(key), outer.line)))
            for key, item in variable.value.items()}


def files_below(directory: Path) -> list[Path]:
    """All files in the tree, sorted, without hidden ones. Links to directories are followed once."""
    found: list[Path] = []
    seen = {directory.resolve()}

    def refuse(problem: OSError) -> None:
        raise problem

    if not directory.is_dir():
        return []
    for root, names, files in os.walk(directory, onerror=refuse, followlinks=True):
        names[:] = [name for name in names if name[0] != "."
                    and not (Path(root, name).is_symlink() and Path(root, name).resolve() in seen)]
        seen.update(Path(root, name).resolve() for name in names)
        found += (path for name in files if name[0] != "." and (path := Path(root, name)).is_file())
        if len(found) + len(seen) > MAX_FILES:
            raise FourninesError(f"{directory} has more than {MAX_FILES} files", hint="check the path")
    return sorted(found)
