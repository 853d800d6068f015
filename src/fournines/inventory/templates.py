"""The value of a Jinja template that only refers to other variables.

Jinja parses the text, but never compiles or runs it. Calls, lookups, loops and arithmetic have no value here.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache

from jinja2 import Environment, TemplateSyntaxError, nodes

_MAX_STEPS, _MAX_TEXT = 200, 4096
_SCALAR = str | int | float


class Unknown(Exception):
    """The value depends on facts, secrets, code or the defaults of the deployment tool."""


def is_template(value: object) -> bool:
    """Whether Ansible would pass the value to Jinja."""
    return isinstance(value, str) and any(mark in value for mark in ("{{", "{%", "{#"))


def is_true(value: object) -> bool:
    """Like Ansible's ``bool`` filter."""
    return isinstance(value, str | int) and str(value).lower() in ("yes", "on", "1", "true")


@lru_cache(maxsize=4096)
def _parsed(text: str) -> nodes.Template | None:
    try:
        return Environment(autoescape=True).parse(text) if len(text) <= _MAX_TEXT else None
    except (TemplateSyntaxError, RecursionError, ValueError):
        return None


def _text(value: object) -> str:
    if not isinstance(value, _SCALAR) or len(str(value)) > _MAX_TEXT:
        raise Unknown
    return str(value)


class Evaluation:
    """One evaluation, with a limit on its work. ``lookup`` gives a variable as written, or raises Unknown."""

    def __init__(self, lookup: Callable[[str], object]) -> None:
        self._lookup, self._steps = lookup, 0

    def value(self, written: object) -> object:
        """The value of a template, or any other value as it is. The items of collections stay as written."""
        if not is_template(written):
            return written
        if (template := _parsed(str(written).strip())) is None:
            raise Unknown
        parts = self._body(template.body)
        return parts[0] if len(parts) == 1 else _text("".join(map(_text, parts)))

    def _body(self, body: list[nodes.Node]) -> list[object]:
        parts: list[object] = []
        for statement in body:
            if isinstance(statement, nodes.Output):
                parts += map(self._of, statement.nodes)
            elif isinstance(statement, nodes.If):
                chosen = next((each for each in (statement, *statement.elif_) if self._of(each.test)), None)
                parts += self._body(chosen.body if chosen else statement.else_)
            else:
                raise Unknown
        return parts

    def _of(self, node: nodes.Node | None) -> object:
        self._steps += 1
        if self._steps > _MAX_STEPS:
            raise Unknown
        match node:
            case nodes.TemplateData():
                return node.data
            case nodes.Const():
                return node.value
            case nodes.Name():
                return self.value(self._lookup(node.name))
            case nodes.List():
                return [self._of(item) for item in node.items]
            case nodes.Concat():
                return _text("".join(_text(self._of(part)) for part in node.nodes))
            case nodes.CondExpr():
                return self._of(node.expr1 if self._of(node.test) else node.expr2)
            case nodes.Not():
                return not self._of(node.node)
            case nodes.And():
                return self._of(node.left) and self._of(node.right)
            case nodes.Or():
                return self._of(node.left) or self._of(node.right)
            case nodes.Compare() if len(node.ops) == 1 and node.ops[0].op in ("eq", "ne"):
                left, right = self._of(node.expr), self._of(node.ops[0].expr)
                return (left == right and _text(left) == _text(right)) == (node.ops[0].op == "eq")
            case nodes.Getitem():
                return self._item(self._of(node.node), self._of(node.arg))
            case nodes.Getattr():
                return self._item(self._of(node.node), node.attr)
            case nodes.Filter() if not (node.kwargs or node.dyn_args or node.dyn_kwargs):
                return self._filtered(node, self._of(node.node))
        raise Unknown

    def _item(self, collection: object, key: object) -> object:
        if isinstance(collection, dict) and isinstance(key, _SCALAR) and str(key) in collection:
            return self.value(collection[str(key)])
        if isinstance(collection, list) and isinstance(key, int) and 0 <= key < len(collection):
            return self.value(collection[key])
        raise Unknown

    def _filtered(self, node: nodes.Filter, value: object) -> object:
        """``default`` never applies to an unknown variable, which the tool itself may define."""
        match node.name, node.args:
            case "bool", []:
                return is_true(value)
            case "default" | "d", [_]:
                return value
            case "default" | "d", [other, also_if_false]:
                return value if value or not self._of(also_if_false) else self._of(other)
            case "int", [] if _text(value).isdecimal():
                return int(_text(value))
            case "string", []:
                return _text(value)
            case "trim", []:
                return _text(value).strip()
            case "lower", []:
                return _text(value).lower()
            case "first", []:
                return self._item(value, 0)
            case "join", [separator] if isinstance(value, list) and len(value) <= _MAX_STEPS:
                return _text(_text(self._of(separator)).join(_text(self.value(item)) for item in value))
        raise Unknown
