"""The engine's probes and predicates for files, packages and units. Layers add those for their services."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from fournines.blueprint import replies
from fournines.blueprint.files import NodeDirectory, NodeFile, digest
from fournines.blueprint.predicate import Evaluation, Predicate
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import (
    FileFacts,
    JsonValue,
    MakeDirectory,
    PackageFacts,
    UnitFacts,
    WriteFile,
)
from fournines.blueprint.snapshot import Absent, Gone, Probe, Snapshot, Unreadable

FILES = "node.files"
PACKAGES = "node.packages"
UNITS = "node.units"
_STARTS_AT_BOOT = frozenset({"enabled", "enabled-runtime", "static", "alias", "generated", "indirect"})


@dataclass(frozen=True, slots=True)
class PathState:
    """The actual or desired state of a path."""

    path: str
    sha256: str
    """Empty for a directory."""
    mode: int
    owner: str
    group: str

    @classmethod
    def desired(cls, item: NodeFile | NodeDirectory) -> PathState:
        """The desired state of a file or directory of the blueprint."""
        sha256 = item.sha256 if isinstance(item, NodeFile) else ""
        return cls(item.path, sha256, item.mode, item.owner, item.group)

    @classmethod
    def of_request(cls, request: WriteFile | MakeDirectory) -> PathState:
        """The state that a request leaves behind."""
        sha256 = digest(request.content) if isinstance(request, WriteFile) else ""
        return cls(request.path, sha256, request.mode, request.owner, request.group)

    def drift_from(self, seen: PathState | None) -> str:
        """Describe how ``seen`` differs from this state, or return an empty string."""
        if seen is None:
            return "is missing"
        if bool(self.sha256) != bool(seen.sha256):
            return f"is a {'directory' if self.sha256 else 'file'}"
        if self.sha256 != seen.sha256:
            return "has other content"
        if self.mode != seen.mode:
            return f"has mode {seen.mode:04o}, expected {self.mode:04o}"
        if (self.owner, self.group) != (seen.owner, seen.group):
            return f"belongs to {seen.owner}:{seen.group}, expected {self.owner}:{self.group}"
        return ""

    def __str__(self) -> str:
        return f"{self.sha256[:16] or 'directory'} {self.mode:04o} {self.owner}:{self.group}"


class Phase(StrEnum):
    """A summary of a unit's ActiveState."""

    STOPPED = "stopped"
    BETWEEN = "between"   # starting, stopping, or waiting for an automatic restart
    UP = "up"


@dataclass(frozen=True, slots=True)
class UnitState:
    """A systemd unit, from ``systemctl show``."""

    active: str
    """Its ActiveState."""
    enabled: str
    """Its UnitFileState."""

    @property
    def phase(self) -> Phase:
        """Up if systemd considers it active. Stopped if systemd will not start it by itself."""
        if self.active in {"active", "reloading"}:
            return Phase.UP
        return Phase.STOPPED if self.active in {"inactive", "failed"} else Phase.BETWEEN


def parse_files(reply: JsonValue) -> object:
    """path -> ``PathState``, or None where nothing is."""
    if not isinstance(reply, dict):
        raise Unreadable("no table of files")
    return {path: _path_state(path, facts) for path, facts in reply.items()}


def _path_state(path: str, facts: JsonValue) -> PathState | None:
    if facts is None:
        return None
    if not isinstance(facts, dict) or not isinstance(mode := facts.get("mode"), int):
        raise Unreadable(f"{path}: no mode")
    return PathState(path, str(facts.get("sha256") or ""), mode, str(facts["owner"]), str(facts["group"]))


def parse_packages(reply: JsonValue) -> object:
    """Package name -> installed version, or None."""
    if not isinstance(reply, dict):
        raise Unreadable("no table of packages")
    return dict(reply)


def parse_units(reply: JsonValue) -> object:
    """Unit -> ``UnitState``."""
    return {name: UnitState(unit.active, unit.enabled) for name, unit in replies.units(reply).items()}


def probes(paths: Mapping[str, Iterable[str]], packages: Mapping[str, Iterable[str]],
           units: Mapping[str, Iterable[str]]) -> tuple[Probe, ...]:
    """The engine's probes. Each argument maps a node to the names to probe there."""
    return (
        Probe(FILES, {node: FileFacts(tuple(items)) for node, items in paths.items()}, parse_files),
        Probe(PACKAGES, {node: PackageFacts(tuple(names)) for node, names in packages.items()},
              parse_packages),
        Probe(UNITS, {node: UnitFacts(tuple(items)) for node, items in units.items()}, parse_units),
    )


def _table(snapshot: Snapshot, node: str, probe: str) -> dict[str, object] | Absent | Gone:
    value = snapshot.value(node, probe)
    return value if isinstance(value, dict | Absent | Gone) else Absent("unreadable")


