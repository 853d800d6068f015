"""How an option of a service is written in a cluster file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Any, TypeAlias

from pydantic import PlainValidator, WithJsonSchema

from fournines.cluster.notation import LABEL_PATTERN, Wrong, parse_label, shown
from fournines.cluster.topology import OptionValue, ServiceOption
from fournines.distros.options import DEFAULT

# oslo.config's MultiStrOpt, which repeats the option. It splits every other list at commas.
MULTI_VALUED = frozenset((
    "oslo_policy policy_dirs", "oslo_messaging_notifications driver", "pci alias", "pci device_spec",
    "filter_scheduler available_filters", "DEFAULT reserved_huge_pages", "DEFAULT virt_mkfs",
    "DEFAULT replication_device", "DEFAULT osapi_volume_extension", "federation trusted_dashboard",
    "tokenless_auth trusted_issuer", "service_providers service_provider",
    "glance_store filesystem_store_datadirs", "notification messaging_urls", "notification pipelines",
    "meter meter_definitions_dirs", "polling pollsters_definitions_dirs",
    "notification notification_control_exchanges", "cache backend_argument", "DEFAULT notification_opt_out",
    "glance_store vmware_datastores"))

_SCALAR = {"type": ["string", "number", "boolean"]}
_PLAIN = [_SCALAR, {"type": "array", "items": _SCALAR}]
_SCHEMA: dict[str, Any] = {"anyOf": [*_PLAIN, {
    "type": "object", "minProperties": 1, "additionalProperties": False,
    "properties": {"secret": {"type": "string", "pattern": LABEL_PATTERN}, "unchecked": {"anyOf": _PLAIN}}}]}


def parse_value(value: object) -> OptionValue:
    """A scalar, a list of scalars, ``{secret: NAME}`` or ``{unchecked: VALUE}``."""
    if isinstance(value, list):
        return OptionValue(tuple(map(_text, value)))
    if not isinstance(value, dict):
        return OptionValue((_text(value),))
    if list(value) == ["secret"]:
        try:
            return OptionValue(secret=f"config.{parse_label(value['secret'])}")
        except Wrong:   # its message would show what may be the secret itself
            raise Wrong("has no valid name under secret",
                        "write a name of lower-case letters, digits and hyphens, not the value") from None
    if list(value) == ["unchecked"]:
        return replace(parse_value(value["unchecked"]), unchecked=True)
    raise Wrong("is a group of settings", "write a value, a list, {secret: NAME} or {unchecked: VALUE}; put "
                                          "JSON and key:value pairs in quotes")


def _text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if not isinstance(value, str):
        raise Wrong(f"is {shown(value)}", 'write text, a number, true or false; "" is the empty value')
    if not value.isprintable():
        raise Wrong("contains a line break or a control character", "write it on one line")
    return value


Value = Annotated[OptionValue, PlainValidator(parse_value), WithJsonSchema(_SCHEMA)]
Config: TypeAlias = dict[str, dict[str, dict[str, Value]]]


def options_from(config: Mapping[str, Mapping[str, Mapping[str, OptionValue]]]) -> tuple[ServiceOption, ...]:
    """The options of a ``config`` key, in the order of the file."""
    return tuple(ServiceOption(service, section, name, value) for service, sections in config.items()
                 for section, options in sections.items() for name, value in options.items())


def section_of(written: str) -> str:
    """A section's name as oslo.config reads it."""
    return DEFAULT if written.upper() == DEFAULT else written.lower()


def lines_of(option: ServiceOption) -> tuple[str, ...]:
    """The value of each line that sets an option that is not a secret."""
    items = option.value.items
    repeats = f"{section_of(option.section)} {option.name}" in MULTI_VALUED
    return items if items and repeats else (",".join(items),)


def is_name(text: str) -> bool:
    """Whether oslo.config can have a section or an option of that name."""
    return re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}", text) is not None
