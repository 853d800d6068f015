"""Package and unit names that all supported Debian releases share."""

from __future__ import annotations

from fournines.distros.distribution import Packages

BASE = (
    "ca-certificates", "curl", "dbus", "ifupdown", "iproute2", "iputils-ping", "kmod", "less",
    "libpam-systemd", "nftables", "openssh-server", "procps", "psmisc", "python3", "socat", "systemd-sysv",
    "udev",
)
PACKAGES = Packages()
# All that the layer membership may install in a lab, except the fence agents.
LAB_MEMBERSHIP = (*PACKAGES.pacemaker, *PACKAGES.qdevice, *PACKAGES.qnetd, *PACKAGES.sbd, *PACKAGES.ping,
                  "libxml2-utils")
UNWANTED = (
    "apt-daily-upgrade.timer", "apt-daily.timer", "console-getty.service", "dpkg-db-backup.timer",
    "e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer", "iscsid.socket", "man-db.timer",
    "open-iscsi.service", "systemd-pstore.service",
)
# Restarting the cluster's units does not renew these packages. glusterd leaves its bricks running.
NEEDS_REBOOT = r"linux-image-.*|.*-microcode|glusterfs-server"
# How many parts of a package's version name its release series. Members of two series may not work together.
SERIES = {"base-files": 1, "ceph-base": 1, "keystone": 1, "mariadb-server": 2, "nova-compute": 1,
          "pacemaker": 1, "rabbitmq-server": 2}
