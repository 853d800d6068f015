"""The files of Swift's storage servers, of their rsync daemon and of the mounts."""

from __future__ import annotations

import hashlib
import uuid

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Node
from fournines.formats import ini, systemd
from fournines.formats.document import Scalar, notice
from fournines.layers.common.layer import Site
from fournines.layers.swift.topology import ROOT, RSYNC_PORT, SERVER_PORTS, Device, Topology

RINGS_SCRIPT, DEVICES_SCRIPT = "/usr/lib/fournines/swift_rings.py", "/usr/lib/fournines/swift_devices.py"
SWIFT_CONF, LAYOUT = "/etc/swift/swift.conf", "/etc/swift/fournines-layout.json"
RINGS = "/var/lib/fournines/swift"
RINGS_ARCHIVE = f"{RINGS}/rings.zip"
RSYNC_UNIT, RSYNC_CONF = "fournines-swift-rsync.service", "/etc/swift/fournines-rsyncd.conf"
RSYNC_UNIT_FILE = f"/etc/systemd/system/{RSYNC_UNIT}"
HASH_SECRETS = {"swift_hash_path_prefix": "swift.hash-prefix", "swift_hash_path_suffix": "swift.hash-suffix"}
"""They determine where every object is stored, so they must never change."""

DAEMONS = {"account": ("replicator", "auditor", "reaper"), "container": ("replicator", "auditor", "updater"),
           "object": ("replicator", "auditor", "updater")}
UNUSED_UNITS = ("swift-container-reconciler.service", "swift-container-sharder.service",
                "swift-container-sync.service", "swift-object-reconstructor.service")
"""For several storage policies, sharding, container sync and erasure coding. Their packages enable them."""


def server_unit(kind: str) -> str:
    """The unit of the account, container or object server."""
    return f"swift-{kind}.service"


def daemon_units(kind: str) -> tuple[str, ...]:
    """The units of the background daemons that share a server's configuration."""
    return tuple(f"swift-{kind}-{daemon}.service" for daemon in DAEMONS[kind])


def config_path(kind: str) -> str:
    """The configuration of a server and its daemons."""
    return f"/etc/swift/{kind}-server.conf"


def unit_path(unit: str) -> str:
    """Where a unit is written if no package has it."""
    return f"/etc/systemd/system/{unit}"


def drop_in_path(unit: str) -> str:
    """Where a unit's drop-in is written."""
    return f"/etc/systemd/system/{unit}.d/fournines.conf"


def file_system_id(site: Site, node: Node, device: Device) -> str:
    """The UUID of a device's file system. It marks the device as this cluster's, and mounts it even if the
    kernel gives it another name."""
    seed = f"{site.secret(HASH_SECRETS['swift_hash_path_prefix'])} {node.name} {device.name}"
    return str(uuid.UUID(bytes=hashlib.sha256(seed.encode()).digest()[:16], version=4))


def swift_conf(site: Site) -> NodeFile:
    """The same on every node. Swift reads this one file with Python's plain interpolation."""
    hashes = {option: site.secret(name).replace("%", "%%") for option, name in HASH_SECRETS.items()}
    document = ini.paste({"swift-hash": hashes, "storage-policy:0": {"name": "Policy-0", "default": True},
                          # Access rules need the catalog, which keystonemiddleware puts into one header.
                          "swift-constraints": {"max_header_size": 32768}})
    return NodeFile(SWIFT_CONF, ini.emit(document).encode(), 0o640, "root", "swift", secret=True)


def directories(swift: Topology, node: Node) -> tuple[NodeDirectory, ...]:
    """Mount points are left to systemd. They belong to root, so nothing is written below a missing device."""
    if node not in swift.storage:
        return (NodeDirectory(RINGS),)
    return (NodeDirectory(RINGS), NodeDirectory(ROOT),
            *(NodeDirectory(device.directory, 0o750, "swift", "swift")
              for device in swift.devices(node) if not device.path))


def files(site: Site, swift: Topology, node: Node) -> tuple[NodeFile, ...]:
    """The files of a controller, a storage node, or a node that is both."""
    found = [swift_conf(site), script("swift", RINGS_SCRIPT), NodeFile(RSYNC_CONF, _rsyncd(swift, node)),
             _rsync_unit(site, node)]
    if node in swift.controllers:
        found.append(NodeFile(LAYOUT, swift.layout()))
    if node in swift.storage:
        found += [script("swift", DEVICES_SCRIPT),
                  *(_mount_unit(site, node, device) for device in swift.devices(node) if device.path)]
        for kind in SERVER_PORTS:
            found += [NodeFile(config_path(kind), ini.emit(_server(site, swift, node, kind)).encode()),
                      *(_drop_in(site, unit) for unit in (server_unit(kind), *daemon_units(kind))),
                      *(_unit(site, kind, unit) for unit in (server_unit(kind), *daemon_units(kind))
                        if site.release.environment)]
    return tuple(found)


