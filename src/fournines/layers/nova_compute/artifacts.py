"""The files of libvirt, nova-compute and OVN's metadata agent, on each compute."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import launcher, script
from fournines.cluster import sizes
from fournines.cluster.specs.compute_hardware import pci_aliases
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Patch
from fournines.formats import environment, ini, systemd
from fournines.formats.document import notice
from fournines.layers.common import backends, oslo, remote_nodes, service_logs, tls, tls_errors
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import (
    broker,
    ceph_keys,
    encryption,
    hardware,
    host_memory,
    host_preparation,
    migration,
)
from fournines.layers.nova_compute.health import LIBVIRT_UNIT as LIBVIRT_UNIT
from fournines.layers.nova_compute.health import METADATA_UNIT as METADATA_UNIT
from fournines.layers.nova_compute.health import NOVA_UNIT as NOVA_UNIT
from fournines.layers.nova_compute.spec import ComputeSpec

NOVA_FILES = ("/etc/nova/nova-compute.conf", f"/etc/systemd/system/{NOVA_UNIT}",
              ceph_keys.SCRIPT)
METADATA_FILES = ("/etc/neutron/neutron_ovn_metadata_agent.ini", f"/etc/systemd/system/{METADATA_UNIT}")

_RESERVED_DISK_MB = 10 << 10   # for the system and the cache of images
_DBUS_FILE = "/etc/dbus-1/system.d/fournines-libvirt.conf"
_OLD_LOGS_FILE = "/etc/tmpfiles.d/fournines-libvirt.conf"
_LOCAL_OVSDB = f"tcp:127.0.0.1:{backends.OVSDB_LOCAL_PORT}"
# Ceilometer learns an instance's vCPUs and memory only from notifications.
_USAGE_AUDIT: oslo.Section = {"instance_usage_audit": True, "instance_usage_audit_period": "hour"}


def files(site: Site, spec: ComputeSpec, node: Node) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on one compute."""
    return (*_libvirt(site), *_nova(site, spec, node), *_metadata(site, node), *migration.files(site, node),
            *encryption.files(site, node), *service_logs.files(site.cluster, "nova"),
            *service_logs.files(site.cluster, "neutron"), *tls_errors.files(site.cluster, "nova"))


def libvirt_files(site: Site) -> tuple[str, str]:
    """libvirtd's configuration, and the environment file of its packaged unit."""
    return "/etc/libvirt/libvirtd.conf", f"{site.distribution.layout.environment_files}/libvirtd"


def _libvirt(site: Site) -> tuple[NodeFile, ...]:
    # Migration is refused between hosts with one UUID, and some mainboards all report the same.
    config = notice() + 'host_uuid_source = "machine-id"\n'
    # Without its default --timeout, libvirtd keeps running while it is idle.
    arguments = environment.emit(environment.document({"LIBVIRTD_ARGS": ""}))
    # libvirt asks systemd about all guests that resume at boot at once, and D-Bus allows 128 pending replies.
    bus = (f"<!--\n{notice()}-->\n<busconfig>\n"
           '  <limit name="max_replies_per_connection">4096</limit>\n</busconfig>\n')
    # libvirt keeps the log of every instance that ever ran here. virtlogd's own limit would need its restart.
    old_logs = notice() + "e /var/log/libvirt/qemu - - - m:180d\ne /var/log/swtpm/libvirt/qemu - - - m:180d\n"
    paths = libvirt_files(site)
    return (NodeFile(paths[0], config.encode()), NodeFile(paths[1], arguments.encode()),
            NodeFile(_DBUS_FILE, bus.encode()), NodeFile(_OLD_LOGS_FILE, old_logs.encode()))


