"""The files of a built-in Ceph cluster: ceph.conf, keyrings and drop-ins for the stock units."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.timers import Timers
from fournines.cluster.timers.ceph import OF_CLIENTS, OF_SERVERS, PREFIX
from fournines.cluster.timers.definition import Definition
from fournines.cluster.topology import Cluster, Node
from fournines.formats import systemd
from fournines.formats.document import Scalar, notice, text_of, writable
from fournines.layers.ceph import trees, users
from fournines.layers.ceph.topology import MIN_SIZE, REPLICAS, Topology
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import ENGINE_NICE

CONFIG = "/etc/ceph/ceph.conf"
SETUP, QUERY = "/usr/lib/fournines/ceph_setup.py", "/usr/lib/fournines/ceph_query.py"
CREATE_POOL = "/usr/lib/fournines/ceph_pool.py"
KEYS = "/usr/lib/fournines/ceph_keys.py"
BOOTSTRAP_KEYRING = "/etc/fournines/ceph.mon.keyring"
OSD_FILE = "/srv/fournines/ceph/block"
RESTART_DELAY_S = 3
_MONITOR_BACKOFF_S = 0.05

Options = Mapping[str, Scalar]

# Without these, daemons and clients accept both modes. So one node after the other can take them, and a
# client that started earlier changes to the secure mode when it reconnects.
_SECURE: Options = {f"ms_{peer}_mode": "secure"
                    for peer in ("client", "service", "cluster", "mon_client", "mon_service", "mon_cluster")}
# For every server of a lab. Its disk is that of a workstation, and one stall would be a warning for a day.
_SHARED_DISK: Options = {"mon_data_avail_warn": 10, "bluestore_slow_ops_warn_lifetime": 60,
                         "bdev_stalled_read_warn_lifetime": 60}
# For file-backed OSDs, where several nodes share one small host.
_LAB: Options = {
    "osd_memory_target": 896 << 20,   # the smallest that Ceph accepts
    "mon_memory_target": 512 << 20,
    "osd_pool_default_pg_autoscale_mode": "off",
    # mClock would benchmark the shared disk at each first start and throttle to the result.
    "osd_op_queue": "wpq",
    "osd_mclock_skip_benchmark": True,
    "osd_op_num_shards": 1,
    "osd_op_num_threads_per_shard": 2,
    "osd_recovery_sleep_hdd": 0,
    "ms_async_op_threads": 1,
}
_UNUSED_MODULES = ("alerts influx insights localpool mirroring nfs osd_perf_query osd_support prometheus "
                   "restful selftest snap_schedule stats telegraf test_orchestrator zabbix")


def _lab_options(cluster: Cluster) -> Options:
    """A manager imports every installed module, even a disabled one, unless it is listed."""
    unused = _UNUSED_MODULES.replace(" prometheus", "") if backends.is_monitored(cluster) else _UNUSED_MODULES
    return {**_LAB, "mgr_disabled_modules": unused}


def monitor_addresses(node: Node, network: str = "management") -> str:
    """A monitor's address vector."""
    return f"[v2:{node.addresses[network]}:3300,v1:{node.addresses[network]}:6789]"


def _subnets(cluster: Cluster, network: str) -> str:
    return ",".join(map(str, cluster.networks[network].subnets))


def _timers(timers: Timers, definitions: Iterable[Definition]) -> Options:
    return {each.name.removeprefix(PREFIX): f"{timers.seconds(each.name):g}" for each in definitions}


