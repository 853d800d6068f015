"""The files of the images layer: glusterd's configuration, the mount, and the brick watchdog.

The watchdog does not use ``gluster volume start force``. That needs the lock of every glusterd, and would
also start bricks that an operator stopped.
"""

from __future__ import annotations

import json
from math import ceil

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Patch
from fournines.formats import systemd
from fournines.formats.document import notice, writable
from fournines.layers.common.daemon_unit import daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import ACTIVE_PASSIVE
from fournines.layers.glusterfs.spec import ImagesSpec

VOLUME, MOUNT, OWNER = "images", "/var/lib/glance/images", "glance"
COPIES = 3
GLUSTERD_FILE = "/etc/glusterfs/glusterd.vol"
GLUSTERD_UNIT, MOUNT_UNIT = "glusterd.service", "fournines-images.service"
GLUSTERD_DROP_IN = f"/etc/systemd/system/{GLUSTERD_UNIT}.d/fournines.conf"
SCRIPT = "/usr/lib/fournines/images_volume.py"
SETTINGS_FILE = "/etc/fournines/images.json"
WATCHDOG_UNIT, WATCHDOG = "fournines-copy-guard.service", "/usr/lib/fournines/copy_guard.py"
WATCHDOG_FILES = (f"/etc/systemd/system/{WATCHDOG_UNIT}", WATCHDOG)
PORTS = (49152, 49251)   # of the bricks; lower ones may be taken as ephemeral ports


def copies(cluster: Cluster) -> tuple[Node, ...]:
    """The nodes with a brick. Further controllers only mount the volume."""
    return cluster.controllers[:COPIES]


def brick(spec: ImagesSpec) -> str:
    """A subdirectory, so that the brick is missing while its file system is not mounted."""
    return f"{spec.brick}/brick"


def directories(spec: ImagesSpec) -> tuple[NodeDirectory, ...]:
    """The directories on a node with a brick."""
    return (NodeDirectory(spec.brick, 0o750),)


def files(site: Site, spec: ImagesSpec, node: Node) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on one controller."""
    settings = {"volume": VOLUME, "mount": MOUNT, "owner": OWNER, "brick": brick(spec)}
    return (
        NodeFile(GLUSTERD_FILE, glusterd(node).encode()),
        NodeFile(GLUSTERD_DROP_IN, systemd.emit(glusterd_drop_in(site, spec)).encode()),
        NodeFile(f"/etc/systemd/system/{MOUNT_UNIT}", systemd.emit(mount_unit(site, node)).encode()),
        NodeFile(SETTINGS_FILE, (json.dumps(settings, indent=1) + "\n").encode()),
        script("glusterfs", SCRIPT),
        *((_watchdog_unit(site),
           script("glusterfs", WATCHDOG))
          if node in copies(site.cluster) else ()))


def glusterd(node: Node) -> str:
    """glusterd.vol: management and bricks listen on the replication network only."""
    options = {
        "working-directory": "/var/lib/glusterd",
        "transport-type": "socket",
        "transport.socket.keepalive-time": "10",
        "transport.socket.keepalive-interval": "2",
        "transport.socket.read-fail-log": "off",
        "transport.socket.listen-port": "24007",
        "transport.socket.bind-address": str(node.replication),
        "ping-timeout": "0",
        "event-threads": "1",
        "base-port": str(PORTS[0]),
        "max-port": str(PORTS[1]),
    }
    lines = [f"    option {name} {writable(value, GLUSTERD_FILE, refuse=' #')}\n"
             for name, value in options.items()]
    return notice() + "volume management\n    type mgmt/glusterd\n" + "".join(lines) + "end-volume\n"


def volume_options(site: Site) -> dict[str, str]:
    """``gluster volume set``: name to value, as glusterd stores them."""
    ping_s = site.timers.seconds("images.ping_timeout")
    # After a takeover, Glance cannot start while its mount still waits for the fenced node.
    takes_over = site.cluster.pattern("api") == ACTIVE_PASSIVE
    keepalive_s = ceil(ping_s / (4 if takes_over else 2))
    return {
        # Reads and writes block for this long when a brick goes silent.
        "network.ping-timeout": f"{ping_s:g}",
        # Gluster pings only while a request waits. The kernel's probes find a dead node before the first one.
        **dict.fromkeys(("client.keepalive-time", "client.keepalive-interval"), str(keepalive_s)),
        "client.keepalive-count": "2",
        # An idle self-heal daemon misses a brief outage, and by default crawls only every ten minutes.
        "cluster.heal-timeout": f"{site.timers.seconds('images.heal_interval'):g}",
        # Writes need a majority of the bricks, so two halves can never both be written.
        "cluster.quorum-type": "auto",
        # When Glance closes a file and activates the image, the data must be on the bricks.
        "performance.flush-behind": "off",
        "auth.allow": ",".join(str(node.replication) for node in site.cluster.controllers),
    }


def glusterd_drop_in(site: Site, spec: ImagesSpec) -> systemd.Document:
    """Restart without the package's limit of six attempts.

    It must not wait for network-online.target. The package orders glusterd before that, and systemd broke the
    cycle by sometimes not starting glusterd."""
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0, "RequiresMountsFor": spec.brick},
        "Service": {"Restart": "on-failure", "RestartSec": site.timers.seconds("systemd.restart_delay")}})


def _watchdog_unit(site: Site) -> NodeFile:
    """It runs as root, for systemctl."""
    return daemon_unit(site, WATCHDOG_UNIT, "Restarts glusterd when this node's brick has died",
                       (WATCHDOG, VOLUME), after=GLUSTERD_UNIT)


def mount_unit(site: Site, node: Node) -> systemd.Document:
    """The mount is a service, because systemd never retries a .mount unit. Any node can serve the volume
    file, and the local one is tried first."""
    others = [each for each in copies(site.cluster) if each != node]
    servers = [node, *others] if node in copies(site.cluster) else others
    # Stock Glance never calls fsync, so an image would be acknowledged before it is on the disks.
    sync = () if Patch.GLANCE in site.release.patches else ("--fuse-mountopts=sync",)
    client = ["/usr/sbin/glusterfs", "--no-daemon", "--process-name", "fuse", *sync,
              *(f"--volfile-server={each.replication}" for each in servers), f"--volfile-id=/{VOLUME}", MOUNT]
    before = ["network-online.target", GLUSTERD_UNIT]
    return systemd.document({
        "Unit": {"Description": "The images of the cluster, the same on every node",
                 "Wants": before, "After": before,
                 "Before": "glance-api.service", "StartLimitIntervalSec": 0},
        "Service": {
            "ExecStartPre": systemd.command(["/usr/bin/python3", SCRIPT, "prepare"]),
            "ExecStart": systemd.command(client),
            "ExecStartPost": systemd.command(["/usr/bin/python3", SCRIPT, "ready"]),
            "ExecStopPost": systemd.command(["/usr/bin/python3", SCRIPT, "prepare"]),
            "Restart": "always",
            "RestartSec": site.timers.seconds("systemd.restart_delay"),
        },
        "Install": {"WantedBy": "multi-user.target"}})