def _nova(site: Site, spec: ComputeSpec, node: Node) -> tuple[NodeFile, ...]:
    """It reads this one file. A compute must not have the database credentials of nova.conf."""
    config, unit, secret_script = NOVA_FILES
    secrets = ["+" + systemd.command(ceph_keys.defining(site.cluster, user))
               for user in ceph_keys.users(site.cluster)]
    permitted = ["+" + systemd.command(remote_nodes.MAY_START_NOVA)] if site.cluster.remote_nodes else []
    pages = spec.hardware_of(node.name).huge_pages
    reserve = ["-+" + systemd.command(host_preparation.reserve_command(pages))] if pages else []
    patched = nova_patches(site)
    command = (patched[0].path if patched else site.release.program("nova-compute"),
               f"--config-file={config}")
    service = {"User": "nova", "Group": "nova", "WorkingDirectory": "~",
               **oslo.rpc_server(site, node, "nova", site.release.compute_variables),
               "ExecStartPre": [*permitted, *secrets, *reserve],
               "ExecStart": systemd.command(command)}
    return (NodeFile(config, ini.emit(_nova_config(site, spec, node)).encode(), 0o640, "root", "nova",
                     secret=True),
            # libvirt-guests shuts the guests down with the host. If Nova saw that, it would not resume them.
            unit_file(site, unit, "OpenStack Compute hypervisor agent", LIBVIRT_UNIT, service,
                      stops_before=("libvirt-guests.service",)),
            script("nova_compute", secret_script), *patched)


def nova_patches(site: Site) -> tuple[NodeFile, ...]:
    """The script that runs in the place of nova-compute, if the release needs one."""
    is_patched = Patch.NOVA_COMPUTE in site.release.patches
    return (launcher("nova_compute", site.release.program("nova-compute")),) if is_patched else ()


@lru_cache(maxsize=1)   # it reads all computes, and each of them needs it
def _pci_aliases(site: Site) -> tuple[str, ...]:
    return pci_aliases(site.cluster)


def _nova_config(site: Site, spec: ComputeSpec, node: Node) -> ini.Document:
    cluster = site.cluster
    messaging = oslo.messaging(site, broker.NOVA)
    hypervisor = spec.hypervisor_of(node.name)
    emulated: oslo.Section = {"cpu_mode": "none", "tb_cache_size": 64} if hypervisor == "qemu" else {}
    return ini.oslo(hardware.with_options(spec.hardware_of(node.name), _pci_aliases(site), {
        "DEFAULT": {
            "use_stderr": True,
            "host": node.name,
            "my_ip": node.management,
            "state_path": migration.STATE_PATH,
            "compute_driver": "libvirt.LibvirtDriver",
            **(_USAGE_AUDIT if "ceilometer" in cluster.specs.api.services else {}),
            "resume_guests_state_on_host_boot": True,
            "reserved_host_memory_mb": host_memory.reserved_mb(cluster, spec, node),
            **({"reserved_host_disk_mb": _RESERVED_DISK_MB} if spec.disks == "local" else {}),
            # 15 minutes instead of 3 for a boot volume, which Cinder must convert unless its image is raw.
            "block_device_allocate_retries": 300,
            # Off since 2025.1. Attaching a port drops the MTU of an instance's other ports from that cache,
            # and libvirt then refuses its live migration. Each run refreshes one instance.
            "heal_instance_info_cache_interval": sizes.HEAL_CACHE_S.of(cluster),
            **({"update_resources_interval": sizes.UPDATE_RESOURCES_S.of(cluster),
                "report_interval": sizes.NOVA_REPORT_S.of(cluster),
                "service_down_time": sizes.NOVA_DOWN_S.of(cluster)} if sizes.is_large(cluster) else {}),
            **messaging["DEFAULT"],
        },
        "libvirt": {
            "virt_type": hypervisor,
            **emulated,
            **_disks(cluster),
            "hw_disk_discard": "unmap",
            # Otherwise a q35 guest has room for only one or two more volumes or ports.
            "num_pcie_ports": 16,
            # Slows a guest that changes memory faster than it is copied. Post-copy would lose the guest if
            # either host or the network failed meanwhile.
            "live_migration_permit_auto_converge": True,
            "live_migration_uri": migration.URI,
            "live_migration_inbound_addr": node.management,
            "migration_inbound_addr": node.management,
            **({"live_migration_with_native_tls": True} if backends.uses_tls(cluster) else {}),
        },
        "os_vif_ovs": {"ovsdb_connection": _LOCAL_OVSDB},
        "oslo_concurrency": {"lock_path": "/var/lib/nova/locks"},
        "oslo_messaging_notifications": oslo.notifications(cluster),
        "oslo_messaging_rabbit": messaging["oslo_messaging_rabbit"],
        "upgrade_levels": {"compute": "auto"},
        "workarounds": {
            # The directory that an evacuation leaves behind would keep the instance from migrating back.
            "ensure_libvirt_rbd_instance_dir_cleanup": True,
            # Nova's comparison refuses hosts that can run the guest. libvirt compares the CPUs itself.
            **({"skip_cpu_compare_on_dest": True} if hypervisor == "kvm" else {}),
        },
        **dict(_consoles(site, spec, node)),
        **oslo.nova_clients(site, oslo.compute_user(cluster)),
    }))


