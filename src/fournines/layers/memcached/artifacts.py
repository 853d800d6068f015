"""The files of memcached on each controller."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.blueprint.steps import restart_of
from fournines.cluster import sizes
from fournines.cluster.topology import Cluster, Node
from fournines.formats import systemd
from fournines.formats.document import Scalar
from fournines.layers.common import backends, tls
from fournines.layers.common.daemon_unit import daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import ENGINE_NICE

PORT = backends.CACHE_PORT
UNIT = "memcached.service"
DROP_IN = f"/etc/systemd/system/{UNIT}.d/fournines.conf"
STATS_SCRIPT = "/usr/lib/fournines/cache_stats"
WATCHDOG_UNIT, WATCHDOG = "fournines-cache-guard.service", "/usr/lib/fournines/cache_guard.py"
WATCHDOG_FILES = (f"/etc/systemd/system/{WATCHDOG_UNIT}", WATCHDOG)
_LOOPBACK = "127.0.0.1"
_REFRESH = ('exec 3<>"/dev/tcp/$0/$1" && printf "refresh_certs\\r\\n" >&3 && read -r -t 5 reply <&3 '
            '&& echo "$reply" >&2 && [[ $reply = OK* ]]')


def guarded(site: Site) -> tuple[str, ...]:
    """The nodes that run the cache flusher. Only a load balancer switches between instances."""
    return site.controllers if "loadbalancer" in site.cluster.layers else ()


def local_address(cluster: Cluster, node: Node) -> str:
    """Where the node's own scripts reach its memcached, in plain text."""
    return _LOOPBACK if backends.uses_tls(cluster) else str(node.management)


def reloads(site: Site) -> tuple[tls.Reload, ...]:
    """``refresh_certs`` keeps the cache's content and open connections."""
    if not site.cluster.tls.backends:
        return ()
    refresh = {node.name: (Run(("bash", "-c", _REFRESH, local_address(site.cluster, node), str(PORT))),)
               for node in site.cluster.controllers}
    return (tls.Reload("cache", "memcached", _identity(site), site.controllers, refresh,
                       needs=(restart_of("cache", UNIT),)),)


def _identity(site: Site) -> tls.Identity:
    return tls.Identity("/etc/fournines/memcached", group=site.distribution.layout.memcached_user,
                        combined=True)


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """A drop-in that replaces Debian's wrapper for /etc/memcached.conf, the probe's script, and the cache
    flusher."""
    return (NodeFile(DROP_IN, systemd.emit(_drop_in(site, node)).encode()),
            script("memcached", STATS_SCRIPT),
            *(_identity(site).files(site, node) if site.cluster.tls.backends else ()),
            *((_watchdog_unit(site, node),
               script("memcached", WATCHDOG)) if guarded(site) else ()))


def _drop_in(site: Site, node: Node) -> systemd.Document:
    """Listen only on the management address and only on TCP. UDP allows amplification attacks."""
    command: tuple[Scalar, ...] = (
        "/usr/bin/memcached", "-u", site.distribution.layout.memcached_user, *_listening(site, node),
        "-p", PORT, "-U", 0, "-m", sizes.CACHE_MB.of(site.cluster),
        "-c", sizes.CACHE_CONNECTIONS.of(site.cluster))
    return systemd.document({
        "Unit": {"After": "network-online.target", "Wants": "network-online.target",
                 "StartLimitIntervalSec": 0},
        "Service": {"ExecStart": ["", systemd.command(command)], "Nice": ENGINE_NICE,
                    "RestartSec": site.timers.seconds("systemd.restart_delay")},
    })


def _listening(site: Site, node: Node) -> tuple[str, ...]:
    """memcached has no accounts, so a TLS client must present a certificate of the cluster's CA.

    Without ``ssl_session_cache`` it fails each handshake that resumes a session, as HAProxy's do."""
    if not site.cluster.tls.backends:
        return ("-l", str(node.management))
    identity = _identity(site)
    plain = (_LOOPBACK, *((node.management,) if backends.accepts_plain_text(site.cluster) else ()))
    addresses = (*(f"notls:{each}:{PORT}" for each in plain), f"{node.management}:{backends.CACHE_TLS_PORT}")
    return ("-l", ",".join(addresses),
            "--enable-ssl", "-o", f"ssl_chain_cert={identity.certificate},ssl_key={identity.key},"
                                  f"ssl_ca_cert={identity.ca},ssl_verify_mode=2,ssl_session_cache")


def _watchdog_unit(site: Site, node: Node) -> NodeFile:
    """The cache flusher needs no privileges."""
    command = (WATCHDOG, local_address(site.cluster, node), backends.cache_address(site.cluster), PORT,
               str(site.cluster.service_vip.address))
    return daemon_unit(site, WATCHDOG_UNIT, "Flushes a memcached that may have missed invalidations", command,
                       further={"DynamicUser": True})
