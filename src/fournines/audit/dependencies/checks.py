"""The general checks of the table: peers, identities, waits, bounds and unsafe values.

No message quotes a secret.
"""

from __future__ import annotations

import math
import re
from dataclasses import replace
from functools import lru_cache
from itertools import chain

from fournines.audit.change import Below, Change, new_value
from fournines.audit.cloud import Cloud
from fournines.audit.dependencies.machines import EVERYWHERE, endpoints_in, machines
from fournines.audit.dependencies.rows import Bounded, Peers, Range, Row, Shared, Unique, Unsafe, Wait
from fournines.audit.dependencies.settings import Instance, Key, Setting, is_audited, settings
from fournines.audit.dependencies.table import OFF, ON, PEERS, TABLE
from fournines.audit.rule import Hit, Hits
from fournines.audit.systems.haproxy import balanced
from fournines.audit.systems.pacemaker import runs_once
from fournines.audit.systems.services import (
    HTTP_APIS,
    PORTS,
    SHARED_PORTS,
    Endpoint,
    are_addresses,
    is_loopback,
    several_cells,
)
from fournines.findings import Place, Severity
from fournines.formats.cib_reading import seconds_of

_SCHEMES = {"rabbit": "amqp", "mariadb": "mysql", "etcd3": "etcd", "etcd3gw": "etcd"}
_PORTS = {**{port: name for port, name in PORTS.items() if port not in (*SHARED_PORTS, 443, 35357)},
          2379: "etcd", 2380: "etcd's peers", 6641: "ovn nb", 6642: "ovn sb", 6643: "ovn nb's peers",
          6644: "ovn sb's peers", 15672: "RabbitMQ's management", 25672: "RabbitMQ's peers", 4567: "Galera"}
_USUAL_PORTS = {name: port for port, name in reversed({**PORTS, 2379: "etcd"}.items())}
_ZERO = r"0+(?:\.0*)?[a-z]?"
_MAJORITY = ("ceph", "ovn nb", "ovn sb", "sentinel")   # RMQ001 and GAL001 count the brokers and databases


def unmet(cloud: Cloud, rule: str) -> Hits:
    """The findings of the rows of one rule."""
    for row in TABLE:
        if row.rule == rule and not (row.unless_once and runs_once(cloud, *row.unless_once.split())):
            for hit in _check(cloud, row):
                yield replace(hit, severity=hit.severity or row.severity, fix=hit.fix or row.fix)


def _check(cloud: Cloud, row: Row) -> Hits:
    match row:
        case Peers():
            yield from _too_few(cloud, row)
        case Shared():
            yield from _different(cloud, row)
        case Unique():
            yield from _equal(cloud, row)
        case Wait():
            yield from _too_short(cloud, row)
        case Range():
            yield from _outside(cloud, row)
        case Bounded():
            yield from _unbounded(cloud, row)
        case Unsafe():
            yield from _unsafe(cloud, row)


def _applying(cloud: Cloud, row: Row) -> list[Setting]:
    """The row's settings on the nodes that meet its conditions. A default is placed at the first of those."""
    found = settings(cloud, row.key, defaults=bool(row.key.default))
    for key, pattern in reversed(row.when) if found else ():
        given, kept = _by_node(cloud, key), []
        for each in found:
            own = [one for one in given.get(each.instance.node, ())
                   if one.instance.program == each.instance.program or each.instance.program == "ovn"]
            met = [one for one in own if _matches(pattern, one.value)]
            if met or (not own and _matches(pattern, key.default)):
                kept.append(replace(each, at=met[0].at) if met and each.is_default else each)
        found = kept
    return found


def _by_node(cloud: Cloud, key: Key) -> dict[str, list[Setting]]:
    found: dict[str, list[Setting]] = {}
    for each in settings(cloud, key):
        found.setdefault(each.instance.node, []).append(each)
    return found


def _matches(pattern: str, value: str) -> bool:
    return re.fullmatch(pattern, value[:2000], re.IGNORECASE | re.DOTALL) is not None


def _named(setting: Setting) -> str:
    return f"{setting.name} of {setting.instance.name}"


# ------------------------------------------------------------------------------------------------------ peers


