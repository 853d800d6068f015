"""Parsers for single values in a cluster file: names, durations, addresses and networks.

Each ``parse_*`` takes a YAML value and returns a typed one, or raises ``Wrong``.
"""

from __future__ import annotations

import re
from ipaddress import AddressValueError, IPv4Address, IPv4Network, IPv6Network, ip_network

LABEL_PATTERN = r"^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$"
DURATION_PATTERN = r"^[0-9]{1,9}(\.[0-9]{1,6})?(ms|s|m|h)$"
MEAN_TIME_PATTERN = r"^[0-9]{1,9}(\.[0-9]{1,6})?(s|m|h|d|y)$"
ADDRESS_PATTERN = r"^[0-9]{1,3}(\.[0-9]{1,3}){3}$"
NETWORK_PATTERN = r"^[0-9]{1,3}(\.[0-9]{1,3}){3}/[0-9]{1,2}$"
_LETTER = r"A-Za-z0-9\u00c0-\u1fff\u3040-\ud7a3"   # of any script; JSON Schema's \w would be ASCII only
DOMAIN_VALUE_PATTERN = rf"^[{_LETTER}]([{_LETTER} ._/+-]{{0,61}}[{_LETTER}])?$"
HOST_PATTERN = r"^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$"
FQDN_PATTERN = r"^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$"
INTERFACE_PATTERN = r"^[A-Za-z0-9][A-Za-z0-9._-]{0,14}$"
NODE_NAME_PATTERN = rf"{LABEL_PATTERN}|^(?=[a-z]){FQDN_PATTERN[1:]}"
USER_PATTERN = r"^[a-z_][a-z0-9_-]{0,31}$"
FENCE_AGENT_PATTERN = r"^fence_[a-z0-9_]+$"
RULE_PATTERN = r"^[A-Z]{3}[0-9]{3}$"
REASON_PATTERN = r"\S"
OVERRIDE_PATTERN = r"^(-?[0-9]{1,9}|[0-9]{1,9}(\.[0-9]{1,6})?(ms|s|m|h))$"

_UNIT_S = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0}
_LONG_UNIT_S = {**_UNIT_S, "d": 86400.0, "y": 365.25 * 86400}
_LEADING_ZERO = re.compile(r"(?<![0-9])0+(?=[0-9])")
_THIS_NETWORK = IPv4Network("0.0.0.0/8")
SMALLEST_PREFIX, LARGEST_PREFIX = 8, 29     # /29 has room for three nodes and a VIP


class Wrong(ValueError):
    """An invalid value. ``what`` is the problem, and ``instead`` the remedy."""

    def __init__(self, what: str, instead: str) -> None:
        super().__init__(f"{what}: {instead}")
        self.what = what
        self.instead = instead


def one_line(text: str) -> str:
    """Make text from a file safe for a message: one line, no control characters, limited length."""
    plain = "".join(letter if letter.isprintable() else repr(letter)[1:-1] for letter in text[:500])
    return plain if len(text) <= 500 else f"{plain}..."


def shown(value: object) -> str:
    """A value for a message: text is quoted and shortened, and a collection is named by its kind."""
    match value:
        case None:
            return "empty"
        case bool():
            return "true" if value else "false"
        case str():
            return f'"{value}"' if len(value) <= 60 else f'"{value[:57]}..."'
        case list() | tuple():
            return "a list"
        case dict():
            return "a group of settings"
        case _:
            return str(value)


