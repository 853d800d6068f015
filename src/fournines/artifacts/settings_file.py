"""Write and parse the literal assignments in Horizon's local_settings.py. Parsing never executes the file.

Source: Horizon's documentation, Settings reference.
"""

from __future__ import annotations

import ast
import json
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from fournines.artifacts.document import Complain, Entry, notice, refuse
from fournines.errors import Unparsable

FORMAT = "local_settings.py"
_LONGEST = 200_000   # characters; the one that Horizon ships has 40,000


@dataclass(frozen=True, slots=True)
class Document:
    """``NAME = value`` for strings, numbers and booleans."""

    entries: tuple[Entry, ...] = ()


def emit(values: Mapping[str, object], annotated: Collection[str] = ()) -> str:
    """One assignment for each value, which consists of built-in types. Those ``annotated`` state their type.
    """
    return notice() + "".join(
        f"{name}{f': {type(value).__name__}' if name in annotated else ''} = {_literal(value)}\n"
        for name, value in values.items())


def _literal(value: object, indent: str = "") -> str:
    """A dictionary has one line for each key, so that a diff can mask the line of a secret."""
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False)   # valid Python, and a form in which secrets are masked
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_literal, value))}]"
    if not isinstance(value, dict):
        return repr(value)
    inner = indent + "    "
    items = "".join(f"{inner}{_literal(key)}: {_literal(each, inner)},\n" for key, each in value.items())
    return f"{{\n{items}{indent}}}"


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse the top-level assignments. Raises Unparsable for invalid Python."""
    if len(text) > _LONGEST:
        complain(Unparsable(FORMAT, 1, f"it is longer than {_LONGEST} characters"))
        return Document()
    try:
        tree = ast.parse(text)
    except SyntaxError as problem:
        last = text.count("\n") + 1
        complain(Unparsable(FORMAT, min(max(problem.lineno or 1, 1), last), f"no Python: {problem.msg}"))
        return Document()
    except (ValueError, RecursionError, MemoryError):
        complain(Unparsable(FORMAT, 1, "this is not valid Python"))
        return Document()
    found = []
    for node in tree.body:
        if isinstance(node, ast.Assign) and isinstance(node.value, ast.Constant):
            found += [Entry(target.id, str(node.value.value), node.lineno) for target in node.targets
                      if isinstance(target, ast.Name)]
    return Document(tuple(found))
