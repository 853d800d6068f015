"""Parse the ``overrides`` section of a cluster file."""

from __future__ import annotations

from collections.abc import Mapping
from difflib import get_close_matches

from fournines.cluster.notation import Wrong, parse_duration
from fournines.cluster.timers.definition import Definition, to_grain
from fournines.cluster.timers.timer import Unit, shown
from fournines.findings import Finding, Severity

ALIASES = {
    "synthetic_check.interval": "errand.interval",
    "synthetic_check.fastinterval": "errand.fastinterval",
    "synthetic_check.store_timeout": "errand.store_answer",
    "synthetic_check.fall": "errand.fall",
    "haproxy.partition.inter": "haproxy.apart.inter",
    "haproxy.partition.fall": "haproxy.apart.fall",
    "vrrp.quorum_peer_timeout": "vrrp.witness_forget",
    "vrrp.watchdog_with_quorum": "vrrp.watchdog_witnessed",
}
"""Plain names that ``overrides`` accepts, and the timer that each stands for."""


def read_overrides(written: Mapping[str, str], known: Mapping[str, Definition],
                   ) -> tuple[dict[str, float], tuple[Finding, ...]]:
    """The valid overrides by timer name, and a finding for each invalid one."""
    values: dict[str, float] = {}
    findings: list[Finding] = []
    for name, text in written.items():
        try:
            values[ALIASES.get(name, name)] = _value(name, text, known, written)
        except Wrong as wrong:
            findings.append(Finding(Severity.ERROR, f"{name} {wrong.what}", wrong.instead,
                                    where=f"overrides.{name}"))
    return values, tuple(findings)


def _value(name: str, text: str, known: Mapping[str, Definition], written: Mapping[str, str]) -> float:
    if ALIASES.get(name) in written:
        raise Wrong(f"is another name of {ALIASES[name]}, which is set too", "remove one of them")
    name = ALIASES.get(name, name)
    if name not in known:
        close = get_close_matches(name, [*known, *ALIASES], n=1, cutoff=0.5)
        raise Wrong("is not a timer", f"did you mean {close[0]}?" if close
                    else "fournines render --explain lists them all")
    definition = known[name]
    value = parse_duration(text) if definition.unit is Unit.SECONDS else _count(text)
    if value < definition.least - 1e-9:
        raise Wrong(f"is {text}", f"write at least {_written(definition.least, definition.unit)}")
    if abs(to_grain(value, definition.grain) - value) > 1e-6:
        near = _written(max(definition.least, to_grain(value, definition.grain)), definition.unit)
        whole = "whole seconds" if definition.grain == 1 else f"multiples of {shown(definition.grain)}"
        raise Wrong(f"is {text}, but takes only {whole}", f"write {near}")
    return value


def _count(text: str) -> float:
    try:
        return int(text)
    except ValueError:
        raise Wrong(f'is "{text}", but is a count', "write a whole number without a unit") from None


def _written(value: float, unit: Unit) -> str:
    return f"{value:g}{unit.value}"