def parse_duration(value: object) -> float:
    """Parse ``5s``, ``500ms``, ``1.5 min`` or ``1h`` into seconds. A number without a unit is refused."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        raise Wrong(f"is {value} without a unit", f"write {value}s for seconds, or ms, m, h")
    text = _spelled_unit(value) if isinstance(value, str) else ""
    if re.fullmatch(DURATION_PATTERN, text):
        digits = text.rstrip("msh")
        return float(digits) * _UNIT_S[text.removeprefix(digits)]
    raise Wrong(f"is {shown(value)}, which is not a duration",
                f"write {text}s for seconds, or ms, m, h" if re.fullmatch(r"[0-9]+(\.[0-9]+)?", text)
                else "write a number and its unit, such as 5s, 500ms or 1m")


def _spelled_unit(text: str) -> str:
    """Convert ``5 sec`` or ``1 Minute`` to ``5s`` or ``1m``."""
    spelled = {r"(s|secs?|seconds?)": "s", r"(ms|msecs?|milliseconds?)": "ms",
               r"(m|mins?|minutes?)": "m", r"(h|hours?|hrs?)": "h"}
    for words, unit in spelled.items():
        found = re.fullmatch(rf"([0-9.]+) *{words}", text.strip().lower())
        if found:
            return found[1] + unit
    return text


def parse_label(value: object) -> str:
    """A name that is also a host name label: lower-case letters, digits and hyphens, at most 63."""
    if not isinstance(value, str):
        raise Wrong(f"is {shown(value)}, which is not a name", "write a name, such as ctl1")
    if re.fullmatch(LABEL_PATTERN, value):
        return value
    better = re.sub(r"[^a-z0-9-]+", "-", value.lower()).strip("-")
    proposal = f", such as {better}" if re.fullmatch(LABEL_PATTERN, better) else ""
    if len(value) > 63:
        raise Wrong(f"is {len(value)} characters long", "write at most 63")
    raise Wrong(f"is {shown(value)}, which is not a valid name",
                f"write lower-case letters, digits and hyphens, a letter first{proposal}")


def parse_host_label(value: object) -> str:
    """A host name, with or without a domain."""
    if isinstance(value, str) and "." in value and re.fullmatch(LABEL_PATTERN, value.split(".")[0]):
        return parse_fqdn(value)
    return parse_label(value)


def parse_address(value: object) -> IPv4Address:
    """An IPv4 address of one interface."""
    if isinstance(value, str) and ":" in value:
        raise Wrong(f"is {shown(value)}, and IPv6 is not supported yet", "write an IPv4 address")
    try:
        address = IPv4Address(value) if isinstance(value, str) else None
    except AddressValueError:
        address = None
    if address is None:
        raise Wrong(f"is {shown(value)}, which is not an IPv4 address", _address_proposal(value))
    if address.is_loopback or address.is_multicast or address.is_reserved or address in _THIS_NETWORK:
        raise Wrong(f"is {address}, which is a reserved address", "write a unicast address")
    return address


def _address_proposal(value: object) -> str:
    text = value if isinstance(value, str) else ""
    for better in (_LEADING_ZERO.sub("", text), text.partition("/")[0], text.strip()):
        if better != text and _is_address(better):
            return f"write {better}"
    return "write four numbers from 0 to 255 with dots, such as 192.168.42.11"


def _is_address(text: str) -> bool:
    try:
        IPv4Address(text)
    except AddressValueError:
        return False
    return True


def parse_network(value: object) -> IPv4Network:
    """An IPv4 network with its prefix length; host bits must be zero."""
    if isinstance(value, str) and ":" in value:
        raise Wrong(f"is {shown(value)}, and IPv6 is not supported yet", "write an IPv4 network")
    if isinstance(value, str) and _is_address(value):
        raise Wrong(f"is {shown(value)}, without a prefix length", f"write it with one, such as {value}/24")
    try:
        network = ip_network(value, strict=False) if isinstance(value, str) else None
    except ValueError:
        network = None
    if network is None or isinstance(network, IPv6Network):
        raise Wrong(f"is {shown(value)}, which is not an IPv4 network",
                    "write address and prefix length, such as 192.168.42.0/24")
    if str(value) != str(network):
        raise Wrong(f"is {shown(value)}, which is not the network's canonical address", f"write {network}")
    if not SMALLEST_PREFIX <= network.prefixlen <= LARGEST_PREFIX:
        raise Wrong(f"is {network}, which has {'too many' if network.prefixlen < 8 else 'too few'} addresses",
                    f"write a prefix length from /{SMALLEST_PREFIX} to /{LARGEST_PREFIX}, such as /24")
    if network.is_loopback or network.is_multicast or network.is_reserved or network.is_unspecified:
        raise Wrong(f"is {network}, which is reserved for other uses", "write a private network")
    return network


def parse_domain_value(value: object) -> str:
    """The name of a failure domain, such as a rack or a power feed. ``a+b`` means that either suffices."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        raise Wrong(f"is the number {value}", f'write it in quotes: "{value}"')
    if isinstance(value, str) and re.fullmatch(DOMAIN_VALUE_PATTERN, value):
        return value
    raise Wrong(f"is {shown(value)}, which is not a name",
                "write letters, digits, spaces and - _ . /, such as rack-1")


