"""Write and parse the literal assignments in Horizon's local_settings.py. Parsing never executes the file.

Source: Horizon's documentation, Settings reference.
"""

from __future__ import annotations

import ast
import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from fournines.errors import Unparsable
from fournines.formats.document import Complain, Entry, notice, refuse

FORMAT = "local_settings.py"
_LONGEST = 200_000   # characters; the one that Horizon ships has 40,000


@dataclass(frozen=True, slots=True)
class Document:
    """``NAME = value``. An item of a dictionary is ``NAME.key``, and a list is joined with commas. A value
    that only running the file would give is ``$`` and the name of the function that it calls, if any."""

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
    found: list[Entry] = []
    for node in tree.body:
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value is not None:
            for target in node.targets if isinstance(node, ast.Assign) else (node.target,):
                found += _entries(name, node.value, node.lineno) if (name := _name(target)) else ()
    return Document(tuple(found))


def _name(target: ast.expr) -> str:
    """``A.b`` for ``A["b"]``. Empty if the target is not that simple."""
    keys = ""
    while isinstance(target, ast.Subscript) and isinstance(target.slice, ast.Constant):
        keys, target = f".{target.slice.value!s}{keys}", target.value
    return target.id + keys if isinstance(target, ast.Name) else ""


def _entries(name: str, value: ast.expr, line: int) -> Iterator[Entry]:
    if not isinstance(value, ast.Dict):
        yield Entry(name, _text(value), line)
        return
    for key, item in zip(value.keys, value.values, strict=True):
        if isinstance(key, ast.Constant):
            yield from _entries(f"{name}.{key.value!s}", item, key.lineno)


def _text(value: ast.expr) -> str:
    if isinstance(value, ast.Constant):
        return str(value.value)
    if isinstance(value, ast.List | ast.Tuple):
        return ",".join(map(_text, value.elts))
    called = value.func if isinstance(value, ast.Call) else None
    return "$" + getattr(called, "attr", getattr(called, "id", ""))
