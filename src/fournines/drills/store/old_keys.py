"""Converts what earlier versions wrote into run folders. No other reader knows their keys and words."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fournines.drills.model.drill import Target
from fournines.drills.model.stored import Data, object_at, objects_at, parse_key
from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.store.writer import OBSERVED, SPEC, TIMELINE, VERDICT
from fournines.findings import Finding, Severity

_CHAIN = "node power loss"   # the only drill before chains were recorded was power-off-vip-holder
_TARGETS = {"database-writer": Target.DATABASE_WRITER, "queue-leader": Target.QUEUE_LEADER,
            "others": Target.OTHER}
_QUESTIONS = {
    "the cluster becomes whole again": "the cluster becomes healthy again",
    "no pooled connection is deaf": "no pooled connection hangs",
    "never two stations answer for": "never two MAC addresses answer ARP for",
    "image is there, once and whole": "image is stored once and intact",
    "no money is made or lost": "account balances match the ledger",
    "verify says what is wrong meanwhile": "verify reports the fault",
    "is served before the fault is taken away": "is served before the undo",
    "nothing else broke on the way": "nothing else failed"}
_OVERLOADED = "the lab's computer had no processor to spare"


def with_current_keys(file_name: str, data: Data) -> Data:
    """A file's content. Raises KeyError or ValueError for a damaged one."""
    if file_name == SPEC:
        return {**data, "drill": _drill(object_at(data, "drill"))}
    if file_name == VERDICT:
        return _result(data)
    if file_name == TIMELINE:
        return _renamed(data, {"deeds": "injections"})
    if file_name == OBSERVED:
        targets = {"targets": [data["target"]]} if "target" in data else {}
        return targets | _renamed(data, {"whole_again": "healthy_again", "processors": "cpu_load"})
    return data


def _renamed(data: Data, successors: Mapping[str, str]) -> dict[str, Any]:
    """Some versions wrote both keys, with the same value."""
    return {successors.get(key, key): value for key, value in data.items()}


def _drill(data: Data) -> Data:
    drill = {"chain": _CHAIN, **_renamed(data, {"mended": "self_heals"})}
    for key in ("fault", "then", "beside"):
        if drill.get(key):
            drill[key] = fault = object_at(drill, key)
            if str(fault.get("target")) in _TARGETS:
                fault["target"] = _TARGETS[fault["target"]]
    return drill


def _result(data: Data) -> Data:
    """Checks get today's names, so that an old run can be compared with its re-evaluation."""
    verdicts = objects_at(data, "verdicts")
    for verdict in verdicts:
        for old, new in _QUESTIONS.items():
            verdict["question"] = str(verdict["question"]).replace(old, new)
    if "findings" in data:
        findings = objects_at(data, "findings")
    else:
        remarks = parse_key(list[str], data, "remarks") if "remarks" in data else []
        findings = [Finding(Severity.WARNING, remark).as_data() for remark in remarks]
    for finding in findings:
        if finding["summary"] == _OVERLOADED:
            finding["summary"] = OVERLOADED
    return {**data, "verdicts": verdicts, "findings": findings}
