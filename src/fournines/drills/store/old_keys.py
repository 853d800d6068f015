"""Converts the keys that earlier versions wrote into run folders. No other reader knows them."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.drills.model.json_fields import Data, object_
from fournines.drills.store.writer import OBSERVED, SPEC, TIMELINE

_IN_FILE: Mapping[str, Mapping[str, str]] = {
    TIMELINE: {"deeds": "injections"},
    OBSERVED: {"whole_again": "healthy_again", "processors": "cpu_load"}}
_IN_DRILL = {"mended": "self_heals"}


def with_current_keys(file_name: str, data: Data) -> Data:
    """A file's content. Raises KeyError or TypeError for a ``spec.json`` without a drill."""
    if file_name == SPEC:
        return {**data, "drill": _renamed(object_(data, "drill"), _IN_DRILL)}
    return _renamed(data, _IN_FILE.get(file_name, {}))


def _renamed(data: Data, successors: Mapping[str, str]) -> Data:
    """Some versions wrote both keys, with the same value."""
    return {successors.get(key, key): value for key, value in data.items()}
