"""Addresses across files: where clients connect, what listens there, and port conflicts."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems import galera
from fournines.audit.systems.haproxy import balanced, balancers
from fournines.audit.systems.hosts import caches
from fournines.audit.systems.pacemaker import moving
from fournines.audit.systems.proxysql import proxysql_listeners
from fournines.audit.systems.rabbitmq import brokers
from fournines.audit.systems.services import (
    Daemon,
    Option,
    are_addresses,
    asked_by,
    brokers_of,
    databases_of,
    services,
)
from fournines.findings import Place, Severity

EVERYWHERE = frozenset(("0.0.0.0", "::", "*", "[::]"))  # noqa: S104  read, not bound
LOOPBACK = frozenset(("localhost", "127.0.0.1", "::1"))


@rule("OSL004", Severity.ERROR, Effect.OUTAGE, "A database URL bypasses the load balancer",
      consequence="The service stops when that one node fails, although the database is still up.",
      fix="use the VIP on which the load balancer offers the database",
      source="OpenStack HA guide, database", errata=("E107",))
def past_the_balancer(cloud: Cloud) -> Hits:
    members = {server.address for balancer, proxy in balanced(cloud) if balancer.service(proxy) == "mysql"
               for server in proxy.servers}
    members |= {member for server in galera.servers(cloud) for member in server.members}
    proxied = {(node, listener.port) for node, listener, _ in proxysql_listeners(cloud)}
    proxied |= {(balancer.node, bind.port) for balancer in balancers(cloud) for proxy in balancer.proxies
                for bind in proxy.binds if bind.everywhere or bind.address in LOOPBACK}
    for service in services(cloud):
        for option, endpoint in databases_of(service):
            if endpoint.host in LOOPBACK and (service.node, endpoint.port or 3306) in proxied:
                continue   # through a proxy on its own node
            if len(members) > 1 and endpoint.host in (members | LOOPBACK) - moving(cloud):
                yield Hit(option.at, f"the database of {service.name} is the single node {endpoint.host}")


@dataclass(frozen=True, slots=True)
class _Listener:
    """A program other than HAProxy that binds a port. ``address`` is None for all addresses."""

    node: str
    what: str
    address: str | None
    port: int
    at: Place


_BOUND = {
    "glance-api": (("DEFAULT", "bind_host", "bind_port", 9292),),
    "neutron": (("DEFAULT", "bind_host", "bind_port", 9696),),
    "cinder": (("DEFAULT", "osapi_volume_listen", "osapi_volume_listen_port", 8776),),
    "nova": (("DEFAULT", "osapi_compute_listen", "osapi_compute_listen_port", 8774),
             ("DEFAULT", "metadata_listen", "metadata_listen_port", 8775)),
    "heat": (("heat_api", "bind_host", "bind_port", 8004),),
}


@rule("OSL007", Severity.ERROR, Effect.OUTAGE, "A service binds the load balancer's port",
      consequence="Whichever starts second fails. Often that is HAProxy, on the node that has just received "
                  "the VIP.",
      fix="bind the service to the node's own address only",
      source="OpenStack HA guide, database and HAProxy", errata=("E136", "E189"))
def port_taken(cloud: Cloud) -> Hits:
    listeners: dict[tuple[str, int], list[_Listener]] = {}
    for listener in _listeners(cloud):
        listeners.setdefault((listener.node, listener.port), []).append(listener)
    for balancer in balancers(cloud):
        for proxy in balancer.proxies:
            for bind in proxy.binds:
                for listener in listeners.get((balancer.node, bind.port or 0), ()):
                    if listener.address is None or listener.address == bind.address or bind.everywhere:
                        yield Hit(listener.at, f"{listener.what} listens on "
                                  f"{listener.address or 'every address'}:{bind.port}, where HAProxy's "
                                  f"{proxy.name} does")


def _listeners(cloud: Cloud) -> Iterator[_Listener]:
    for service in services(cloud):
        for section, host_name, port_name, port in _BOUND.get(service.name, ()):
            host = service.option(section, host_name)
            if host is not None:
                yield _Listener(service.node, service.name, _one(host.value),
                                int(service.number(section, port_name, port)), host.at)
    for server in galera.servers(cloud):
        bound, port_option = server.option("bind_address"), server.option("port")
        taken = _port(port_option.value if port_option else "") or 3306
        if bound is not None:
            yield _Listener(server.node, "the database", _one(bound.value), taken, bound.at)
        elif server.whole and server.options:
            yield _Listener(server.node, "the database (no bind_address)", None, taken, server.at)
    for broker in brokers(cloud):
        listening = broker.starting("listeners.tcp")
        for setting in listening:
            address, _, text = setting.value.rpartition(":")
            yield _Listener(broker.node, "the broker", _one(address), _port(text), setting.at)
        if not listening and broker.settings:
            yield _Listener(broker.node, "the broker (no listeners.tcp)", None, 5672, broker.at)
    for node, listener, at in proxysql_listeners(cloud):
        yield _Listener(node, "ProxySQL", _one(listener.host), listener.port or 0, at)
    for cache in caches(cloud):
        port = next((_port(value) for value, _ in reversed(cache.values("p"))), 11211)
        for value, at in cache.values("l"):
            for address in value.split(","):
                yield _Listener(cache.node, "memcached", _one(address), port, at)


def _one(address: str) -> str | None:
    return None if address in EVERYWHERE or not address else address


def _port(text: str) -> int:
    return int(text) if re.fullmatch(r"[0-9]{1,5}", text) else 0


@rule("OSL009", Severity.INFO, Effect.OUTAGE, "No known listener where a service connects",
      consequence="Unless a program whose files were not audited listens there, every such request fails.",
      fix="check what listens there (ss -ltn), or use a port on which HAProxy listens",
      source="the files of both sides", errata=("E109",))
def nothing_listens(cloud: Cloud) -> Hits:
    listened: dict[str, set[int]] = {}
    everywhere: set[int] = set()
    for_clients: set[str] = set()   # addresses with client services, not only HAProxy's own pages
    for balancer in balancers(cloud):
        for proxy in balancer.proxies:
            for bind in proxy.binds:
                if bind.port is not None and bind.everywhere:
                    everywhere.add(bind.port)
                elif bind.port is not None:
                    listened.setdefault(bind.address, set()).add(bind.port)
                if not proxy.answers_itself:
                    for_clients.add(bind.address)
    others = {(listener.address, listener.port) for listener in _listeners(cloud)}
    for service in services(cloud):
        for option, endpoint, port in asked_by(service):
            ports = listened.get(endpoint.host)
            known = {(endpoint.host, port), (None, port)} & others
            if ports and endpoint.host in for_clients and port not in ports | everywhere and not known:
                yield Hit(option.at,
                          f"{option.name} of {service.name} is {endpoint.host}:{port}, where HAProxy "
                          f"listens only on {', '.join(map(str, sorted(ports)))}")


@rule("SYS001", Severity.WARNING, Effect.OUTAGE, "Nodes or services disagree on a shared setting",
      consequence="The result of a request depends on the node that answers it, and changes with a failover.",
      fix="generate the files of all nodes from one source",
      source="the files of both sides", errata=("E073", "E107"))
def drift(cloud: Cloud) -> Hits:
    apart = {"nova"} if _several_cells(cloud) else set()
    sets = [(service, option, frozenset(endpoint.host for endpoint in endpoints))
            for service in services(cloud) if service.project not in apart
            and (named := brokers_of(service)) is not None for option, endpoints in (named,)]
    most = max((hosts for _, _, hosts in sets), key=len, default=frozenset())
    for service, option, hosts in sets:
        if hosts.isdisjoint(most):
            comparable = are_addresses(hosts) == are_addresses(most)
            yield Hit(option.at,
                      f"the brokers of {service.name} ({', '.join(sorted(hosts))}) differ from those of "
                      f"other services ({', '.join(sorted(most))})", None if comparable else Severity.INFO)
    yield from _accounts(cloud)
    first: dict[tuple[str, str, str], tuple[Daemon, Option]] = {}
    for service in services(cloud):
        for section, name in _SHARED:
            shared = service.option(section, name)
            if shared is None or (service.project in apart and name in ("connection", "transport_url")):
                continue
            key = (section, name, service.file.path)   # Kolla's daemons have a nova.conf each, which differ
            if name == "metadata_proxy_shared_secret":
                key = ("", name, "")
            other, seen = first.setdefault(key, (service, shared))
            masked = "***" in seen.value + shared.value   # by sosreport
            if not masked and _unordered(seen.value) != _unordered(shared.value):
                yield Hit(shared.at, f"{name} of {service.name} differs from that of {other.name} on "
                                     f"{other.node}", Severity.ERROR if name in _SECRETS else None)


def _unordered(value: str) -> list[str]:
    """A URL's parts, sorted: nodes may list the same brokers in different orders."""
    return sorted(re.split("[/,]", re.sub(r"[?&]bind_address=[^&]*", "", value)))


