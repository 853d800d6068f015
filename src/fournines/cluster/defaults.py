"""What a cluster has although its file does not name it. ``false`` in the file turns it off.

A default must not change a cluster that was deployed before it existed. So a secret store notes the edition
of the defaults at its creation, and the file of such a cluster is read without the later ones. ``check``,
``plan`` and ``apply`` refuse it until it names them.
"""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, TypeAlias, TypeVar

if TYPE_CHECKING:   # every command imports this module, and these load slowly
    from pydantic import GetJsonSchemaHandler

    from fournines.cluster.document import Data

EDITION = 1
"""Raise it for a default that is added after a release. Stores without an edition have 0."""
Keys: TypeAlias = tuple[str, ...]
_Value = TypeVar("_Value")


class _AlsoFalse:
    """Tells editors. The models never see ``false``, because ``completed`` takes it out."""

    def __get_pydantic_json_schema__(self, schema: object,
                                     handler: GetJsonSchemaHandler) -> dict[str, object]:
        described = handler(schema)  # type: ignore[arg-type]
        return {**described, "anyOf": [*described["anyOf"], {"const": False}]}


OrFalse: TypeAlias = Annotated[_Value | None, _AlsoFalse()]


@dataclass(frozen=True, slots=True)
class Default:
    """A setting that the file need not name. A layer's spec lists its own as ``DEFAULTS``."""

    keys: Keys
    value: Callable[[Data], Data]
    """Given the file with the earlier defaults. None if the cluster cannot have the setting."""
    effect: str = ""
    """What it would do to a deployed cluster that lacks it. Empty if no cluster can run without it."""
    former: Data = False
    """The value that leaves such a cluster as it is."""
    since: int = 1
    """The edition that brought it."""


@dataclass(frozen=True, slots=True)
class Unnamed:
    """A ``Default`` with an effect, as it applies to one file. Plain data, because drills record it."""

    keys: Keys
    value: Data
    effect: str
    former: Data


@dataclass(frozen=True, slots=True)
class Choices:
    """How a file treats the defaults."""

    off: tuple[Keys, ...] = ()
    """What it sets to false."""
    implied: tuple[Unnamed, ...] = ()
    undecided: tuple[Unnamed, ...] = ()
    """Newer than the cluster, which therefore has their former values."""


def at(data: Data, *keys: str) -> Data:
    """The value as it is written, or None."""
    for key in keys:
        data = data.get(key) if isinstance(data, dict) else None
    return data


def has_layer(data: Data, *names: str) -> bool:
    """Whether the file has all these layers."""
    return all(isinstance(at(data, "layers", name), dict) for name in names)


def is_active_passive(data: Data, layer: str) -> bool:
    """In any spelling."""
    return str(at(data, "layers", layer, "pattern")).lower().endswith("passive")


def completed(data: Data, defaults: Iterable[Default], edition: Callable[[], int]) -> tuple[Data, Choices]:
    """The file's data with its defaults, and without what it turns off.

    ``edition`` is that of the cluster, and is called only if it matters. Whatever has the wrong form is left
    for the validation to report.
    """
    data, defaults = copy.deepcopy(data), tuple(defaults)
    off = tuple(each.keys for each in defaults if each.former is False and at(data, *each.keys) is False)
    for keys in off:
        _section(data, keys).pop(keys[-1], None)
    implied, undecided = [], []
    for default in defaults if at(data, "layers") else ():
        keys = default.keys
        if keys in off or at(data, *keys) is not None or (value := default.value(data)) is None:
            continue
        unnamed = Unnamed(keys, value, default.effect, default.former)
        if default.effect and edition() < default.since:
            undecided.append(unnamed)
            value = default.former
        elif default.effect:
            implied.append(unnamed)
        if value is not False:
            _section(data, keys)[keys[-1]] = copy.deepcopy(value)
    return data, Choices(off, tuple(implied), tuple(undecided))


def _section(data: Data, keys: Keys) -> dict[str, Data]:
    section = at(data, *keys[:-1])
    return section if isinstance(section, dict) else {}
