"""Build a ``Cluster`` from crm shell statements. Source: crm(8), and the output of crm configure show."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

from fournines.audit.cloud import File
from fournines.audit.parsers.crm import Document, Part, Statement, Word
from fournines.audit.systems import cib
from fournines.audit.systems.resources import (
    Cluster,
    Colocation,
    Container,
    Level,
    Location,
    Operation,
    Order,
    Primitive,
    Value,
)
from fournines.findings import Place
from fournines.formats import cib_reading
from fournines.formats.pacemaker import set_pairs

_SCORE = re.compile(r"(?:[+-]?(?:inf|infinity|[0-9]+)|mandatory|advisory|optional|serialize):?",
                    re.IGNORECASE)
_PARAMETERS = ("params", "instance_attributes")
_OF_DATE_RULES = frozenset(("start", "end", "years", "months", "weeks", "days", "hours", "minutes", "seconds",
                            "monthdays", "weekdays", "yeardays", "weekyears", "moon"))
_WITHOUT_ID = ("node", "op", "modgroup", "user", "acl_target", "acl_group", "role")
_XML_SECTIONS = {"node": "nodes", "cluster_property_set": "crm_config", "alert": "alerts", "tag": "tags",
                 **dict.fromkeys(("primitive", "group", "clone", "master", "bundle", "template"),
                                 "resources"),
                 **dict.fromkeys(("rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"),
                                 "constraints")}
"""The section of the CIB for each element that an ``xml`` statement can hold. Others are sections."""


def cluster(node: str, files: Iterable[tuple[File, Document]]) -> Cluster:
    """Combine all crm shell files of a node."""
    files = tuple(files)
    statements = [(file, statement) for file, document in files for statement in document.statements]
    reader = _Reader(statements)
    for file, statement in statements:
        reader.read(file, statement)
    return Cluster(
        node, reader.properties_at or (files[0][0].at() if files else Place("")), tuple(reader.primitives),
        tuple(reader.containers), tuple(reader.locations), tuple(reader.colocations), tuple(reader.orders),
        tuple(reader.levels), reader.properties, reader.resource_defaults, reader.operation_defaults,
        tuple(dict.fromkeys(reader.nodes)), tuple(reader.standby), tuple(reader.named), False,
        tuple(reader.ids))


class _Resources:
    """Builds primitives. Templates, ``$id-ref`` and ``monitor`` statements may be anywhere in the files."""

    def __init__(self, statements: Iterable[tuple[File, Statement]]) -> None:
        self._templates: dict[str, tuple[File, Statement]] = {}
        self._sets: dict[str, dict[str, Value]] = {}
        self._operations: dict[str, tuple[Operation, ...]] = {}
        self._monitors: dict[str, list[Operation]] = {}
        for file, statement in statements:
            if statement.kind == "rsc_template":
                self._templates[statement.id] = file, statement
            elif statement.kind == "monitor" and len(statement.words) > 1:
                self._monitors.setdefault(statement.id.partition(":")[0], []).append(
                    _monitor(file, statement))
            for part in statement.parts:
                self._define(file, statement, part)

    def _define(self, file: File, statement: Statement, part: Part) -> None:
        for word in part.words:
            if word.text.startswith("$id=") and part.kind == "operations":
                self._operations[word.text[4:]] = _operations(file, statement)
            elif word.text.startswith("$id="):
                self._sets.setdefault(word.text[4:], _settings(file, part.words))
            elif pair := re.match(r"\$([\w.-]+):", word.text):
                self._sets[pair[1]] = _settings(file, (word,))

    def primitive(self, file: File, statement: Statement) -> Primitive:
        agent = next((word.text for word in statement.words[1:] if word.setting is None), "")
        bare = Part("params", tuple(word for word in statement.words[1:] if word.setting is not None
                                    and not word.text.startswith("description=")))
        parameters, unresolved = self._values(file, (bare, *_parts(statement, *_PARAMETERS)))
        shared = [name for part in _parts(statement, "operations") for name in _references(part)]
        operations = (*_operations(file, statement), *self._monitors.get(statement.id, ()),
                      *(each for name in shared for each in self._operations.get(name, ())))
        own = Primitive(statement.id, _agent(agent), parameters,
                        self._values(file, _parts(statement, "meta"))[0], operations, file.at(statement.line),
                        unresolved or any(name not in self._operations for name in shared))
        template = self._templates.get(agent[1:]) if agent.startswith("@") else None
        if template is None or statement.kind == "rsc_template":
            return own
        base = self.primitive(*template)
        replaced = {(each.name, each.role) for each in operations}
        inherited = tuple(each for each in base.operations if (each.name, each.role) not in replaced)
        return replace(own, agent=base.agent, parameters={**base.parameters, **parameters},
                       meta={**base.meta, **own.meta}, operations=operations + inherited,
                       partial=own.partial or base.partial)

    def _values(self, file: File, parts: Iterable[Part]) -> tuple[dict[str, Value], bool]:
        """The settings of these sets, and whether a reference is unresolved. Sets with a rule come last."""
        found: dict[str, Value] = {}
        unresolved = False
        for part in sorted(parts, key=lambda each: _has_rule(each.words)):
            values = _settings(file, part.words)
            for reference in _references(part):
                name, _, renamed = reference.partition(":")
                unresolved |= name not in self._sets
                values |= {renamed or key: value for key, value in self._sets.get(name, {}).items()}
            found = values | found
        return found, unresolved


class _Reader:
    def __init__(self, statements: Iterable[tuple[File, Statement]]) -> None:
        self._resources = _Resources(statements)
        self.primitives: list[Primitive] = []
        self.containers: list[Container] = []
        self.locations: list[Location] = []
        self.colocations: list[Colocation] = []
        self.orders: list[Order] = []
        self.levels: list[Level] = []
        self.properties: dict[str, Value] = {}
        self.resource_defaults: dict[str, Value] = {}
        self.operation_defaults: dict[str, Value] = {}
        self.properties_at: Place | None = None
        self.nodes: list[str] = []
        self.standby: list[Value] = []
        self.named: list[tuple[str, Value]] = []
        self.ids: list[Value] = []

    def read(self, file: File, statement: Statement) -> None:
        kind, words = statement.kind, statement.words
        if kind in ("property", "rsc_defaults", "op_defaults"):
            self._options(file, statement)
        elif kind == "fencing_topology":
            self._levels(file, words)
        elif kind == "xml" and words:
            self._xml(file, words)
        elif kind == "node" and words:
            self._node(file, statement)
        elif words and kind not in (*_WITHOUT_ID, "monitor"):
            self.ids.append(Value(words[0].text.removesuffix(":"), file.at(words[0].line, words[0].column)))
            self._object(file, statement)

    def _object(self, file: File, statement: Statement) -> None:
        kind, name, at = statement.kind, statement.id, file.at(statement.line)
        if kind == "primitive":
            self.primitives.append(self._resources.primitive(file, statement))
        elif kind in ("group", "clone", "ms", "master", "bundle"):
            self._container(file, statement)
        elif kind == "location":
            self._location(file, statement.words, at)
        elif kind in ("colocation", "collocation"):
            score, rest = _scored(statement.words[1:])
            self.colocations += [Colocation(name, score, *one, *other, at)
                                 for one, other in self._pairs(file, f"colocation {name}", rest)]
        elif kind == "order":
            score, rest = _scored(statement.words[1:])
            self.orders += [Order(name, score, *one, *other, at)
                            for one, other in self._pairs(file, f"order {name}", rest)]

    def _options(self, file: File, statement: Statement) -> None:
        words = (*statement.words, *_all(statement.parts))
        into = {"property": self.properties, "rsc_defaults": self.resource_defaults}.get(
            statement.kind, self.operation_defaults)
        if not _has_rule(words):   # a set with a rule applies only sometimes
            into.update(_settings(file, words))
        if statement.kind == "property":
            self.properties_at = self.properties_at or file.at(statement.line)

    def _container(self, file: File, statement: Statement) -> None:
        meta = _settings(file, _all(_parts(statement, "meta")))
        inside = [word for word in statement.words[1:] if word.setting is None]
        if statement.kind == "bundle":
            words = (*statement.words, *_all(statement.parts))
            inside = [word for before, word in pairwise(words) if before.text == "primitive"]
            options = _settings(file, words)
            most = options.get("promoted-max") or options.get("masters")
            if most is not None and most.text != "0":
                meta["promotable"] = Value("true", most.at)
            if not inside:
                return
        members = tuple(_value(file, word) for word in inside)
        self.containers.append(Container(statement.id, statement.kind, members, meta,
                                         file.at(statement.line)))
        self.named += [(f"{statement.kind} {statement.id}", member) for member in members]

    def _location(self, file: File, words: tuple[Word, ...], at: Place) -> None:
        if len(words) < 2:
            return
        resource, rest = words[1], words[2:]
        plain = not resource.text.startswith(("/", "{"))
        if plain:
            self.named.append((f"location {words[0].text}", _value(file, resource)))
        ruled = _has_rule(rest)
        words_left = [word.text for word in rest if word.setting is None]
        score = next((word for word in words_left if _SCORE.fullmatch(word)), "")
        node = words_left[-1] if len(words_left) > 1 and not ruled else ""
        self.locations.append(Location(words[0].text, resource.text if plain else "", node, score.rstrip(":"),
                                       ruled, at))

    def _pairs(self, file: File, what: str,
               words: Iterable[Word]) -> Iterator[tuple[tuple[str, str], tuple[str, str]]]:
        """The pairs of a constraint, each side as (resource, role or action). Brackets enclose a set."""
        sets: list[tuple[list[tuple[str, str]], bool]] = [([], True)]
        for word in words:
            if word.text.startswith(("(", "[")):
                sets.append(([], False))
            text = word.text.strip("()[]{}")
            if text == "sequential=true":
                sets[-1] = sets[-1][0], True
            elif text and "=" not in text and text != "_rsc_set_":
                name, _, suffix = text.partition(":")
                self.named.append((what, Value(name, file.at(word.line, word.column))))
                sets[-1][0].append((name, suffix))
            if word.text.endswith((")", "]")):
                sets.append(([], True))
        return set_pairs(sets)

    def _levels(self, file: File, words: tuple[Word, ...]) -> None:
        """``fencing_topology [NODE: | pattern:REGEX | attr:NAME=VALUE] DEVICE[,DEVICE] ...``, repeated."""
        target = ""
        for word in words:
            if word.text.startswith(("pattern:", "attr:")):
                target = word.text
            elif word.text.endswith(":"):
                target = word.text[:-1]
            elif word.setting is None:
                devices = tuple(Value(name, file.at(word.line, word.column))
                                for name in word.text.split(",") if name)
                self.levels.append(Level(target, devices, file.at(word.line)))
                self.named += [("fencing_topology", device) for device in devices]

    def _node(self, file: File, statement: Statement) -> None:
        """``node [$id=ID | ID:] NAME[:TYPE]``. Pacemaker Remote nodes are not cluster nodes."""
        names = [word.text for word in statement.words if word.setting is None]
        if len(names) > 1 and names[0].endswith(":"):
            del names[0]
        name, _, kind = re.sub(r"^[0-9]+:(?=.)", "", names[0] if names else "").partition(":")
        if name and kind != "remote":
            self.nodes.append(name)
        attributes = _settings(file, (*statement.words[1:], *_all(statement.parts)))
        for key in ("standby", "maintenance"):
            if key in attributes and attributes[key].on:
                self.standby.append(Value(f"node {name} is in {key}", attributes[key].at))

    def _xml(self, file: File, words: tuple[Word, ...]) -> None:
        """crmsh prints as XML what its own syntax cannot express."""
        text = "\n" * (words[0].line - 1) + "\n".join(word.text for word in words)
        tag = re.match(r"\s*<([\w-]+)", text)
        section = _XML_SECTIONS.get(tag[1]) if tag else None
        text = f"<{section}>{text}</{section}>" if section else text
        found = cib.cluster(file, cib_reading.parse(f"<configuration>{text}</configuration>", lambda _: None),
                            False)
        self.primitives += found.primitives
        self.containers += found.containers
        self.locations += found.locations
        self.colocations += found.colocations
        self.orders += found.orders
        self.levels += found.levels
        self.nodes += found.nodes
        self.standby += found.standby
        self.named += found.named
        self.ids += found.ids
        self.properties |= found.properties
        self.resource_defaults |= found.resource_defaults
        self.operation_defaults |= found.operation_defaults


def _agent(text: str) -> str:
    """The agent with the class and provider that crmsh implies; empty for a template."""
    if text.startswith("@") or not text:
        return ""
    if ":" not in text or re.fullmatch("ocf:[^:]+", text):
        return f"ocf:heartbeat:{text.removeprefix('ocf:')}"
    return text


def _operations(file: File, statement: Statement) -> tuple[Operation, ...]:
    found: list[Operation] = []
    for part in statement.parts:
        if part.kind == "op" and part.words:
            found.append(Operation(part.words[0].text, _settings(file, part.words[1:]),
                                   file.at(part.words[0].line)))
        elif part.kind in ("op_params", "op_meta") and found:
            found[-1] = replace(found[-1], settings={**found[-1].settings, **_settings(file, part.words)})
    return tuple(found)


def _monitor(file: File, statement: Statement) -> Operation:
    """``monitor RESOURCE[:ROLE] INTERVAL[:TIMEOUT]``."""
    at = file.at(statement.line)
    interval, _, timeout = statement.words[1].text.partition(":")
    given = {"role": statement.id.partition(":")[2], "interval": interval, "timeout": timeout}
    return Operation("monitor", {name: Value(text, at) for name, text in given.items() if text}, at)


def _scored(words: tuple[Word, ...]) -> tuple[str, tuple[Word, ...]]:
    if words and (_SCORE.fullmatch(words[0].text) or words[0].text.endswith(":")):
        return words[0].text.rstrip(":"), words[1:]
    return "", words


def _parts(statement: Statement, *kinds: str) -> Iterator[Part]:
    return (part for part in statement.parts if part.kind in kinds)


def _all(parts: Iterable[Part]) -> tuple[Word, ...]:
    return tuple(word for part in parts for word in part.words)


def _has_rule(words: Iterable[Word]) -> bool:
    return any(word.text == "rule" for word in words)


def _references(part: Part) -> Iterator[str]:
    return (word.text.removeprefix("@").removeprefix("$id-ref=") for word in part.words
            if word.text.startswith(("@", "$id-ref=")))


def _settings(file: File, words: Iterable[Word]) -> dict[str, Value]:
    """The ``name=value`` words, without crmsh's own (``$id=``) and those of a date rule."""
    found, in_rule = {}, False
    for word in words:
        in_rule |= word.text == "rule"
        setting = word.setting
        if setting is None or (in_rule and setting[0] in _OF_DATE_RULES):
            continue
        name, value = setting
        if word.text.startswith("$"):
            name = name.partition(":")[2]   # $ID:NAME=VALUE gives the pair an id
        if name:
            found[name] = Value(value, file.at(word.line, word.column))
    return found


def _value(file: File, word: Word) -> Value:
    return Value(word.text, file.at(word.line, word.column))