def parse_recovery_target(value: object) -> float:
    """``recover_within`` in seconds. The timers later refuse a target that the components cannot meet."""
    seconds = parse_duration(value)
    if seconds < 1:
        raise Wrong(f"is {value}, which is less than one TCP retransmission "
                    "takes", "write at least 1s; 5s is usual")
    if seconds > 600:
        raise Wrong(f"is {value}, which is longer than a manual recovery "
                    "takes", "write at most 10m; 5s is usual")
    return seconds


def parse_max_lag(value: object) -> float:
    """``max_lag`` in seconds."""
    seconds = parse_duration(value)
    if not 30 <= seconds <= 86400:
        raise Wrong(f"is {value}", "write 30s to 24h")
    return seconds


def parse_mean_time(value: object) -> float:
    """A mean time to failure or to repair, in seconds. It may also be in days or years."""
    text = _spelled_unit(value) if isinstance(value, str) else ""
    if not re.fullmatch(MEAN_TIME_PATTERN, text):
        raise Wrong(f"is {shown(value)}, which is not a duration",
                    "write a number and its unit, such as 30m, 4h, 90d or 5y")
    seconds = float(text[:-1]) * _LONG_UNIT_S[text[-1]]
    if seconds < 1:
        raise Wrong(f"is {value}, which is too short for a mean time", "write at least 1s")
    return seconds


def parse_override(value: object) -> str:
    """An override as text: a duration or a whole number."""
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)
    if isinstance(value, str) and re.fullmatch(r"-?[0-9]{1,9}", value):
        return value
    parse_duration(value)
    return _spelled_unit(str(value))


def parse_login_host(value: object) -> str:
    """An SSH host name or IPv4 address. It cannot be mistaken for a command-line option."""
    if isinstance(value, str) and re.fullmatch(HOST_PATTERN, value):
        return value
    raise Wrong(f"is {shown(value)}, which is not a host name", "write a host name or an IPv4 address")


def parse_fqdn(value: object) -> str:
    """A fully qualified DNS name in lower case, without a trailing dot."""
    text = value if isinstance(value, str) and len(value) <= 253 else ""
    if re.fullmatch(FQDN_PATTERN, text):
        return text
    better = re.sub(r"^\w+://|[:/].*", "", text).lower().removesuffix(".")
    raise Wrong(f"is {shown(value)}, which is not a fully qualified DNS name",
                f"write {better}" if re.fullmatch(FQDN_PATTERN, better)
                else "write a name with its domain, such as cloud.example.org")


def parse_interface(value: object) -> str:
    """The name of a Linux network interface."""
    if isinstance(value, str) and re.fullmatch(INTERFACE_PATTERN, value):
        return value
    raise Wrong(f"is {shown(value)}, which is not the name of an interface",
                "write one name of at most 15 characters, such as eno1, bond0 or bond0.10")


def parse_login_user(value: object) -> str:
    """A user name as useradd(8) allows it."""
    if isinstance(value, str) and re.fullmatch(USER_PATTERN, value):
        return value
    raise Wrong(f"is {shown(value)}, which is not a user name", "write a user name, such as root")


def parse_rule_id(value: object) -> str:
    """The id of an audit rule. The audit checks whether the rule exists."""
    if isinstance(value, str) and re.fullmatch(RULE_PATTERN, value):
        return value
    better = str(value).strip().upper()
    proposal = better if re.fullmatch(RULE_PATTERN, better) else "HAP003"
    raise Wrong(f"is {shown(value)}, which is not the id of an audit "
                "rule", f"write its id, such as {proposal}")


def parse_reason(value: object) -> str:
    """A non-empty reason."""
    if isinstance(value, str) and re.search(REASON_PATTERN, value):
        return one_line(value)
    raise Wrong(f"is {shown(value)}, but needs a reason", "write in a few words why the finding is "
                                                          "acceptable")
