"""memcached: all clients must use the same server list, and no one else may connect."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.dependencies.checks import unmet
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.hosts import caches
from fournines.audit.systems.services import Daemon, Endpoint, Option, caches_of, services
from fournines.findings import Severity

LOOPBACK = frozenset(("localhost", "127.0.0.1", "::1"))


@rule("MEM001", Severity.WARNING, Effect.BLIND, "Nodes use different memcached servers",
      consequence="Nodes look for a key on different servers, so one does not see what another has stored "
                  "or revoked.",
      fix="list the same servers in the same order on every node",
      source="oslo.cache, memcache_servers")
def lists_differ(cloud: Cloud) -> Hits:
    first: dict[tuple[str, str, str], tuple[Daemon, Option, tuple[Endpoint, ...]]] = {}
    for service in services(cloud):
        for option, endpoints in caches_of(service):
            local = [endpoint.host for endpoint in endpoints if endpoint.host in LOOPBACK]
            if local and len(cloud.nodes) > 1:
                yield Hit(option.at, f"{service.name} uses the memcached of its own node only ({local[0]})",
                          Severity.INFO)
                continue
            key = service.project, option.section, option.name
            peer, _, listed = first.setdefault(key, (service, option, endpoints))
            if listed != endpoints:
                yield Hit(option.at,
                          f"{option.name} of {service.name} differs from that of {peer.name} on {peer.node}")


@rule("MEM002", Severity.ERROR, Effect.SECURITY, "memcached is open to the network",
      consequence="Anyone who reaches it can read and replace cached tokens, and use UDP for amplification "
                  "attacks.",
      fix="set -l to the management address, and -U 0",
      source="memcached(1)", errata=("E195",))
def open_to_all(cloud: Cloud) -> Hits:
    for cache in caches(cloud):
        listened = [(address, at) for value, at in cache.values("l") for address in value.split(",")]
        if not listened and not cache.values("s"):
            yield Hit(cache.at, "memcached listens on every address (no -l)")
        for address, at in listened:
            if address in ("0.0.0.0", "::", "*", "[::]"):  # noqa: S104  read, not bound
                yield Hit(at, "memcached listens on every address")
        for value, at in cache.values("U"):
            if value not in ("0", ""):
                yield Hit(at, f"memcached answers UDP on port {value}")


@rule("MEM003", Severity.INFO, Effect.SECURITY, "Tokens are cached unencrypted",
      consequence="Anyone who reaches memcached can read and forge Keystone's validation results.",
      fix="set memcache_security_strategy = ENCRYPT and memcache_secret_key in [keystone_authtoken]",
      source="keystonemiddleware, memcache_security_strategy", errata=("E195",))
def tokens_in_the_clear(cloud: Cloud) -> Hits:
    for service in services(cloud):
        option = service.option("keystone_authtoken", "memcached_servers")
        strategy = service.option("keystone_authtoken", "memcache_security_strategy")
        if option is not None and (strategy is None or strategy.value.lower() in ("", "none")):
            yield Hit(option.at, f"{service.name} caches tokens without memcache_security_strategy")


@rule("MEM004", Severity.WARNING, Effect.SLOW, "pymemcache waits for a lost server",
      consequence="When one memcached is lost, requests that use its keys stall or fail until the client "
                  "marks "
                  "it as dead.",
      fix="in [cache], set enable_retry_client = true, enable_socket_keepalive = true and a socket timeout "
          "below one second",
      source="oslo.cache, options of the dogpile.cache.pymemcache backend")
def no_retry_client(cloud: Cloud) -> Hits:
    return unmet(cloud, "MEM004")