def file_state(snapshot: Snapshot, node: str, path: str) -> PathState | None:
    """The observed state of a path, or None if it is missing or unknown."""
    table = _table(snapshot, node, FILES)
    state = table.get(path) if isinstance(table, dict) else None
    return state if isinstance(state, PathState) else None


def missing_packages(snapshot: Snapshot, node: str, names: Iterable[str]) -> tuple[str, ...]:
    """The packages that are not known to be installed."""
    table = _table(snapshot, node, PACKAGES)
    return tuple(name for name in names if not isinstance(table, dict) or table.get(name) is None)


@dataclass(frozen=True, slots=True)
class FilesAsDesired:
    """All of the node's paths are up to date."""

    desired: Mapping[str, tuple[PathState, ...]]
    """The desired states, by node."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        table = _table(snapshot, node, FILES)
        if not isinstance(table, dict):
            return Evaluation(None, about(node, f"files: {table}"), ((node, FILES, str(table)),))
        states = [(want, file_state(snapshot, node, want.path)) for want in self.desired.get(node, ())]
        seen = tuple((node, want.path, str(state)) for want, state in states)
        drifts = [f"{want.path} {drift}" for want, state in states if (drift := want.drift_from(state))]
        if drifts:
            return Evaluation(False, about(node, ", ".join(drifts)), seen)
        return Evaluation(True, about(node, "files are up to date"), seen)

    def __str__(self) -> str:
        return "files are up to date"


@dataclass(frozen=True, slots=True)
class StartedWith:
    """The unit was last started with the current files."""

    unit: str
    stamps: Mapping[str, PathState]
    """The stamp that records this, by node."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        evaluation = FilesAsDesired({node: (self.stamps[node],)}).evaluate(snapshot, node)
        if evaluation.truth is None:
            return evaluation
        verb = "was" if evaluation.truth else "has not been"
        return Evaluation(evaluation.truth,
                          about(node, f"{self.unit} {verb} started with the current configuration"),
                          evaluation.consulted)

    def __str__(self) -> str:
        return f"{self.unit} was started with the current configuration"


@dataclass(frozen=True, slots=True)
class PackagesInstalled:
    """All of the node's packages are installed."""

    names: Mapping[str, tuple[str, ...]]
    """The packages, by node."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        table = _table(snapshot, node, PACKAGES)
        if not isinstance(table, dict):
            return Evaluation(None, about(node, f"packages: {table}"), ((node, PACKAGES, str(table)),))
        missing = missing_packages(snapshot, node, self.names.get(node, ()))
        seen = ((node, PACKAGES, f"missing: {' '.join(missing)}" if missing else "all installed"),)
        because = f"not installed: {' '.join(missing)}" if missing else "packages are installed"
        return Evaluation(not missing, about(node, because), seen)

    def __str__(self) -> str:
        return "packages are installed"


def _unit(snapshot: Snapshot, node: str, unit: str) -> UnitState | Evaluation:
    """The observed state of a unit, or an unknown evaluation."""
    table = _table(snapshot, node, UNITS)
    state = table.get(unit) if isinstance(table, dict) else table
    if isinstance(state, UnitState):
        return state
    because = str(state) if state is not None else "no answer (not asked)"
    return Evaluation(None, about(node, f"{unit}: {because}"), ((node, unit, because),))


@dataclass(frozen=True, slots=True)
class UnitUp:
    """The unit is active, and enabled for the next boot."""

    unit: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        state = _unit(snapshot, node, self.unit)
        if isinstance(state, Evaluation):
            return state
        shown = f"{state.active}, {state.enabled or 'not enabled'}"
        enabled = state.enabled in _STARTS_AT_BOOT
        return Evaluation(state.phase is Phase.UP and enabled, about(node, f"{self.unit} is {shown}"),
                          ((node, self.unit, shown),))

    def __str__(self) -> str:
        return f"{self.unit} is active and enabled"


@dataclass(frozen=True, slots=True)
class UnitIn:
    """The unit is in that phase, with whatever configuration it was started with."""

    unit: str
    phase: Phase

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        state = _unit(snapshot, node, self.unit)
        if isinstance(state, Evaluation):
            return state
        return Evaluation(state.phase is self.phase, about(node, f"{self.unit} is {state.active}"),
                          ((node, f"{self.unit} process", str(state.phase)),))

    def __str__(self) -> str:
        return f"{self.unit} is {self.phase}"


@dataclass(frozen=True, slots=True)
class When:
    """``condition`` implies ``part``."""

    condition: Predicate
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        condition, part = self.condition.evaluate(snapshot, node), self.part.evaluate(snapshot, node)
        consulted = (*condition.consulted, *part.consulted)
        if condition.truth is False:
            return Evaluation(True, condition.reasons, consulted)
        if condition.truth is None and not part.truth:
            return Evaluation(None, condition.reasons, consulted)
        return Evaluation(part.truth, part.reasons, consulted)

    def __str__(self) -> str:
        return f"{self.part}, when {self.condition}"
