"""Package and unit names that all supported Debian releases share."""

from __future__ import annotations

BASE = (
    "ca-certificates", "curl", "dbus", "ifupdown", "iproute2", "iputils-ping", "kmod", "less",
    "libpam-systemd", "nftables", "openssh-server", "procps", "psmisc", "python3", "socat", "systemd-sysv",
    "udev",
)
HOST = ("chrony", "procps", "python3")
DATABASE = ("mariadb-server", "mariadb-backup", "galera-4", "socat", "python3-pymysql")
MESSAGING = ("rabbitmq-server", "erlang-base")
IMAGES = ("glusterfs-server", "glusterfs-client", "glance-common")   # the last one creates the user
LOADBALANCER = ("haproxy", "keepalived")
LAYERS = {
    "firewall": ("nftables",),
    "host": HOST,
    "database": DATABASE,
    "messaging": MESSAGING,
    "cache": ("memcached",),
    "images": IMAGES,
    "loadbalancer": LOADBALANCER,
    "api": ("python3-memcache", "python3-pymysql", "uwsgi-plugin-python3"),
}
OPTIONAL_LAYERS = {"backup": ("age",)}
UNWANTED = (
    "apt-daily-upgrade.timer", "apt-daily.timer", "console-getty.service", "dpkg-db-backup.timer",
    "e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer", "iscsid.socket", "man-db.timer",
    "open-iscsi.service", "systemd-pstore.service",
)
