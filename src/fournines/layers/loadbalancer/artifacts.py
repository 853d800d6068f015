"""The files of HAProxy and Keepalived on each controller."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache

from fournines.artifacts import haproxy, keepalived, systemd
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node, Vip
from fournines.layers.layer import Site
from fournines.layers.loadbalancer import haproxy_config, keepalived_config
from fournines.layers.shipped_library import script

HAPROXY_UNIT, KEEPALIVED_UNIT = "haproxy.service", "keepalived.service"
HAPROXY, KEEPALIVED = "/etc/haproxy/haproxy.cfg", "/etc/keepalived/keepalived.conf"
HAPROXY_DROP_IN = f"/etc/systemd/system/{HAPROXY_UNIT}.d/fournines.conf"
KEEPALIVED_DROP_IN = f"/etc/systemd/system/{KEEPALIVED_UNIT}.d/fournines.conf"
ADDRESSES_SCRIPT = "/usr/lib/fournines/vip_addresses.py"
HAPROXY_FILES = (HAPROXY, HAPROXY_DROP_IN)
KEEPALIVED_FILES = (KEEPALIVED, KEEPALIVED_DROP_IN)

_KEEPALIVED = "/usr/sbin/keepalived"
# Adverts go out where processors are short, as Corosync's token does. Not by Keepalived's vrrp_rt_priority: a
# reload takes that back, limit and all, and who may not raise a limit again (a container) is killed.
_AHEAD = 'exec chrt --rr --reset-on-fork --pid 20 "$(pgrep --parent "$MAINPID")"'
_STOP_S = 5


def haproxy_text(site: Site, node: Node) -> str:
    """haproxy.cfg of ``node``."""
    return haproxy_texts(site)[node.name]


@lru_cache(maxsize=1)
def haproxy_texts(site: Site) -> Mapping[str, str]:
    """Node -> its haproxy.cfg."""
    return {node.name: haproxy.emit(haproxy_config.document(site, node)) for node in site.cluster.controllers}


def keepalived_text(site: Site, node: Node) -> str:
    """keepalived.conf of ``node``."""
    return keepalived.emit(keepalived_config.document(site, node))


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Everything that HAProxy and Keepalived on ``node`` read and run."""
    scripts = (ADDRESSES_SCRIPT, keepalived_config.ALIVE_SCRIPT, keepalived_config.STATE_SCRIPT)
    return (
        NodeFile(HAPROXY, haproxy_text(site, node).encode()),
        NodeFile(HAPROXY_DROP_IN, systemd.emit(_haproxy_drop_in()).encode()),
        NodeFile(KEEPALIVED, keepalived_text(site, node).encode()),
        NodeFile(KEEPALIVED_DROP_IN, systemd.emit(_keepalived_drop_in(site, node)).encode()),
        *(script("loadbalancer", path) for path in scripts),
        script("loadbalancer", haproxy_config.ONE_MEMBER_SCRIPT, 0o644),
    )


def prepare_command(site: Site, node: Node) -> tuple[str, ...]:
    """Notes on the node the interfaces that keepalived.conf includes."""
    networks = dict.fromkeys(vip.network for vip in _all_vips(site, node))
    return (ADDRESSES_SCRIPT, "prepare", *(f"{network}={node.addresses[network]}" for network in networks))


def _all_vips(site: Site, node: Node) -> tuple[Vip, ...]:
    return tuple(each for vip in keepalived_config.vips_of(site, node)
                 for each in (vip, *keepalived_config.followers(site, vip)))


def try_keepalived_command(path: str) -> tuple[str, ...]:
    """Ends with 0 where Keepalived accepts the file, and with 5 where not.

    In a test, Keepalived 2.2.7 takes itself for a child that has lost its parent unless that has number 0,
    and ends itself by SIGTERM whatever the file holds. In a process namespace of its own it has.
    """
    return ("/usr/bin/unshare", "--pid", "--fork", _KEEPALIVED, "--config-test", f"--use-file={path}")


def _haproxy_drop_in() -> systemd.Document:
    """Debian's unit restarts HAProxy whatever it died of, and reloads only what ``haproxy -c`` accepts."""
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        # Every client goes through it: it must be asked last when memory or processors run short.
        "Service": {"Nice": -10, "OOMScoreAdjust": -500},
    })


def _keepalived_drop_in(site: Site, node: Node) -> systemd.Document:
    """However Keepalived ends, also by ``kill -9``, its VIPs are gone before another node takes them.

    One child is enough (``--vrrp``), and when it dies everything ends (``--dont-respawn``): systemd then
    takes the addresses away and starts afresh, where a new child would know nothing of the old one's. Who
    hangs runs no check of HAProxy any more, which is what tells systemd that it lives (``haproxy_alive``).
    """
    vips = [str(vip.address) for vip in _all_vips(site, node)]
    release = systemd.command((ADDRESSES_SCRIPT, "release", *vips))
    witnessed = keepalived_config.witnessed(site, node) == keepalived_config.vips_of(site, node)
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        "Service": {
            "ExecStartPre": [release, systemd.command(prepare_command(site, node))],
            "ExecStart": ["", systemd.command((_KEEPALIVED, "--dont-fork", "--dont-respawn", "--vrrp"))],
            "ExecStartPost": "-" + systemd.command(("/bin/sh", "-c", _AHEAD)),
            "LimitRTTIME": "1s",
            "ExecReload": ["", systemd.command(try_keepalived_command(KEEPALIVED)),
                           "/bin/kill -HUP $MAINPID"],
            "ExecStopPost": release,
            "NotifyAccess": "all",
            "WatchdogSec": site.timers.seconds("vrrp.watchdog_witnessed" if witnessed else "vrrp.watchdog"),
            "WatchdogSignal": "SIGKILL",   # whoever stands still hears no other
            "Restart": "always",
            "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "TimeoutStopSec": _STOP_S,
            "Nice": -20,   # where the kernel refuses it real-time scheduling
            "OOMScoreAdjust": -500,
        },
    })
