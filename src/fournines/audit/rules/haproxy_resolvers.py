"""HAProxy: servers given by host name, at the start and while DNS changes or fails."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.haproxy import Balancer, Server, balanced, balancers, milliseconds
from fournines.findings import Severity
from fournines.formats import haproxy

MANUAL = "HAProxy configuration manual"
DEFAULT_HOLD_MS = 30_000
SHORT_HOLD_MS = 600_000
_HOST_NAME = re.compile(r"(?!localhost\b)(?=.*[A-Za-z])[\w.-]+")


def _named(balancer: Balancer) -> list[Server]:
    return [server for proxy in balancer.proxies for server in proxy.servers
            if server.port is not None and _HOST_NAME.fullmatch(server.address)]


def _listed(servers: list[Server]) -> str:
    names = list(dict.fromkeys(server.address for server in servers))
    return names[0] + (f" and {len(names) - 1} more" if len(names) > 1 else "")


def _must_resolve(server: Server) -> bool:
    """Whether init-addr ends without a method that cannot fail: none, or an address."""
    return set(server.options.get("init-addr", "last,libc").split(",")) <= {"last", "libc"}


@rule("HAP101", Severity.WARNING, Effect.OUTAGE, "A name that must resolve for HAProxy to start",
      consequence="While DNS is down or one record is missing, HAProxy does not start, and all its proxies "
                  "are down.",
      fix="add default-server init-addr last,libc,none", source=f"{MANUAL}, init-addr")
def needed_at_start(cloud: Cloud) -> Hits:
    for balancer in balancers(cloud):
        found = [each for each in _named(balancer) if "resolvers" in each.options and _must_resolve(each)]
        if found:
            yield Hit(found[0].at, f"the start needs a DNS answer for {_listed(found)}")


@rule("HAP102", Severity.INFO, Effect.OUTAGE, "A name that is resolved only at the start",
      consequence="HAProxy keeps the old address of a server that has moved, and does not start while the "
                  "name does not resolve. Names in /etc/hosts with fixed addresses are not affected.",
      fix="give addresses; or add a resolvers section, and default-server resolvers NAME init-addr "
          "last,libc,none", source=f"{MANUAL}, server IP address resolution using DNS")
def resolved_once(cloud: Cloud) -> Hits:
    for balancer in balancers(cloud):
        found = [each for each in _named(balancer) if "resolvers" not in each.options]
        if found:
            yield Hit(found[0].at, f"no resolvers for {_listed(found)}")


def _hold_ms(section: haproxy.Section) -> int:
    """How long servers keep their addresses while the name server is silent or refuses."""
    given = {line[1]: milliseconds(line[2]) for line in section.lines if line[0] == "hold" and len(line) > 2}
    return min(given.get(status) or DEFAULT_HOLD_MS for status in ("timeout", "refused", "other"))


@rule("HAP103", Severity.WARNING, Effect.OUTAGE, "Servers depend on one name server",
      consequence="When it does not answer for the hold period, HAProxy puts every server that uses it into "
                  "maintenance, although they are healthy.",
      fix="add a second nameserver, or set hold timeout, hold refused and hold other to several hours",
      source=f"{MANUAL}, hold; github.com/haproxy/haproxy, issue 345")
def one_name_server(cloud: Cloud) -> Hits:
    used = {(balancer.node, server.options.get("resolvers"))
            for balancer in balancers(cloud) for server in _named(balancer)}
    for file, document in cloud.documents(haproxy.Document):
        for section in document.sections:
            name = section.arguments[0] if section.arguments else ""
            if section.kind != "resolvers" or (file.node, name) not in used:
                continue
            sources = [line[0] for line in section.lines if line[0] in ("nameserver", "parse-resolv-conf")]
            if sources == ["nameserver"] and _hold_ms(section) < SHORT_HOLD_MS:
                yield Hit(file.at(section.number), f"resolvers {name} has one nameserver, and servers go "
                                                   f"down {_hold_ms(section) / 1000:g} s after it fails")


@rule("HAP104", Severity.WARNING, Effect.OUTAGE, "Servers on different ports share a host name",
      consequence="HAProxy gives each address to one server of a backend only: if the name has one address, "
                  "the other servers stay down.",
      fix="add resolve-opts allow-dup-ip to these servers", source=f"{MANUAL}, resolve-opts")
def shared_name(cloud: Cloud) -> Hits:
    for _, proxy in balanced(cloud):
        first: dict[str, Server] = {}
        for server in proxy.servers:
            if "resolvers" not in server.options or not _HOST_NAME.fullmatch(server.address):
                continue
            other = first.setdefault(server.address, server)
            # The value of resolve-opts is a word of its own among the options.
            allowed = any("allow-dup-ip" in word for pair in server.options.items() for word in pair)
            if other.port != server.port and not allowed:
                yield Hit(server.at, f"{other.name} and {server.name} of {proxy.name} both resolve "
                                     f"{server.address}")
