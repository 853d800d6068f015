"""Suites: named sets of drills, built in or read from a file.

    suite: nightly
    drills:
      - kill-broker                                  # a name alone
      - {drill: kill-keystone, on: ctl2}             # on this controller
      - {drill: kill-broker, on: majority}           # on a role from retarget.py
      - {drill: power-off-vip-holder, times: 5, seed: 7}
      - {drill: kill-broker, expect: [within 1m the cluster is healthy]}
"""

from __future__ import annotations

import random
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from difflib import get_close_matches
from pathlib import Path

from fournines.bounded import read_limited
from fournines.cluster.document import Data, Document, Problem, read_document
from fournines.cluster.topology import Cluster
from fournines.drills.analysis.expectation import FORMS, parse
from fournines.drills.catalog import DRILLS, FAMILIES, NAMED
from fournines.drills.model.drill import BEYOND_A_LAB, Capability
from fournines.drills.run.preflight import why_not_of
from fournines.drills.run.retarget import ROLES
from fournines.drills.run.series import Planned, times
from fournines.errors import DrillError, SuiteFileError
from fournines.findings import Finding, Place, Severity
from fournines.limits import YAML_BYTES

MOST_TIMES = 1000
_EXAMPLE = "see `fournines drill suite --help`"
_KEYS = {"drill", "on", "times", "seed", "expect"}


@dataclass(frozen=True, slots=True)
class Item:
    """One entry of a suite."""

    drill: str
    on: str = ""
    times: int = 1
    seed: int | None = None
    """None to use the suite's."""
    expect: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Suite:
    """A named list of drills."""

    name: str
    items: tuple[Item, ...]
    summary: str = ""

    def planned(self, seed: int) -> tuple[Planned, ...]:
        """Its drills in order, with consecutive seeds from ``seed``."""
        found: list[Planned] = []
        for item in self.items:
            first = seed + len(found) if item.seed is None else item.seed
            found += times(DRILLS[item.drill], item.times, first, item.on,
                           tuple(map(parse, item.expect)))
        return tuple(found)


    def where(self, cluster: Cluster) -> tuple[Suite, tuple[str, ...]]:
        """The suite with the drills that apply to the cluster, and the names of the others."""
        there = tuple(item for item in self.items if not why_not_of(DRILLS[item.drill], cluster))
        return replace(self, items=there), tuple(item.drill for item in self.items if item not in there)


def _of(name: str, summary: str, *drills: str) -> Suite:
    return Suite(name, tuple(map(Item, drills)), summary)


def _core_drills() -> Iterator[str]:
    for family, drills in FAMILIES.items():
        for drill in drills:
            if family != "auxiliary" and not drill.needs & BEYOND_A_LAB and not drill.is_orderly:
                yield drill.name


_FAMILY_SUMMARIES = {
    "processes": "a service is killed, hangs, stops or restarts",
    "auxiliary": "auxiliary daemons, which clients should not notice",
    "links": "cut links and partitions",
    "machines": "a node loses power, freezes or lacks CPU",
    "resources": "packet loss, CPU, memory, disks, wrong settings and clocks",
    "pacemaker": "Corosync, Pacemaker, fencing and disk faults",
    "arbitrator": "loss of the quorum device; nothing may move",
    "cascades": "a second fault during the recovery",
    "rolling": "restarts of one controller at a time",
    "cloud": "OVN, Ceph, Swift, etcd and the computes' daemons",
    "instances": "loss of a compute, with instance recovery",
    "racks": "a rack loses its power or its switch",
}
SUITES: Mapping[str, Suite] = {suite.name: suite for suite in (
    _of("smoke", "one drill of each kind, in five minutes",
        "kill-keystone", "hang-database-writer", "cut-management-of-vip-holder", "power-off-vip-holder"),
    _of("core", "every failure of a client-facing component that a lab can inject", *_core_drills()),
    _of("maintenance", "graceful stops and restarts", *(
        name for name, drill in DRILLS.items() if drill.is_orderly)),
    *(_of(family, _FAMILY_SUMMARIES[family], *(drill.name for drill in drills))
      for family, drills in FAMILIES.items()),
)}


def at_random(count: int, seed: int, can: Collection[Capability], cluster: Cluster, *,
              is_disposable: bool = True) -> Suite:
    """``count`` random drills that apply to the cluster, except those that a lab cannot inject reliably.

    The same seed draws the same drills.
    """
    possible = [name for name, drill in DRILLS.items() if drill.needs <= set(can)
                and not drill.needs & BEYOND_A_LAB and not why_not_of(drill, cluster)
                and (is_disposable or not drill.needs_a_lab)]
    drawn = random.Random(seed).choices(possible, k=count) if possible else []  # noqa: S311 - no secret
    noun = "drill" if count == 1 else "drills"
    return Suite("random", tuple(map(Item, drawn)), f"{count} {noun} at random, seed {seed}")


