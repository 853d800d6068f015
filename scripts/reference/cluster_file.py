"""cluster-file.md: the sections of a cluster file, from the JSON Schema that editors use."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator, Mapping
from typing import TypeAlias, cast

import markdown
from markdown import block, code, table
from ruamel.yaml import YAML

from fournines.cluster import notation, wheels
from fournines.cluster.changes import keys
from fournines.cluster.changes.compare import sections
from fournines.cluster.changes.impact import Impact, Kind
from fournines.cluster.schema import file_model, schema
from fournines.layers import SPECS

Schema: TypeAlias = Mapping[str, object]
Path: TypeAlias = tuple[str, ...]

_IN_WORDS = {
    notation.LABEL_PATTERN: "name (lower-case letters, digits, hyphens)",
    notation.DURATION_PATTERN: "duration (`500ms`, `5s`, `1.5m`, `1h`)",
    notation.MEAN_TIME_PATTERN: "duration (`30m`, `4h`, `90d`, `5y`)",
    notation.ADDRESS_PATTERN: "IPv4 address",
    notation.NETWORK_PATTERN: "IPv4 network",
    notation.DOMAIN_VALUE_PATTERN: "text",
    notation.HOST_PATTERN: "host name or address",
    notation.INTERFACE_PATTERN: "interface name",
    notation.NODE_NAME_PATTERN: "name or DNS name",
    notation.USER_PATTERN: "user name",
    notation.FENCE_AGENT_PATTERN: "name of a fence agent",
    notation.REASON_PATTERN: "text",
    notation.FQDN_PATTERN: "DNS name",
    notation.OVERRIDE_PATTERN: "duration, or an integer for a count",
    wheels.URL_PATTERN: "URL",
    wheels.PIN_PATTERN: "`VERSION sha256:HASH`",
}


def page() -> str:
    """The top level, then each section, in the order of the schema."""
    root = cast(Schema, schema(SPECS))
    return markdown.page(
        "Cluster file",
        f"{root['description']} It is YAML 1.2. Unknown settings are errors, and `fournines check "
        "FILE` reports each error with its line. `fournines schema` prints the JSON Schema for editors. A "
        "complete example: [three-controllers.yaml](../../examples/three-controllers.yaml).",
        "The last column says what changing a setting does to a running cluster. Cases that it does not name "
        "are harmless, and a group without that column counts as one setting. See "
        "[Change the cluster file](../how-to/change-the-file.md).",
        "## The file", *_section(root, root, ()), *_shown((), _example(root, root, ())),
        *_below(root, root, ()), *_spellings(), *_limits())


def _spellings() -> Iterator[str]:
    yield "## Spellings"
    yield "These forms are accepted too. The JSON Schema has only the usual ones, so an editor may mark them."
    yield table(("what", "usual", "also accepted"), [
        ("durations", "`5s`, `2m`", "`5 s`, `5sec`, `5 seconds`, `2 min`. The unit is required."),
        ("choices", "`zed`, `active-active`", "Any case, and a space, `/` or `_` for `-`: `Zed`, "
                                              "`Active/Active`"),
        ("booleans", "`true`, `false`", "`yes`, `no`, `on`, `off`. Where text is expected, they stay text."),
        ("encoding", "UTF-8", "UTF-16 with a byte order mark")])
    yield ("Racks and other failure domains may be named in any script. Anchors, aliases and merge keys "
           "work. A group's own settings win over merged ones:")
    yield block("nodes:\n  - &first {name: ctl1, management: 192.168.42.11, reach: {user: admin}}\n"
                "  - {<<: *first, name: ctl2, management: 192.168.42.12}\n", "yaml")


def _limits() -> Iterator[str]:
    yield "## Limits"
    yield "See [input limits](input-limits.md)."


def _below(root: Schema, section: Schema, path: Path) -> Iterator[str]:
    """The subsections of ``section``, depth first."""
    for name, field in _fields(section).items():
        inner, here = _inner(root, field, (*path, name))
        if inner is None:
            continue
        yield f"## {_heading(here)}"
        yield _about(inner)
        yield from _section(root, inner, here)
        yield from _shown((*path, name), _first(field)) or _shown(here, _example(root, inner, here))
        yield from _below(root, inner, here)


def _inner(root: Schema, field: Schema, path: Path) -> tuple[Schema | None, Path]:
    """A setting's subsection, if it has one. A list or a mapping by name adds one element to the path."""
    field = _not_null(field)
    if "$ref" in field:
        return _named(root, field), path
    if isinstance(items := field.get("items"), dict) and "$ref" in items:
        return _named(root, items), (*path, "-")
    if isinstance(patterns := field.get("patternProperties"), dict):
        (value,) = patterns.values()
        if "$ref" in (value := _not_null(value)):
            return _named(root, value), (*path, "NAME")
    if isinstance(value := field.get("additionalProperties"), dict) and "$ref" in value:
        return _named(root, value), (*path, "NAME")
    return None, path