def _several_cells(cloud: Cloud) -> bool:
    """Whether Nova has more than one cell beside cell0: each has its own database and broker."""
    connections = (service.option("database", "connection") for service in services(cloud)
                   if service.project == "nova")
    schemas = {each.value.partition("?")[0].rpartition("/")[2] for each in connections if each is not None}
    return sum(not schema.endswith("cell0") for schema in schemas) > 1


def _accounts(cloud: Cloud) -> Iterator[Hit]:
    """Find services that use one schema with different accounts, whose privileges may differ."""
    first: dict[tuple[str, str], tuple[Daemon, str]] = {}
    for service in services(cloud):
        for option, endpoint in databases_of(service):
            match = re.fullmatch(r"[^:]+://([^:@/]*)[^/]*/([^?]+).*", option.value)
            if match is None:
                continue
            other, user = first.setdefault((endpoint.host, match[2]), (service, match[1]))
            if user != match[1] and other.node == service.node:
                yield Hit(option.at, f"{service.name} uses the schema {match[2]} as {match[1]}, and "
                                     f"{other.name} as {user}", Severity.WARNING)


_SECRETS = ("metadata_proxy_shared_secret", "auth_encryption_key")
_SHARED = (
    ("database", "connection"), ("DEFAULT", "transport_url"), ("DEFAULT", "metadata_proxy_shared_secret"),
    ("neutron", "metadata_proxy_shared_secret"), ("DEFAULT", "auth_encryption_key"),
    ("DEFAULT", "public_endpoint"),
    ("keystone_authtoken", "auth_url"), ("token", "provider"),
)
"""Options that must be equal on every node. The metadata secret must also match between Nova and Neutron."""