def suite_of(word: str) -> Suite:
    """A built-in suite by name, or the suite in a file.

    Raises ``DrillError``, or ``SuiteFileError`` with every problem in the file.
    """
    if word in SUITES:
        return SUITES[word]
    path = Path(word)
    if path.suffix not in (".yaml", ".yml") and not path.is_file():
        raise DrillError(f"there is no suite {word}",
                         hint=f"there are: {', '.join(SUITES)}; or give a YAML file")
    try:
        content = read_limited(path, YAML_BYTES)
    except OSError as problem:
        raise DrillError(f"{path} cannot be read: {problem.strerror}", hint=_EXAMPLE) from None
    return read_suite(content, path)


def read_suite(content: bytes, path: Path) -> Suite:
    """The suite that a file describes. Raises ``SuiteFileError`` with every problem in it."""
    document = read_document(content)
    problems = list(document.problems)
    if document.data is None and problems:
        raise _refusal(path, document, problems)
    data = document.data
    if not isinstance(data, dict):
        raise _refusal(path, document,
                       [Problem((), "this is not a suite", f"write drills: [...]; {_EXAMPLE}")])
    problems += [Problem((key,), f'a suite has no setting "{key}"', "write suite or drills", at_key=True)
                 for key in data if key not in ("suite", "drills")]
    name = str(data.get("suite") or path.stem)
    if "/" in name:   # the next drill would not find a killed run's undo
        problems.append(Problem(("suite",), f"suite is {name}, which cannot be the name of a folder",
                                "write it without a slash"))
    listed = data.get("drills")
    if not isinstance(listed, list) or not listed:
        problems.append(Problem(("drills",) if "drills" in data else (), "there is no list of drills",
                                "write drills: [kill-broker]"))
        listed = []
    found = [_item(value, number) for number, value in enumerate(listed)]
    problems += [problem for _, wrong in found for problem in wrong]
    if problems:
        raise _refusal(path, document, problems)
    return Suite(name, tuple(item for item, _ in found))


def _item(value: Data, number: int) -> tuple[Item, list[Problem]]:
    at = ("drills", number)
    said: dict[str, Data] = {"drill": value} if isinstance(value, str) else \
        dict(value) if isinstance(value, dict) else {}
    wrong = [Problem((*at, key), f'a drill of a suite has no setting "{key}"',
                     f"write {', '.join(sorted(_KEYS))}", at_key=True) for key in said if key not in _KEYS]
    name = said.get("drill")
    if not isinstance(name, str) or name not in NAMED:
        close = get_close_matches(str(name), NAMED, 1)
        wrong.append(Problem((*at, "drill") if isinstance(value, dict) and "drill" in value else at,
                             f"there is no drill {name}" if name else "this names no drill",
                             f"write {close[0]}" if close else "see `fournines drill list`"))
    count, seed, on = said.get("times", 1), said.get("seed"), said.get("on", "")
    if not _is_integer(count, 1, MOST_TIMES):
        wrong.append(Problem((*at, "times"), f"times is {count}", f"write a number from 1 to {MOST_TIMES}"))
    if seed is not None and not _is_integer(seed, 0, 1 << 32):
        wrong.append(Problem((*at, "seed"), f"seed is {seed}", "write an integer"))
    if not isinstance(on, str):
        wrong.append(Problem((*at, "on"), f"on is {on}",
                             f"write the name of a controller, or {', '.join(ROLES)}"))
    expect, misunderstood = _expectations(said.get("expect", []), (*at, "expect"))
    if wrong := [*wrong, *misunderstood]:
        return Item(""), wrong
    return Item(NAMED[str(name)].name, str(on), _integer(count), None if seed is None else _integer(seed),
                expect), []


def _expectations(value: Data, at: tuple[str | int, ...]) -> tuple[tuple[str, ...], list[Problem]]:
    sentences = [value] if isinstance(value, str) else value
    if not isinstance(sentences, list):
        return (), [Problem(at, "expect is not a list of sentences", f"write one of: {'; '.join(FORMS)}")]
    wrong = []
    for sentence in sentences:
        try:
            parse(str(sentence))
        except DrillError as problem:
            wrong.append(Problem(at, problem.message, problem.hint))
    return tuple(map(str, sentences)), wrong


def _is_integer(value: Data, least: int, most: int) -> bool:
    return isinstance(value, int) and not isinstance(value, bool) and least <= value <= most


def _integer(value: Data) -> int:
    assert isinstance(value, int)
    return value


def _refusal(path: Path, document: Document, problems: list[Problem]) -> SuiteFileError:
    return SuiteFileError([Finding(Severity.ERROR, problem.what, problem.instead,
                                   where=Place(str(path), *document.position(problem)))
                           for problem in problems])
