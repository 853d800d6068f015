"""Compare two cluster files key by key, and find the declared impact of each difference. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, is_dataclass
from ipaddress import IPv4Address, IPv4Network
from typing import get_args, get_type_hints

from pydantic import BaseModel

from fournines.cluster.changes.impact import Edit, Impact, Kind, impossible
from fournines.cluster.file import Version
from fournines.cluster.rules.refusals import how_to_decide
from fournines.cluster.schema import NodeSection
from fournines.findings import Finding, Severity


@dataclass(frozen=True, slots=True)
class Change:
    """A difference that is not harmless."""

    key: str
    what: str
    """The difference in words."""
    impact: Impact
    is_edit: bool = True
    """False if undoing an edit of the file would not help."""

    @property
    def is_refused(self) -> bool:
        """Whether ``apply`` cannot make it."""
        return self.impact.kind is not Kind.DISRUPTIVE

    @property
    def finding(self) -> Finding:
        """An error if it is refused, else a warning."""
        impact = self.impact
        if not self.is_refused:
            return Finding(Severity.WARNING, f"{self.key} {self.what}: {impact.effect}", impact.remedy)
        if not self.is_edit:
            return Finding(Severity.ERROR, f"{self.key} {self.what}: {impact.effect}", impact.remedy)
        return Finding(Severity.ERROR, f"{self.key} {self.what}, which apply cannot do to a running cluster: "
                       f"{impact.effect}", "; ".join(filter(None, ("undo the edit", impact.remedy))))


def declared(section: type) -> dict[str, tuple[Impact, ...]]:
    """The impacts of each key of a model or a spec. Empty for a class that is neither."""
    if issubclass(section, BaseModel):
        marks = {name: tuple(field.metadata) for name, field in section.model_fields.items()}
    elif is_dataclass(section):
        hints = get_type_hints(section, include_extras=True)
        marks = {field.name: getattr(hints[field.name], "__metadata__", ()) for field in fields(section)}
    else:
        return {}
    return {name: tuple(_impacts(each)) for name, each in marks.items()}


def sections(section: type, path: str = "") -> dict[str, dict[str, tuple[Impact, ...]]]:
    """``declared`` of a group and of every group in it, by their dotted paths."""
    found = {path: declared(section)}
    hints = ({name: field.annotation for name, field in section.model_fields.items()}
             if issubclass(section, BaseModel) else get_type_hints(section))
    for name in found[path]:
        for inner in _groups(hints[name]):
            found |= sections(inner, f"{path}.{name}".lstrip("."))
    return found


def _groups(hint: object) -> Iterator[type]:
    if isinstance(hint, type) and (issubclass(hint, BaseModel) or is_dataclass(hint)):
        yield hint
    for argument in get_args(hint):
        yield from _groups(argument)


def _impacts(marks: object) -> Iterator[Impact]:
    if isinstance(marks, Impact):
        yield marks
    for mark in marks if isinstance(marks, tuple) else ():
        yield from _impacts(mark)


def compare(old: Version, new: Version) -> tuple[Change, ...]:
    """The changes, in the order of the schema. A group without declarations of its own counts as one key."""
    def within(before: object, after: object, prefix: str) -> Iterator[Change]:
        for name, impacts in declared(type(after)).items():
            was, now = getattr(before, name), getattr(after, name)
            if was == now:
                continue
            edit = Edit(_keyed(was), _keyed(now), old.cluster, new.cluster, before, after)
            applying = [each for each in impacts if each.kind is not Kind.HARMLESS and each.case.holds(edit)]
            if applying and not applying[0].from_nodes:
                yield Change(prefix + name, _in_words(edit.before, edit.after), applying[0])
            pairs = {f".{key}": (edit.before[key], each) for key, each in edit.after.items()
                     if key in edit.before} if _are(Mapping, edit) else {"": (was, now)}
            for key, (first, second) in pairs.items():
                if first != second and type(first) is type(second):
                    yield from within(first, second, f"{prefix}{name}{key}.")

    unnamed = {change.key: change for change in _without_consent(old, new)}
    return (*unnamed.values(),
            *(change for change in within(old.settings, new.settings, "") if change.key not in unnamed))


def _without_consent(old: Version, new: Version) -> Iterator[Change]:
    """A cluster that lacks a setting gets it only by name, never as a default."""
    for each in new.cluster.choices.implied:
        *around, name = each.keys
        section: object = old.settings
        for key in around:
            section = getattr(section, key, None)
        if section is not None and getattr(section, name) is None:
            yield Change(".".join(each.keys), "is not named, and this cluster runs without it",
                         impossible(f"by default {each.effect}", how_to_decide(each)), is_edit=False)


def _keyed(value: object) -> object:
    """Nodes and volumes are identified by their names."""
    if isinstance(value, tuple) and value and all(hasattr(each, "name") for each in value):
        return {each.name.partition(".")[0] if isinstance(each, NodeSection) else each.name: each
                for each in value}
    return value


def _are(kind: type, edit: Edit) -> bool:
    return isinstance(edit.before, kind) and isinstance(edit.after, kind)


def _in_words(before: object, after: object) -> str:
    if isinstance(before, Mapping | tuple) and isinstance(after, Mapping | tuple):
        differences = {"loses": [each for each in before if each not in after],
                       "gains": [each for each in after if each not in before]}
        return " and ".join(f"{verb} {', '.join(items)}" for verb, items in differences.items()
                            if items and all(isinstance(each, str) for each in items)) or "changes"
    if before in (None, "") or after in (None, ""):
        return "is added" if before in (None, "") else "is removed"
    if isinstance(after, str | int | IPv4Address | IPv4Network):
        return f"changes from {before} to {after}".replace("True", "true").replace("False", "false")
    return "changes"