def _disks(cluster: Cluster) -> oslo.Section:
    if backends.has_local_disks(cluster):
        return {"images_type": "qcow2"}
    user = backends.ceph_user(cluster, "nova")
    return {"images_type": "rbd", "images_rbd_pool": backends.ceph_pool(cluster, backends.DISKS_POOL),
            "images_rbd_ceph_conf": backends.CEPH_CONFIG, "rbd_user": user,
            "rbd_secret_uuid": backends.libvirt_secret(cluster, user)}


def _consoles(site: Site, spec: ComputeSpec, node: Node) -> Iterator[tuple[str, oslo.Section]]:
    """``[vnc]`` keeps its address when it is disabled, for the migration of instances that still have it."""
    cluster = site.cluster
    proxy = f"{cluster.tls.scheme}://{cluster.tenant_vip.host}"
    listening: oslo.Section = {"server_listen": node.management,
                               "server_proxyclient_address": node.management}
    yield "vnc", {**listening,
                  "novncproxy_base_url": f"{proxy}:{backends.CONSOLE_PORT}{backends.CONSOLE_PAGE}",
                  **({} if "novnc" in spec.consoles else {"enabled": False})}
    if "spice" in spec.consoles:
        # With the agent, Nova gives a guest no USB tablet, and one without spice-vdagent loses its pointer.
        yield "spice", {"enabled": True, **listening, "agent_enabled": False,
                        "html5proxy_base_url": f"{proxy}:{backends.SPICE_PORT}{backends.SPICE_PAGE}"}


def _metadata(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """It runs as root, as Debian's unit does, because it creates a network namespace for each network."""
    config, unit = METADATA_FILES
    cluster = site.cluster
    document = ini.oslo({
        "DEFAULT": {
            "use_stderr": True,
            "host": node.name,
            "state_path": "/var/lib/neutron",
            "nova_metadata_host": cluster.service_vip.host,
            "nova_metadata_port": backends.METADATA_PORT,
            **({"nova_metadata_protocol": "https"} if cluster.tls.scheme == "https" else {}),
            "metadata_proxy_shared_secret": site.secret(backends.METADATA_SECRET),
        },
        "agent": {"root_helper": "env"},
        "oslo_concurrency": {"lock_path": "/var/lib/neutron/lock"},
        "ovn": {"ovn_sb_connection": backends.chassis_remotes(cluster, node),
                "ovsdb_probe_interval": sizes.OVN_PROBE_MS.of(cluster),
                **oslo.ovn_tls(cluster, tls.of_chassis(node), "sb")},
        "ovs": {"ovsdb_connection": _LOCAL_OVSDB},
    })
    command = (site.release.program("neutron-ovn-metadata-agent"), f"--config-file={config}")
    service = {"ExecStart": systemd.command(command)}
    return (NodeFile(config, ini.emit(document).encode(), 0o600, secret=True),
            unit_file(site, unit, "OpenStack Networking OVN metadata agent", "ovn-controller.service",
                      service))


def unit_file(site: Site, path: str, description: str, after: str,
              service: Mapping[str, systemd.Value], stops_before: tuple[str, ...] = ()) -> NodeFile:
    """Replaces Debian's unit, which starts after a local database and broker, and gives up on failure."""
    project = path.rpartition("/")[2].partition("-")[0]
    document = systemd.document({
        "Unit": {"Description": f"{description} (written by Fournines)",
                 "After": " ".join(("network-online.target fournines-ovn-chassis.service", after,
                                    *stops_before)),
                 "Wants": f"network-online.target {after}", "StartLimitIntervalSec": 0},
        "Service": service_logs.with_logging(site.cluster, project, {
            **service, **site.release.unit_settings_of(project), "Restart": "always", "RestartSec": 5,
            "LimitNOFILE": 65535}),
        "Install": {"WantedBy": "multi-user.target"},
    })
    return NodeFile(path, systemd.emit(document).encode())