@lru_cache(maxsize=1)
def _lists(cloud: Cloud) -> dict[Peers, list[tuple[Setting, str, list[Endpoint]]]]:
    """For each row: its settings, with the service and the servers that are behind no VIP or proxy."""
    known = machines(cloud)
    found: dict[Peers, list[tuple[Setting, str, list[Endpoint]]]] = {row: [] for row in PEERS}
    for row in PEERS:
        for setting in _applying(cloud, row):
            scheme = re.split("[+:]", setting.value)[0]
            service, listed = row.service or _SCHEMES.get(scheme, scheme), endpoints_in(setting.value)
            if listed and service != "sqlite" and not any(
                    known.is_balanced(each.host, each.port or _USUAL_PORTS.get(service),
                                      setting.instance.node)
                    for each in listed):
                found[row].append((setting, service, listed))
    return found


def _too_few(cloud: Cloud, row: Peers) -> Hits:
    """Does a list of peers survive the loss of one node?"""
    known = machines(cloud)
    others: set[tuple[str, frozenset[str]]] = set()
    if row.is_list:
        for _, service, listed in chain.from_iterable(_lists(cloud).values()):
            others.add((service, frozenset(known.of(each.host) for each in listed)))
    for setting, service, listed in _lists(cloud)[row]:
        named, host = {known.of(each.host) for each in listed}, listed[0].host
        groups = [*known.members.get(service, ()), *known.backends.get(service, ()),
                  *(group for name, group in others if name == service and group > named)]
        size = max(map(len, [group for group in groups if group & named] or groups), default=0)
        if len(named) > 1:
            if row.is_list and size > len(named):
                yield Hit(setting.at, f"{_named(setting)} lists {len(named)} of {size} servers",
                          Severity.WARNING)
            elif len(named) == 2 and service in _MAJORITY:
                yield Hit(setting.at, f"{_named(setting)} lists two servers; if that is the whole cluster, "
                                      "one failure loses the majority", Severity.WARNING)
            continue
        own = is_loopback(host) or known.of(host) == setting.instance.node
        if own and (service in HTTP_APIS or service == "memcached"):
            continue   # it fails only together with its client
        if (known.is_machine(host) and (size > 1 or known.is_redundant)) or (own and size > 1):
            yield Hit(setting.at, f"{_named(setting)} names only the single node {host}")
        elif row.is_list and size != 1:   # the host may be a load balancer that was not audited
            alone = (known.has_one_controller and service != "ceph") or (own and len(cloud.nodes) < 2)
            yield Hit(setting.at, f"{_named(setting)} lists only {host}",
                      Severity.INFO if alone else Severity.WARNING)


def small_clusters(cloud: Cloud, key: Key) -> Hits:
    """Find member lists of two, unless the cluster has grown since."""
    lists = [(each, set(re.findall(r"([^,=\s]+)=", each.value))) for each in settings(cloud, key)]
    for setting, names in lists:
        if len(names) == 2 and not any(other > names for _, other in lists):
            yield Hit(setting.at, f"{_named(setting)} has two members, so one failure loses the majority",
                      fix="run three or five members")


def misdirected(cloud: Cloud) -> Hits:
    """Does each listed address run that service?"""
    for row, lists in _lists(cloud).items():
        for setting, service, listed in lists:
            yield from _absent(cloud, setting.at, _named(setting), service, listed)
            if row.bound_at:
                yield from _none_bound(cloud, setting, listed, row.bound_at)
            for each in listed:
                if (other := _PORTS.get(each.port or 0, service)) != service and service in _PORTS.values():
                    yield Hit(setting.at, f"{_named(setting)} uses port {each.port}, which is for {other}",
                              Severity.WARNING, "use the port of the service that the option is for")
    for balancer, proxy in balanced(cloud):
        for server in proxy.servers if (service := balancer.service(proxy)) else ():
            if not machines(cloud).is_balanced(server.address, server.port, balancer.node):
                yield from _absent(cloud, server.at, proxy.name, service,
                                   [Endpoint(server.address, server.port)])


def _none_bound(cloud: Cloud, setting: Setting, listed: list[Endpoint], bound_at: Key) -> Hits:
    """Does a list name none of the addresses that the servers bind?"""
    bound = {server.value for server in settings(cloud, bound_at) if not is_loopback(server.value)}
    named = {endpoint.host for endpoint in listed}
    if bound and not bound & (named | EVERYWHERE) and are_addresses((*bound, *named)):
        yield Hit(setting.at, f"{_named(setting)} has no address that is a server's {bound_at.name}: "
                              f"{', '.join(sorted(bound))}")


