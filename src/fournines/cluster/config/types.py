"""Warn about values under ``config`` that oslo.config would refuse, or that cannot fit every node."""

from __future__ import annotations

import re
from collections.abc import Iterator
from ipaddress import ip_address

from fournines.cluster.config.rules import placed
from fournines.cluster.config.values import lines_of, section_of
from fournines.cluster.document import Problem
from fournines.cluster.notation import shown
from fournines.cluster.topology import Cluster, ServiceOption
from fournines.distros.option_types import OptionType, types_of
from fournines.distros.options import options_of

_BOOLEANS = ("true", "1", "on", "yes", "false", "0", "off", "no")
_NUMBERS = {"Integer": "an integer", "Port": "a port number", "Float": "a number"}
_HOSTS = {"IPAddress": "an IP address", "Hostname": "a host name", "HostAddress": "a host name or an address",
          "HostDomain": "a host name or an address"}
_BACKEND_DEFAULTS = ("backend_defaults", "glance_store", "DEFAULT")   # for sections that the operator names
_OWN_ADDRESS = re.compile(r"my_(\w+_)?ip(v6)?|local_ip|bind_(host|ip)|\w+_listen|server_proxyclient_address|"
                          r"(live_)?migration_inbound_addr")
_ON_EVERY_NODE = ("", "0.0.0.0", "::", "::1", "127.0.0.1", "localhost")   # noqa: S104 - only compared


def value_warnings(cluster: Cluster) -> Iterator[Problem]:
    """One warning for each such option. Secrets and unchecked values are not examined."""
    for path, node, option in placed(cluster):
        if option.value.secret or option.value.unchecked:
            continue
        kind, lines = _type_of(cluster, option), lines_of(option)
        if wrong := next(((line, desired) for line in lines if (desired := expected(kind, line))), None):
            value = "this value" if kind.type in ("URI", "Dict") else shown(wrong[0])   # may hold a token
            yield Problem(path,
                          f"{option} cannot be {value}: {option.service} fails when it reads the option",
                          f"write {wrong[1]}")
        elif not node and cluster.nodes[1:] and _OWN_ADDRESS.fullmatch(option.name) \
                and lines[0] not in _ON_EVERY_NODE:
            yield Problem(path,
                          f"{option} is a node's own address, but here every node gets {shown(lines[0])}",
                          "remove it, or move it to the config of that node")


def _type_of(cluster: Cluster, option: ServiceOption) -> OptionType:
    types = types_of(option.service, cluster.platform.release.options)
    section = section_of(option.section)
    sections = (section,) if section in options_of(option.service).known else _BACKEND_DEFAULTS
    return next((types[each, option.name] for each in sections if (each, option.name) in types), OptionType())


def expected(kind: OptionType, text: str) -> str:
    """What oslo.config expects in place of the text, or an empty string if it accepts the text."""
    text = text.strip()
    if kind.type == "Boolean":
        return "" if text.lower() in _BOOLEANS else "true or false"
    if not text:
        return ""
    if kind.type in ("List", "Dict"):
        return _collection(kind, text)
    if kind.choices:
        fold = str.lower if kind.ignore_case else str
        choices = ", ".join(filter(None, kind.choices))
        return "" if fold(text) in map(fold, kind.choices) else f"one of {choices}"
    if kind.type in _NUMBERS:
        return _number(kind, text)
    if kind.type in _HOSTS:
        is_name = kind.type != "IPAddress" and re.fullmatch(r"(?![\d.]+$)\w[\w-]*(\.\w[\w-]*)*\.?", text)
        return "" if is_name or _is_address(text) else _HOSTS[kind.type]
    if kind.type == "URI":
        return "" if re.match(r"[A-Za-z][\w+.-]*://[^/\s]", text) else "a URL with a scheme and a host"
    return ""


def _collection(kind: OptionType, text: str) -> str:
    if kind.bounds:
        first, last = "[]" if kind.type == "List" else "{}"
        if not (text.startswith(first) and text.endswith(last)):
            return f"the items between {first} and {last}, in quotes"
        text = text[1:-1]
    if kind.type == "Dict":   # a value may contain commas, so only the first pair is certain
        return "" if not text or text.partition(",")[0].find(":") > 0 else "KEY:VALUE pairs with commas"
    if kind.item is None or kind.item.type in ("List", "Dict"):
        return ""
    desired = (expected(kind.item, item) for item in text.rstrip(",").split(","))
    return next((f"a list in which each item is {each}" for each in desired if each), "")


def _number(kind: OptionType, text: str) -> str:
    low, high = (None if limit is None else f"{limit:.15g}" for limit in (kind.min, kind.max))
    limits = f" from {low} to {high}" if low and high else f" of at least {low}" if low else \
        f" of at most {high}" if high else ""
    try:
        number = float(text) if kind.type == "Float" else int(text)
    except ValueError:
        return f"{_NUMBERS[kind.type]}{limits}, without a unit or a comma"
    outside = (kind.min is not None and number < kind.min) or (kind.max is not None and number > kind.max)
    return f"{_NUMBERS[kind.type]}{limits}" if outside else ""


def _is_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True