def _section(root: Schema, section: Schema, path: Path) -> Iterator[str]:
    """The table of a section's settings."""
    required = cast(list[str], section.get("required", []))
    rows, impacts = [], sections(file_model(SPECS)).get(_heading(path).replace(".NAME", ""), {})
    for name, field in _fields(section).items():
        inner, here = _inner(root, field, (*path, name))
        what = _kind(field) if inner is None else _link(_heading(here))
        about = _about(field) or _about(inner or {})
        rows.append((code(name), what, _default(field, name in required), about,
                     _impact(impacts.get(name, ()))))
    if isinstance(others := section.get("additionalProperties"), dict):
        rows.append(("the name of a network", _kind(others), "", _about(others),
                     _impact((keys.NODE_ADDRESS,))))
    columns = ("setting", "type", "default", "description", "changing it")[:4 + any(impacts.values())]
    yield table(columns, [row[:len(columns)] for row in rows])


def _impact(impacts: tuple[Impact, ...]) -> str:
    def words(each: Impact) -> str:
        case = f" ({each.case.words})" if each.case.words else ""
        remedy = f"; {each.remedy}" if each.kind is Kind.OPERATION else ""
        return f"**{each.kind}**{case}: {each.effect}{remedy}." if each.effect else str(each.kind)

    return " ".join(map(words, impacts))


def _kind(field: Schema) -> str:
    """A setting's type in words."""
    types = {choice.get("type") for choice in cast(list[Schema], field.get("anyOf", []))}
    if {"boolean", "string"} <= types:
        return "value"
    field = _not_null(field)
    match field:
        case {"const": value}:
            return code(str(value))
        case {"enum": [*values]}:
            return " or ".join(dict.fromkeys(code(str(value)) for value in values))
        case {"pattern": str(pattern)}:
            return _IN_WORDS[pattern]
        case {"type": "array", "items": dict(items)}:
            return f"list: {_kind(items)}" if items else "as at the top level"
        case {"additionalProperties": True}:
            return "as at the top level"
        case {"patternProperties": {notation.LABEL_PATTERN: dict(value)}}:
            return f"name: {_kind(value)}"
        case {"patternProperties": {notation.RULE_PATTERN: dict(value)}}:
            return f"rule: {_kind(value)}"
        case {"additionalProperties": {"additionalProperties": {"additionalProperties": {"anyOf": _}}}}:
            return "service: section: option: value"
        case {"additionalProperties": dict(value)}:
            return f"name: {_kind(value)}"
        case {"format": "ipv4"}:
            return "IPv4 address"
        case {"type": "boolean"}:
            return "`true` or `false`"
        case {"type": "integer", "minimum": least, "maximum": most}:
            return f"integer, {least} to {most}"
        case {"type": str(kind)}:
            return {"integer": "integer", "string": "text"}.get(kind, kind)
    raise ValueError(f"no description for {field}")


def _default(field: Schema, required: bool) -> str:
    if required:
        return "required"
    value = field.get("default")
    return "" if value in (None, {}, []) else code(json.dumps(value).strip('"'))


def _about(field: Schema) -> str:
    return str(field.get("description", ""))


def _example(root: Schema, section: Schema, path: Path) -> dict[str, object]:
    """The settings' examples. Layer settings have none, so their defaults are used."""
    found: dict[str, object] = {}
    for name, field in _fields(section).items():
        if _inner(root, field, path)[0] is None:
            default = field.get("default") if path[:1] == ("layers",) else None
            value = _first(field) or field.get("const") or default
            if value not in (None, {}, []):
                found[name] = value
    return found


def _first(field: Schema) -> object:
    """Its first example, if it has one."""
    examples = field.get("examples")
    return examples[0] if isinstance(examples, list) else None


def _shown(path: Path, example: object) -> tuple[str, ...]:
    """The example as a YAML block with a caption, or nothing if there is no example."""
    if not example:
        return ()
    layer = path[:1] == ("layers",) and len(path) > 1
    caption = "Defaults:" if layer else "For example:"
    return caption, block(_yaml(_placed(path, example)), "yaml")


def _placed(path: Path, example: object) -> object:
    """Nest the example under its path."""
    for step in reversed(path):
        example = [example] if step == "-" else {step: example}
    return example


def _heading(path: Path) -> str:
    return ".".join(step for step in path if step != "-")


def _link(heading: str) -> str:
    return f"[{heading}](#{heading.replace('.', '').lower()})"


def _fields(section: Schema) -> Mapping[str, Schema]:
    return cast(Mapping[str, Schema], section.get("properties", {}))


def _not_null(field: Schema) -> Schema:
    """The field without its null alternative."""
    choices = field.get("anyOf")
    return cast(Schema, choices[0]) if isinstance(choices, list) else field


def _named(root: Schema, reference: Schema) -> Schema:
    return cast(Mapping[str, Schema], root["$defs"])[str(reference["$ref"]).rpartition("/")[2]]


def _yaml(data: object) -> str:
    writer = YAML()
    writer.indent(mapping=2, sequence=4, offset=2)
    text = io.StringIO()
    writer.dump(data, text)
    return text.getvalue()
