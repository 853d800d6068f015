"""Distribution: one version of an operating system, with the engines that OpenStack runs on."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

Names = tuple[str, ...]


class Patch(StrEnum):
    """A change that Fournines makes to a program's internals. Each fits only the versions that name it."""

    GLANCE = "glance"       # on_node/zed/glance_api.py
    KEYSTONE = "keystone"   # on_node/zed/keystone_wsgi.py
    RABBITMQ = "rabbitmq"   # on_node/zed/rabbitmq_code.erl, _commit.erl and _leaders.erl
    CEILOMETER = "ceilometer"       # on_node/openstack/ceilometer_polling.py
    DESIGNATE = "designate"         # on_node/openstack/designate_central.py
    NOVA_COMPUTE = "nova-compute"   # on_node/nova_compute/nova_compute.py
    NOVA_CONDUCTOR = "nova-conductor"   # on_node/openstack/nova_conductor.py
    NOVA_HOSTNAMES = "nova-hostnames"   # on_node/openstack/nova_hostnames.py
    OCTAVIA = "octavia"             # on_node/openstack/octavia_providers.py


@dataclass(frozen=True, slots=True)
class Layout:
    """The paths, units and accounts that a distribution chooses. The defaults are Debian's.

    Names that upstream chooses, such as ``corosync.service``, are constants in the layers."""

    galera_provider: str = "/usr/lib/galera/libgalera_smm.so"
    memcached_user: str = "memcache"
    uwsgi: str = "/usr/bin/uwsgi_python3"
    environment_files: str = "/etc/default"
    mariadb_includes: str = "/etc/mysql/mariadb.conf.d"
    chrony_unit: str = "chrony.service"
    chrony_config: str = "/etc/chrony/chrony.conf"
    chrony_keys: str = "/etc/chrony/chrony.keys"
    openvswitch_unit: str = "openvswitch-switch.service"
    qemu_user: str = "libvirt-qemu"
    trusted_roots: str = "/usr/local/share/ca-certificates"
    update_trust: str = "update-ca-certificates"
    trust_bundle: str = "/etc/ssl/certs/ca-certificates.crt"
    apache: str = "/usr/sbin/apache2"
    apache_modules: str = "/usr/lib/apache2/modules"
    bind_user: str = "bind"
    bind_config: str = "/etc/bind"
    bind_zones: str = "/var/cache/bind"


@dataclass(frozen=True, slots=True)
class Packages:
    """The packages of each engine or tool that a layer may ask for. The defaults are Debian's."""

    host: Names = ("chrony", "logrotate", "procps", "python3")
    trust_store: Names = ("ca-certificates", "openssl")
    firewall: Names = ("nftables",)
    backup: Names = ("age", "openssl")
    galera: Names = ("mariadb-server", "mariadb-backup", "galera-4", "socat", "python3-pymysql")
    single_database: Names = ("mariadb-server", "python3-pymysql")
    broker: Names = ("rabbitmq-server", "erlang-base")
    cache: Names = ("memcached",)
    glusterfs: Names = ("glusterfs-server", "glusterfs-client")
    load_balancer: Names = ("haproxy", "keepalived")
    wsgi_server: Names = ("python3-pymysql", "uwsgi-plugin-python3")
    pacemaker: Names = ("corosync", "crmsh", "pacemaker", "pacemaker-cli-utils", "resource-agents")
    pacemaker_remote: Names = ("pacemaker-cli-utils", "pacemaker-remote")
    qdevice: Names = ("corosync-qdevice", "libnss3-tools", "openssl")
    qnetd: Names = ("corosync-qnetd", "libnss3-tools", "openssl")
    sbd: Names = ("sbd",)
    ping: Names = ("fping",)
    drbd: Names = ("drbd-utils", "kmod", "udev", "util-linux", "xfsprogs")
    shared_disk: Names = ("util-linux", "xfsprogs")
    ceph_client: Names = ("ceph-common", "python3-rados", "python3-rbd")
    ceph_monitor: Names = ("ceph-base", "ceph-mgr", "ceph-mon")   # ceph-base creates their directories
    ceph_osd: Names = ("ceph-osd",)
    ceph_mirror: Names = ("rbd-mirror",)
    etcd: Names = ("etcd-client", "etcd-server")
    etcd_client: Names = ("etcd-client",)
    ovn_central: Names = ("ovn-central",)
    ovn_chassis: Names = ("openvswitch-switch", "ovn-host")
    hypervisor: Names = ("haproxy", "libvirt-clients", "openssh-client", "xorriso")   # on computes
    name_server: Names = ("bind9", "bind9-dnsutils")
    openid_proxy: Names = ("apache2-bin", "libapache2-mod-auth-openidc")
    nfs_client: Names = ("nfs-common",)
    syslog_forwarder: Names = ("rsyslog", "rsyslog-openssl")
    journal_forwarder: Names = ("systemd-journal-remote",)
    rsync: Names = ("rsync",)
    xfs: Names = ("xfsprogs",)
    spice: Names = ()   # a SPICE server, if QEMU's package has none
    ext4: Names = ("e2fsprogs",)
    monitoring: Names = ()   # on controllers; none if Prometheus is too old
    node_exporter: Names = ("prometheus-exporter-exporter", "prometheus-node-exporter")
    mysqld_exporter: Names = ("prometheus-mysqld-exporter",)
    libvirt_exporter: Names = ("prometheus-libvirt-exporter",)


@dataclass(frozen=True, slots=True)
class Distribution:
    """Layers read it as ``site.distribution``. It knows nothing of OpenStack."""

    name: str
    """The value of ``distro`` in a cluster file: ``debian13``."""
    title: str
    """The name in messages: ``Debian 13``."""
    os_release: tuple[str, str]
    """``ID`` and ``VERSION_ID`` in /etc/os-release."""
    packages: Packages
    fence_base: str
    """The package that every fence agent needs."""
    fence_agents: Mapping[str, Names]
    """The stock fence agents, each with the packages that it needs besides."""
    rabbitmq: tuple[int, int]   # versions
    mariadb: tuple[int, int]
    haproxy: tuple[int, int]
    codename: str
    """The suite in the package archive."""
    base: Names
    """Packages that a lab node needs before any layer: an init system, networking, SSH, Python."""
    unwanted: Names
    """Units to mask on lab nodes, which have no disks and no route out."""
    lab_always: Mapping[str, Names] = field(default_factory=dict)
    """By layer, further packages of every lab image."""
    lab_if_named: Mapping[str, Names] = field(default_factory=dict)
    """By layer, further packages of a lab's image if the cluster file names that layer."""
    layout: Layout = Layout()
    patches: frozenset[Patch] = frozenset()