def config(site: Site, ceph: Topology, node: Node) -> str:
    """ceph.conf. Addresses are explicit, because a daemon that chose by network could pick a VIP."""
    cluster, network = site.cluster, ceph.spec.public_network
    shared: dict[str, Scalar] = {
        "fsid": ceph.fsid,
        "mon_host": " ".join(monitor_addresses(cluster.node(name), network) for name in ceph.monitors),
        **dict.fromkeys(("auth_cluster_required", "auth_service_required", "auth_client_required"), "cephx"),
        **(_SECURE if cluster.tls.backends and ceph.spec.secure_mode else {}),
        **_timers(site.timers, OF_CLIENTS)}
    sections: dict[str, Options] = {"global": shared}
    address = node.addresses.get(network)   # a mere client may have none
    public = {"public_addr": str(address)}
    if node.name in ceph.servers:
        is_small = ceph.spec.file_bytes_of(node.name) if node.name in ceph.osds else ceph.has_files
        shared |= {"public_network": _subnets(cluster, network), **_timers(site.timers, OF_SERVERS),
                   "osd_pool_default_size": REPLICAS, "osd_pool_default_min_size": MIN_SIZE,
                   **(_SHARED_DISK if ceph.has_files else {}), **(_lab_options(cluster) if is_small else {})}
    if node.name in ceph.monitors:
        sections["mon"] = {
            **public, "auth_allow_insecure_global_id_reclaim": False,
            # Otherwise each past failure of an OSD lengthens its grace, beyond the recovery target.
            "mon_osd_adjust_heartbeat_grace": False,
            # Peers refuse a rebooted monitor as stale until it has made more connections than before its
            # loss (global_seq in ProtocolV2.cc). Elections repeat meanwhile, and block new clients.
            "ms_initial_backoff": _MONITOR_BACKOFF_S, "ms_max_backoff": _MONITOR_BACKOFF_S,
            "mon_cluster_log_file_level": "info", "mgr_initial_modules": "iostat",
            "osd_crush_chooseleaf_type": 3 if ceph.racks else 1}
        sections["mgr"] = public
    if node.name in ceph.osds:
        replication: Options = {"cluster_addr": str(node.addresses.get("replication", address))}
        if "replication" in node.addresses:
            replication = {**replication, "cluster_network": _subnets(cluster, "replication")}
        sections["osd"] = {**public, **replication,
                           "crush_location": " ".join((*crush_parents(ceph, node.name), f"host={node.name}"))}
    return notice() + "".join(
        f"\n[{name}]\n" + "".join(f"{key} = {writable(text_of(value), CONFIG, refuse='#;')}\n"
                                  for key, value in options.items())
        for name, options in sections.items())


def crush_parents(ceph: Topology, node: str) -> tuple[str, ...]:
    """The CRUSH buckets above a storage node."""
    return ("root=default", *([f"rack={ceph.racks[node]}"] if ceph.racks else []))


def drop_in_path(daemon: str) -> str:
    """``daemon`` is mon, mgr or osd."""
    return f"/etc/systemd/system/ceph-{daemon}@.service.d/fournines.conf"


def _drop_in(daemon: str, config_text: str) -> NodeFile:
    """The stock units give up after a few starts in half an hour. The digest makes a change of ceph.conf,
    which clients and all daemons share, a change of this daemon's files."""
    unit = systemd.emit(systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        "Service": {"Restart": "always", "RestartSec": RESTART_DELAY_S,
                    **({"Environment": f"PYTHONPATH={trees.MANAGER_PATH}"} if daemon == "mgr"
                       else {"Nice": ENGINE_NICE})}}))
    digest = hashlib.sha256(config_text.encode()).hexdigest()[:16]
    return NodeFile(drop_in_path(daemon), f"{unit}\n# Digest of {CONFIG}: {digest}\n".encode())


def directories(ceph: Topology, node: str) -> tuple[NodeDirectory, ...]:
    """The directories of one node that no package creates."""
    if node not in ceph.monitors:
        return ()
    return (NodeDirectory(f"/var/lib/ceph/mgr/ceph-{node}", 0o750, "ceph", "ceph"),)


def _keyring(site: Site, path: str, user: users.User, *, with_caps: bool = False) -> NodeFile:
    return NodeFile(path, user.keyring(site.secrets, with_caps=with_caps).encode(), 0o600, secret=True)


def admin_keyrings(site: Site) -> tuple[NodeFile, NodeFile]:
    """On the monitors' nodes: the one with capabilities, and the one that the tools read."""
    return (_keyring(site, BOOTSTRAP_KEYRING, users.ADMIN, with_caps=True),
            _keyring(site, "/etc/ceph/ceph.client.admin.keyring", users.ADMIN))


def files(site: Site, ceph: Topology, node: Node) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on one node."""
    text = config(site, ceph, node)
    made = [NodeFile(CONFIG, text.encode())]
    if node.name in ceph.servers:
        made += [*(script("ceph", path) for path in (SETUP, QUERY, KEYS)), *trees.files(ceph, node.name)]
    if node.name in ceph.monitors:
        made += [_drop_in("mon", text), _drop_in("mgr", text), *admin_keyrings(site)]
        made += [script("ceph", CREATE_POOL)] if ceph.spec.device_classes else []
    if node.name in ceph.osds:
        made += [_drop_in("osd", text),
                 _keyring(site, "/etc/ceph/ceph.client.fournines.keyring", users.READER),
                 _keyring(site, "/var/lib/ceph/bootstrap-osd/ceph.keyring", users.BOOTSTRAP_OSD)]
    return tuple(made)