def _absent(cloud: Cloud, at: Place, client: str, service: str, listed: list[Endpoint]) -> Hits:
    known = machines(cloud)
    running, named = known.listeners.get(service, {}), {known.of(each.host) for each in listed}
    members = frozenset[str]().union(*known.members.get(service, ()))
    for each in listed:
        node = known.of(each.host)
        there = running.get(node, []) if node in cloud.hosts else []
        bound = {one.address for one in there}
        if there and None not in bound and each.host not in bound:
            addresses = sorted(filter(None, bound))
            if all(map(is_loopback, addresses)) or are_addresses((each.host, *addresses)):
                yield Hit(at, f"{client} names {each.host}, but {there[0].what} on {node} listens only on "
                              f"{', '.join(addresses)}", Severity.WARNING if service in HTTP_APIS else None)
        elif there and None not in bound and each.port and service not in HTTP_APIS:
            if each.port not in {one.port for one in there}:
                yield Hit(at, f"{client} names {each.host}:{each.port}, but {there[0].what} on {node} "
                              f"listens on port {there[0].port}", Severity.WARNING)
        elif there or node in members or service in HTTP_APIS:
            continue   # an API under a web server binds no port in its own file
        elif node in cloud.hosts and len(running.keys() & cloud.hosts) > 1:
            other = min(running)
            yield Hit(at, f"{client} names {each.host}, but unlike {other}, {node} has no configuration "
                          f"of {running[other][0].program}", Severity.WARNING)
        elif members and members < named:
            yield Hit(at, f"{client} names {each.host}, which is not a member of the cluster",
                      Severity.WARNING)


# ------------------------------------------------------------------------------------------------- identities


def _different(cloud: Cloud, row: Shared) -> Hits:
    first: dict[tuple[str, ...], Setting] = {}
    per = _by_node(cloud, row.per) if row.per else {}
    cells = row.key.name in ("connection", "transport_url") and several_cells(cloud)
    for each in sorted(_applying(cloud, row), key=lambda each: each.is_default):
        own = each.instance
        if ("***" in each.value or (each.value.startswith("$") and not each.is_default)   # masked or computed
                or (cells and own.program == "nova") or not own.in_use):
            continue
        group = ("",) if row.across else (own.program, own.file,
                                          *(one.value for one in per.get(own.node, ())))
        seen = first.setdefault(group, each)
        if _comparable(seen) == _comparable(each) or (seen.instance.node == own.node and not row.across):
            continue
        if row.key.default == "$node":
            yield Hit(each.at, f"{own.name} has no {row.key.name} in common with {seen.instance.node}, so "
                               "neither can manage what the other has created")
        else:
            other = f"of {seen.instance.name} " if row.across else ""
            yield Hit(each.at, f"{_named(each)} differs from that {other}on {seen.instance.node}")


def _comparable(setting: Setting) -> list[str]:
    """The parts of a value, sorted: nodes may list the same servers in different orders."""
    if _matches(f"{ON}|{OFF}", setting.value):
        return [str(_matches(ON, setting.value))]
    value = setting.value.replace("$node", setting.instance.node)
    return sorted(re.split("[/,;]", re.sub(r"[?&]bind_address=[^&]*", "", value)))


def _equal(cloud: Cloud, row: Unique) -> Hits:
    first: dict[str, Setting] = {}
    for each in _applying(cloud, row):
        host = next((one.host for one in endpoints_in(each.value)), "")
        local = row.rule == "DEP004" and (is_loopback(host) or host in ("0.0.0.0", *machines(cloud).vips))  # noqa: S104
        if "$" not in each.value and not local:
            node = first.setdefault(each.value, each).instance.node
            if node != each.instance.node:
                yield Hit(each.at, f"{_named(each)} is the same as on {node}")


# ------------------------------------------------------------------------------------------------------ waits


