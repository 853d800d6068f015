"""The files of memcached on each controller."""

from __future__ import annotations

from fournines.artifacts import systemd
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers.cache.spec import CacheSpec
from fournines.layers.layer import Site
from fournines.layers.shipped_library import script

PORT = 11211
UNIT = "memcached.service"
DROP_IN = f"/etc/systemd/system/{UNIT}.d/fournines.conf"
STATS_SCRIPT = "/usr/lib/fournines/cache_stats"
GUARD_UNIT, GUARD = "fournines-cache-guard.service", "/usr/lib/fournines/cache_guard.py"
GUARD_FILES = (f"/etc/systemd/system/{GUARD_UNIT}", GUARD)


def guarded(site: Site) -> tuple[str, ...]:
    """The nodes that run the cache flusher. Only a load balancer switches between instances."""
    return site.controllers if "loadbalancer" in site.cluster.layers else ()


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """A drop-in that replaces Debian's wrapper for /etc/memcached.conf, the probe's script, and the cache
    flusher."""
    return (NodeFile(DROP_IN, systemd.emit(_drop_in(site, node)).encode()),
            script("cache", STATS_SCRIPT),
            *((NodeFile(GUARD_FILES[0], systemd.emit(_guard_unit(site, node)).encode()),
               script("cache", GUARD)) if guarded(site) else ()))


def _drop_in(site: Site, node: Node) -> systemd.Document:
    """Listen only on the management address and only on TCP. UDP allows amplification attacks."""
    spec = site.cluster.spec(CacheSpec) or CacheSpec()
    command = ("/usr/bin/memcached", "-u", site.distro.layout.memcached_user, "-l", node.management,
               "-p", PORT, "-U", 0, "-m", spec.memory_mb, "-c", spec.connections)
    return systemd.document({
        "Unit": {"After": "network-online.target", "Wants": "network-online.target",
                 "StartLimitIntervalSec": 0},
        "Service": {"ExecStart": ["", systemd.command(command)],
                    "RestartSec": site.timers.seconds("systemd.restart_delay")},
    })


def _guard_unit(site: Site, node: Node) -> systemd.Document:
    """The cache flusher needs no privileges."""
    command = (GUARD, node.management, site.cluster.service_vip.address, PORT)
    return systemd.document({
        "Unit": {"Description": "Empties this node's memcached when another is in use",
                 "StartLimitIntervalSec": 0},
        "Service": {"DynamicUser": True, "ExecStart": systemd.command(command), "Restart": "always",
                    "RestartSec": site.timers.seconds("systemd.restart_delay"), "CapabilityBoundingSet": ""},
        "Install": {"WantedBy": "multi-user.target"}})
