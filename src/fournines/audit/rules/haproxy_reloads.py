"""HAProxy: configurations that fail or lose state at a reload or an upgrade."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.haproxy import Server, balanced, balancers
from fournines.findings import Severity
from fournines.formats import haproxy

MANUAL = "HAProxy configuration manual"
HOUR_MS = 3_600_000


@rule("HAP108", Severity.ERROR, Effect.OUTAGE, "Two servers of one backend have the same name",
      consequence="HAProxy refuses the configuration and does not start.",
      fix="give each server of a backend its own name",
      source="HAProxy commit d7fad1320e; haproxy -c of 2.6",
      versions="accepted before HAProxy 3.3 where the servers have different ids")
def duplicate_names(cloud: Cloud) -> Hits:
    for _, proxy in balanced(cloud):
        if any(line.words[0] in (".else", ".elif") for line in proxy.own.lines):
            continue   # the two may be alternatives
        first: dict[str, Server] = {}
        for server in proxy.servers:
            other = first.setdefault(server.name, server)
            if other is not server:
                numbered = "id" in server.options or "id" in other.options
                yield Hit(server.at, f"{proxy.name} has two servers named {server.name}",
                          Severity.WARNING if numbered else None)


@rule("HAP109", Severity.INFO, Effect.OUTAGE, "Old processes may live for hours after a reload",
      consequence="Each reload leaves a process until its last connection ends. With frequent reloads they "
                  "use up the memory, and they keep serving the old configuration.",
      fix="set hard-stop-after in the global section, such as 30m",
      source="github.com/haproxy/haproxy, issue 155")
def lingering(cloud: Cloud) -> Hits:
    for balancer in balancers(cloud):
        limited = any(balancer.globals.of("hard-stop-after", "mworker-max-reloads"))
        long = (proxy.setting("timeout", name) for proxy in balancer.proxies for name in ("client", "tunnel")
                if (proxy.milliseconds(name) or 0) >= HOUR_MS)
        setting = next(long, None)
        if setting is not None and balancer.globals.lines and not limited:
            yield Hit(setting.at, f"{' '.join(setting.words[:3])}, and no hard-stop-after")


@rule("HAP110", Severity.WARNING, Effect.BLIND, "The local peer is not in a peers section",
      consequence="HAProxy drops the section: stick tables are lost at each reload and failover, and each "
                  "load balancer chooses its own server.",
      fix="set localpeer to the name that this node has in the peers section",
      source=f"{MANUAL}, peers; haproxy -c of 2.6")
def local_peer_missing(cloud: Cloud) -> Hits:
    local = {each.node: setting.words[1] for each in balancers(cloud)
             if (setting := each.globals.last("localpeer")) and len(setting.words) > 1}
    for file, document in cloud.documents(haproxy.Document):
        for section in document.sections:
            if section.kind != "peers" or file.node not in local:
                continue   # without localpeer it is the host name, which no file here has
            names = [line[1] for line in section.lines if line[0] in ("peer", "server") and len(line) > 1]
            if local[file.node] not in names and "$" not in "".join((local[file.node], *names)):
                yield Hit(file.at(section.number), f"no peer is named {local[file.node]}")
