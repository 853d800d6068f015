"""Read a site's text and YAML files, with the line of every key."""

from __future__ import annotations

import os
import re
from pathlib import Path

from fournines.bounded import read_limited
from fournines.cluster.document import Data, Document, read_document
from fournines.cluster.document import Path as Keys
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.inventory.variables import Tagged, Variable
from fournines.limits import INVENTORY_FILES, TEXT_BYTES

YAML_SUFFIXES = (".yml", ".yaml", ".json")
_UNDECODED = re.compile(r"(?m)^(?![ \t]*[#;]).*\ufffd")   # Ansible accepts any bytes in a comment


class Encrypted(FourninesError):
    """The file is an Ansible vault."""


class _Mapping(dict[str, object]):
    lines: dict[str, int]


def read_content(path: Path) -> bytes:
    """The content of an input file. Raises ``FourninesError``."""
    try:
        content = read_limited(path, TEXT_BYTES)
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint="check the path and its permissions") from None
    if content.startswith(b"$ANSIBLE_VAULT"):
        raise Encrypted(f"{path} is encrypted", hint="work on a copy, after ansible-vault decrypt")
    return content


def read_text(path: Path) -> str:
    """The text of a file that is not YAML. Raises ``FourninesError``."""
    text = read_content(path).decode("utf-8-sig", errors="replace")
    if found := _UNDECODED.search(text):
        line = text.count("\n", 0, found.start()) + 1
        raise FourninesError(f"{path} is not UTF-8 text", hint=f"save it as UTF-8; see line {line}")
    return text


def read_variables(path: Path) -> dict[str, Variable]:
    """The top-level keys of a YAML file. Raises ``FourninesError``."""
    document = read_document(read_content(path), foreign=True)
    is_mapping = isinstance(document.data, dict | None) and () not in document.tagged
    for problem in document.problems or (() if is_mapping else document.pasted):
        found = document.finding(problem, path)
        raise FourninesError(f"{found.where}: {found.summary}", hint=found.remedy)
    if not is_mapping:
        raise FourninesError(f"{path} is not a mapping of names to values", hint="check the path")
    return inside(Variable(_with_lines(document, document.data, ()), Place(str(path))))


def _with_lines(document: Document, data: Data, keys: Keys) -> object:
    if isinstance(data, list):
        return [_with_lines(document, item, (*keys, index)) for index, item in enumerate(data)]
    if isinstance(data, dict):
        found = _Mapping({key: _with_lines(document, item, (*keys, key)) for key, item in data.items()})
        found.lines = {key: document.keys[(*keys, key)][0] for key in data}
        return found
    return Tagged() if keys in document.tagged else data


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
        if len(found) + len(seen) > INVENTORY_FILES:
            raise FourninesError(f"{directory} has more than {INVENTORY_FILES:,} files",
                                 hint="check the path")
    return sorted(found)
