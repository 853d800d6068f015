"""Connection limits: after a failover, one server carries all clients."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import Server, servers
from fournines.audit.systems.services import Daemon, databases_of, services
from fournines.findings import Place, Severity

DEFAULT_CONNECTIONS = 151
DEFAULT_POOL, DEFAULT_OVERFLOW = 5, 50
_WORKERS = ("workers", "api_workers", "rpc_workers", "osapi_compute_workers", "metadata_workers",
            "osapi_volume_workers")


@rule("GAL013", Severity.WARNING, Effect.OUTAGE,
      "Services can open more connections than the database allows",
      consequence="After a failover all services reconnect to one server at once and get the error Too many "
                  "connections.",
      fix="raise max_connections, or lower max_pool_size and max_overflow in [database]",
      source="oslo.db configuration options, max_pool_size and max_overflow; MariaDB Knowledge Base, "
             "max_connections")
def too_many_connections(cloud: Cloud) -> Hits:
    using = [service for service in services(cloud) if any(databases_of(service)) and not service.is_command]
    needed = sum(_connections(service) for service in using)
    pooled = sum(_connections(service, overflowing=False) for service in using)
    for server in servers(cloud):
        limit, at = _limit(server)
        if limit is not None and needed > limit and server.options:
            nodes = len({service.node for service in using})
            yield Hit(at, f"{len(using)} services on {nodes} nodes may open at least {needed} connections, "
                          f"and max_connections is {limit}",
                      None if limit <= DEFAULT_CONNECTIONS or pooled > limit else Severity.INFO)


def _limit(server: Server) -> tuple[int | None, Place]:
    option = server.option("max_connections")
    if option is None:
        return (DEFAULT_CONNECTIONS if server.whole else None), server.at
    return (int(option.value) if option.value.isdecimal() and len(option.value) < 10 else None), option.at


def _connections(service: Daemon, *, overflowing: bool = True) -> int:
    """A lower bound. It assumes one process if no worker count is set, and ignores unlimited pools."""
    pool = service.number("database", "max_pool_size", DEFAULT_POOL)
    overflow = service.number("database", "max_overflow", DEFAULT_OVERFLOW) if overflowing else 0
    processes = sum(service.number(option.section, option.name, 1) for option in service.named(*_WORKERS))
    return int(max(1, processes) * (max(0, pool) + max(0, overflow)))