def _server(site: Site, swift: Topology, node: Node, kind: str) -> ini.Document:
    daemons: dict[str, dict[str, Scalar]] = {f"{kind}-{daemon}": {"log_name": f"swift-{kind}-{daemon}"}
                                             for daemon in DAEMONS[kind]}
    daemons[f"{kind}-replicator"]["rsync_module"] = f"rsync://{{replication_ip}}:{RSYNC_PORT}/{kind}"
    return ini.paste({
        "DEFAULT": {
            "bind_ip": node.management,
            "bind_port": SERVER_PORTS[kind],
            # A worker blocks while it waits for a disk, so a slow device must not hold the only one.
            "workers": 1 if swift.spec.plain_directory else 8,
            "devices": ROOT,
            "mount_check": not swift.spec.plain_directory,
            # The proxy passes an upload on as it arrives, with the client's pauses.
            "client_timeout": round(site.timers.seconds("haproxy.api.client")),
            "log_name": f"swift-{kind}-server",
            "log_requests": False,   # the proxies log them
        },
        "pipeline:main": {"pipeline": f"healthcheck recon {kind}-server"},
        f"app:{kind}-server": {"use": f"egg:swift#{kind}"},
        "filter:healthcheck": {"use": "egg:swift#healthcheck"},
        "filter:recon": {"use": "egg:swift#recon"},
        **daemons,
    })


def _restart(site: Site) -> dict[str, Scalar]:
    return {"Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay")}


def _unit(site: Site, kind: str, unit: str) -> NodeFile:
    program = f"swift-{kind}-server" if unit == server_unit(kind) else unit.removesuffix(".service")
    document = systemd.document({
        "Unit": {"Description": f"OpenStack Object Storage {program} (written by Fournines)",
                 "After": "network-online.target", "Wants": "network-online.target"},
        "Service": {"User": "swift", "Group": "swift", "WorkingDirectory": "~", "CacheDirectory": "swift",
                    "ExecStart": systemd.command((site.release.program(program), config_path(kind))),
                    **site.release.unit_settings_of("swift"), "LimitNOFILE": 65535},
        "Install": {"WantedBy": "multi-user.target"}})
    return NodeFile(unit_path(unit), systemd.emit(document).encode())


def _drop_in(site: Site, unit: str) -> NodeFile:
    document = systemd.document({"Unit": {"StartLimitIntervalSec": 0}, "Service": _restart(site)})
    return NodeFile(drop_in_path(unit), systemd.emit(document).encode())


def _mount_unit(site: Site, node: Node, device: Device) -> NodeFile:
    """With nofail, a dead disk does not delay the boot. Swift serves from the others."""
    document = systemd.document({
        "Unit": {"Description": f"Swift device {device.name} (written by Fournines)"},
        "Mount": {"What": f"/dev/disk/by-uuid/{file_system_id(site, node, device)}",
                  "Where": device.directory, "Type": "xfs", "Options": "noatime,nofail"},
        "Install": {"WantedBy": "local-fs.target"}})
    return NodeFile(f"/etc/systemd/system/{device.mount_unit}", systemd.emit(document).encode())


def _rsyncd(swift: Topology, node: Node) -> bytes:
    """rsync reads it for every connection, so a new node is admitted without a restart."""
    def module(name: str, path: str, peers: tuple[Node, ...], *lines: str) -> str:
        allowed = " ".join(str(peer.management) for peer in peers)
        return "".join(f"{line}\n" for line in ("", f"[{name}]", f"path = {path}", f"hosts allow = {allowed}",
                                                *lines))

    modules = [module("rings", RINGS, swift.nodes)] if node in swift.controllers else []
    modules += [module(kind, ROOT, swift.storage, "read only = no", "max connections = 25",
                       f"lock file = /run/fournines-swift-rsync/{kind}.lock")
                for kind in SERVER_PORTS if node in swift.storage]
    return (notice() + "use chroot = no\nreverse lookup = no\ntimeout = 600\n" + "".join(modules)).encode()


def _rsync_unit(site: Site, node: Node) -> NodeFile:
    command = ("/usr/bin/rsync", "--daemon", "--no-detach", f"--config={RSYNC_CONF}",
               f"--address={node.management}", f"--port={RSYNC_PORT}")
    document = systemd.document({
        "Unit": {"Description": "rsync for Swift's replicators and rings (written by Fournines)",
                 "After": "network-online.target", "Wants": "network-online.target",
                 "StartLimitIntervalSec": 0},
        "Service": {"User": "swift", "Group": "swift", "ExecStart": systemd.command(command),
                    "SuccessExitStatus": 20,   # its exit code after SIGTERM
                    "RuntimeDirectory": "fournines-swift-rsync", "NoNewPrivileges": True, **_restart(site)},
        "Install": {"WantedBy": "multi-user.target"}})
    return NodeFile(RSYNC_UNIT_FILE, systemd.emit(document).encode())
