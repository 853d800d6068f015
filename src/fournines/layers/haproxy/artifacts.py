"""The files of HAProxy and Keepalived on each controller."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Node, Vip
from fournines.formats import haproxy, keepalived, systemd
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import CHECK_NICE
from fournines.layers.haproxy import haproxy_config, keepalived_config

HAPROXY_UNIT, KEEPALIVED_UNIT = "haproxy.service", "keepalived.service"
HAPROXY, KEEPALIVED = "/etc/haproxy/haproxy.cfg", "/etc/keepalived/keepalived.conf"
HAPROXY_DROP_IN = f"/etc/systemd/system/{HAPROXY_UNIT}.d/fournines.conf"
KEEPALIVED_DROP_IN = f"/etc/systemd/system/{KEEPALIVED_UNIT}.d/fournines.conf"
ADDRESSES_SCRIPT = "/usr/lib/fournines/vip_addresses.py"
HAPROXY_FILES = (HAPROXY, HAPROXY_DROP_IN)
KEEPALIVED_FILES = (KEEPALIVED, KEEPALIVED_DROP_IN)

_KEEPALIVED = "/usr/sbin/keepalived"
# Real-time priority, so that adverts go out on a busy node. Keepalived's own vrrp_rt_priority does not work:
# a reload lowers the limit again, and in a container, which cannot raise it, the process is killed.
_REAL_TIME = 'exec chrt --rr --reset-on-fork --pid 20 "$(pgrep --parent "$MAINPID")"'
_STOP_S = 5


def haproxy_text(site: Site, node: Node) -> str:
    """haproxy.cfg of ``node``."""
    return haproxy_texts(site)[node.name]


@lru_cache(maxsize=1)
def haproxy_texts(site: Site) -> Mapping[str, str]:
    """haproxy.cfg by node name."""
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
        *(script("haproxy", path) for path in scripts),
        *(script("haproxy", path, 0o644) for path in haproxy_config.LUA_SCRIPTS),
    )


def prepare_command(site: Site, node: Node) -> tuple[str, ...]:
    """The command that writes the interface files which keepalived.conf includes."""
    networks = dict.fromkeys(vip.network for vip in _all_vips(site, node))
    return (ADDRESSES_SCRIPT, "prepare", *(f"{network}={node.addresses[network]}" for network in networks))


def _all_vips(site: Site, node: Node) -> tuple[Vip, ...]:
    return tuple(each for vip in keepalived_config.vips_of(site, node)
                 for each in (site.free_vips[vip.name], *keepalived_config.followers(site, vip)))


def try_keepalived_command(path: str) -> tuple[str, ...]:
    """The command that exits with 0 if Keepalived accepts the file, and with 5 if not.

    In test mode, Keepalived 2.2.7 ends itself with SIGTERM unless its parent has PID 0. That is the case in a
    new PID namespace."""
    return ("/usr/bin/unshare", "--pid", "--fork", _KEEPALIVED, "--config-test", f"--use-file={path}")


def _haproxy_drop_in() -> systemd.Document:
    """Debian's unit already restarts HAProxy after any exit, and validates before a reload."""
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        # Every client depends on it, so it must be the last to suffer when memory or CPU run short.
        "Service": {"Nice": CHECK_NICE, "OOMScoreAdjust": -500},
    })


def _keepalived_drop_in(site: Site, node: Node) -> systemd.Document:
    """However Keepalived ends, even by ``kill -9``, its VIPs are removed before another node takes them.

    It has one child (``--vrrp``) and exits with it (``--dont-respawn``), because a new child would not know
    the old one's addresses. systemd then removes them and restarts it. ``haproxy_alive`` feeds the watchdog,
    so a hung Keepalived, which starts no checks, is killed."""
    vips = [str(vip.address) for vip in _all_vips(site, node)]
    release = systemd.command((ADDRESSES_SCRIPT, "release", *vips))
    has_quorum_daemon = keepalived_config.quorum_vips(site, node) == keepalived_config.vips_of(site, node)
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        "Service": {
            "ExecStartPre": [release, systemd.command(prepare_command(site, node))],
            "ExecStart": ["", systemd.command((_KEEPALIVED, "--dont-fork", "--dont-respawn", "--vrrp"))],
            "ExecStartPost": "-" + systemd.command(("/bin/sh", "-c", _REAL_TIME)),
            "LimitRTTIME": "1s",
            "ExecReload": ["", systemd.command(try_keepalived_command(KEEPALIVED)),
                           "/bin/kill -HUP $MAINPID"],
            "ExecStopPost": release,
            "NotifyAccess": "all",
            "WatchdogSec": site.timers.seconds("vrrp.watchdog_witnessed" if has_quorum_daemon
                                               else "vrrp.watchdog"),
            "WatchdogSignal": "SIGKILL",   # a stopped process handles no other signal
            "Restart": "always",
            "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "TimeoutStopSec": _STOP_S,
            "Nice": -20,   # in case real-time scheduling is refused
            "LimitNICE": CHECK_NICE,   # for its check, which runs as nobody
            "OOMScoreAdjust": -500,
        },
    })
