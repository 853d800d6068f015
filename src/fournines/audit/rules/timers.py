"""Idle timeouts along the database path: the connection pool, the proxy and the server."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.audit.cloud import Cloud
from fournines.audit.dependencies.checks import unmet
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.haproxy import Proxy, balanced
from fournines.audit.systems.services import Daemon, databases_of, services
from fournines.findings import Place, Severity

DEFAULT_RECYCLE_S = 3600
MYSQL_PORT = 3306


@rule("OSL005", Severity.WARNING, Effect.SLOW, "Pooled database connections outlive an idle timeout",
      consequence="The proxy or server closes idle pooled connections, which causes reconnects or failed "
                  "requests. TCP keepalives do not count as activity.",
      fix="set connection_recycle_time below HAProxy's timeout client and timeout server, and below "
          "wait_timeout",
      source="oslo.db, connection_recycle_time; HAProxy configuration manual, timeout client",
      errata=("E171",))
def recycled_too_late(cloud: Cloud) -> Hits:
    using = services(cloud)
    for balancer, proxy in balanced(cloud):
        if balancer.service(proxy) != "mysql" or balancer.is_unused(proxy):
            continue
        listened = {(bind.address, bind.port) for front in balancer.fronts(proxy) for bind in front.binds}
        clients = [service for service in using for _, endpoint in databases_of(service)
                   if (endpoint.host, endpoint.port or MYSQL_PORT) in listened]
        if not clients and not balancer.serves_openstack and not any(any(databases_of(each))
                                                                     for each in using):
            continue
        longest_s = max((_recycle_s(service) for service in clients), default=DEFAULT_RECYCLE_S)
        who = "" if clients else " by oslo.db's default"
        for name, cut_s, at in _cuts(proxy):
            if cut_s <= longest_s:
                yield Hit(at,
                          f"{proxy.name} closes connections idle for {cut_s:g} s (timeout {name}), and "
                          f"services keep them{who} for {longest_s:g} s")
    yield from unmet(cloud, "OSL005")


def _recycle_s(service: Daemon) -> float:
    return service.number("database", "connection_recycle_time", DEFAULT_RECYCLE_S)


def _cuts(proxy: Proxy) -> Iterator[tuple[str, float, Place]]:
    for name in ("client", "server"):
        setting, duration_ms = proxy.setting("timeout", name), proxy.milliseconds(name)
        if setting is not None and duration_ms is not None:
            yield name, duration_ms / 1000, setting.at