def _too_short(cloud: Cloud, row: Wait) -> Hits:
    """Is a wait longer than what it waits for?"""
    waits = _timed(_applying(cloud, row), row.key)
    others = _timed(settings(cloud, row.outlasts, defaults=True), row.outlasts) if waits else []
    if row.scope == "cloud":   # an agent reads the same file as its server, but does not wait
        waits = [each for each in waits if each[1].instance.is_server] or waits
    longest: dict[object, tuple[float, Setting]] = {}
    for each in sorted(others, key=lambda each: each[0]):
        longest |= dict.fromkeys((each[1].instance, each[1].instance.node, None), each)
    for wait_s, wait in waits:
        own = wait.instance
        near = {"file": (own,), "node": (own.node, None), "cloud": (None,)}[row.scope]
        other_s, other = next((longest[key] for key in near if key in longest), (0.0, wait))
        short = wait_s < row.times * other_s or (row.strict and wait_s == row.times * other_s)
        if not short and wait_s >= row.advised * other_s:
            continue
        times = row.times if short else row.advised
        where = "" if other.instance == own else f" of {other.instance.name} on {other.instance.node}"
        longer = f"{max(float(row.key.default or 0), math.ceil(row.corrected * other_s)):g}"
        yield Hit(other.at if wait.is_default and not other.is_default else wait.at,
                  f"{_named(wait)} ({_shown(wait_s, wait)}) must {'exceed' if row.strict else 'be at least'} "
                  f"{'' if times == 1 else f'{times:g} x '}{other.name}{where} ({_shown(other_s, other)})",
                  None if short and own.in_use and other.instance.in_use else Severity.WARNING,
                  change=new_value(wait.name, wait.value, longer) if row.corrected and not wait.is_default
                  else None)


def _timed(found: list[Setting], key: Key) -> list[tuple[float, Setting]]:
    return [(amount * key.unit_s, each) for each in found if (amount := seconds_of(each.value))]


def _shown(seconds: float, setting: Setting) -> str:
    return f"{seconds:g} s{' by default' if setting.is_default else ''}"


def _outside(cloud: Cloud, row: Range) -> Hits:
    for setting in _applying(cloud, row):
        number = row.number(setting.value)
        if number is None or row.least <= number <= row.most:
            continue
        corrected = row.corrected or f"{row.most if number > row.most else row.least:g}"
        is_synonym = row.corrected and setting.name != row.key.name   # it may set more than the key does
        yield Hit(setting.at, f"{_named(setting)} is {setting.value}: {row.outside}",
                  change=None if is_synonym else new_value(setting.name, setting.value, corrected))


# ----------------------------------------------------------------------------------------------------- bounds


def _unbounded(cloud: Cloud, row: Bounded) -> Hits:
    """Does any limit apply? It is a note if an unread file or an unknown default may set one."""
    limits = {key: _by_instance(cloud, key) for key in row.limits}
    for switch in _applying(cloud, row):
        if _matches(OFF, switch.value):
            continue
        own, known = switch.instance, switch.instance.whole
        found: list[Setting] = []
        for key, given in limits.items():
            if own.program not in key.programs.split():
                found += given.values()
                known = known and is_audited(cloud, key.programs)
            elif own in given:
                found.append(given[own])
            elif key.default:
                found.append(Setting(own, key.name, key.default, own.at, is_default=True))
        if not all(_matches(_ZERO, each.value) for each in found):
            continue
        zero = next((each for each in found if each.instance == own), None)
        if zero is None and not own.has_known_defaults:
            known = False
        why = f"{zero.name} is {zero.value}" if zero else f"{row.limits[0].name} is not set"
        yield Hit((zero or switch).at, f"{own.name} {row.what}: {why}", None if known else Severity.INFO,
                  change=_limited(row, zero) if known else None)


def _by_instance(cloud: Cloud, key: Key) -> dict[Instance, Setting]:
    return {each.instance: each for each in settings(cloud, key)}


def _limited(row: Bounded, zero: Setting | None) -> Change | None:
    """The edit that corrects a limit of zero, or adds one."""
    if zero is None:
        return Below(row.corrected[:1]) if row.corrected else None
    for line in row.corrected:
        name, *_, value = line.split()
        if name == zero.name:
            return new_value(name, zero.value, value)
    return None


# ---------------------------------------------------------------------------------------------- unsafe values


def _unsafe(cloud: Cloud, row: Unsafe) -> Hits:
    found = [each for each in _applying(cloud, row) if _matches(row.pattern, each.value)]
    for each in found if len({each.instance.node for each in found}) >= row.nodes else ():
        yield Hit(each.at, f"with {'the default' if each.is_default else 'this'} {each.name}, "
                           f"{each.instance.name} {row.what}",
                  None if each.instance.in_use else Severity.INFO)
