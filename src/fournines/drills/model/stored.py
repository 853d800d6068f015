"""Converts between dataclasses and the JSON of run folders.

The clients' processes must not import it, because pydantic loads slowly.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Mapping
from functools import cache
from typing import Annotated, Any, TypeAlias, TypeVar

from pydantic import BeforeValidator, PlainSerializer, TypeAdapter, ValidationError

Value = TypeVar("Value")
Data: TypeAlias = Mapping[str, Any]

Bound: TypeAlias = Annotated[float, BeforeValidator(lambda value: math.inf if value is None else value),
                             PlainSerializer(lambda value: None if math.isinf(value) else value)]
"""JSON has no infinity, so it is stored as null."""

_adapter: Callable[[object], TypeAdapter[Any]] = cache(TypeAdapter)


def dump(value: object) -> dict[str, Any]:
    """A dataclass as plain data."""
    data: dict[str, Any] = _adapter(type(value)).dump_python(value, mode="json")
    return data


def parse(kind: type[Value], data: object, *where: str) -> Value:
    """The inverse of ``dump``. Ignores unknown keys. Raises ValueError, which names the first wrong key."""
    try:
        # Only for JSON does strict mode take a list for a tuple, and still refuse "1" for a number.
        value: Value = _adapter(kind).validate_json(json.dumps(data), strict=True)
    except ValidationError as invalid:
        problem = invalid.errors()[0]
        path = [*where, *map(str, problem["loc"])]
        if problem["type"] == "missing":
            within = f" in {'.'.join(path[:-1])}" if path[:-1] else ""
            raise ValueError(f"it lacks {path[-1]}{within}") from None
        cause = problem["msg"].removeprefix("Value error, ")
        raise ValueError(f"{'.'.join(path) or 'it'} is {problem['input']!r:.60}: {cause}") from None
    return value


def parse_key(kind: type[Value], data: Data, key: str) -> Value:
    """The same for one value of an object. Raises KeyError if it is missing."""
    return parse(kind, data[key], key)


def object_at(data: Data, key: str) -> dict[str, Any]:
    return parse_key(dict[str, Any], data, key)


def objects_at(data: Data, key: str) -> list[dict[str, Any]]:
    return parse_key(list[dict[str, Any]], data, key)
