"""How text in a cluster file may be written: other spellings of a choice, and values of one line."""

from __future__ import annotations

import re
from collections.abc import Iterator

from fournines.cluster.document import Data, Path, Problem
from fournines.cluster.wording import Described, at_path, choices_of, thing

_BOOLEANS = {"yes": True, "on": True, "no": False, "off": False}
_FENCING = ("layers", "membership", "fencing")   # the CIB can hold any text, so such a file opens
# Released files for Zed may have these, and stay valid. The file writers still refuse what they cannot write.
_ZED_ANY_TEXT = (("database", "volume"), ("messaging", "volume"), ("storage", "resources"),
                 ("san", "volumes"))
_ZED_TABS = (("api", "region"), ("images", "brick"))
_LINE_BREAK = re.compile("[\n\x85\u2028\u2029]")
_CONTROL = re.compile("[\t\x80-\x9f]")


def respelled(data: Data, schema: Described, path: Path = ()) -> Data:
    """The data with ``Active/Active`` as ``active-active``, ``yes`` as true, and so on.

    The JSON Schema says where a choice or a boolean is expected. Other text stays as it is, so a rack may be
    named ``no``."""
    if isinstance(data, dict):
        return {key: respelled(value, schema, (*path, key)) for key, value in data.items()}
    if isinstance(data, list):
        return [respelled(value, schema, (*path, index)) for index, value in enumerate(data)]
    if not isinstance(data, str):
        return data
    described = at_path(schema, path)
    if described.get("type") == "boolean":
        return _BOOLEANS.get(data.lower(), data)
    return next((choice for choice in choices_of(described) if _folded(choice) == _folded(data)), data)


def _folded(text: str) -> str:
    return re.sub(r"[ /_-]", "", text.lower())


def unwritable_settings(data: Data) -> Iterator[Problem]:
    """Layer settings end up in configuration files, where a line break would start another option."""
    layers = data.get("layers") if isinstance(data, dict) else None
    zed = isinstance(data, dict) and data.get("release") == "zed"
    for path, written in _texts(layers, ("layers",)):
        if path[:3] == _FENCING or (zed and path[1:3] in _ZED_ANY_TEXT):
            continue
        text = written.replace("\t", " ") if zed and path[1:3] in _ZED_TABS else written
        if _LINE_BREAK.search(text):
            yield Problem(path, f"{thing(path, data)} contains a line break", "write it on one line")
        elif _CONTROL.search(text):
            yield Problem(path, f"{thing(path, data)} contains a tab or a control character", "remove it")


def _texts(data: Data, path: Path) -> Iterator[tuple[Path, str]]:
    if isinstance(data, str):
        yield path, data
    elif isinstance(data, dict):
        for key, value in data.items():
            yield from _texts(value, (*path, key))
    elif isinstance(data, list):
        for index, value in enumerate(data):
            yield from _texts(value, (*path, index))
