"""Recipe: all inputs of a node image as one value. Its hash names the image."""

from __future__ import annotations

import hashlib
import json
import platform
from collections.abc import Collection
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from fournines.cluster.topology import Cluster
from fournines.distros import Distro, ceph, platform_of
from fournines.distros.environment import split
from fournines.lab.image.apt_sources import Archive
from fournines.layers import swift
from fournines.layers.host import logs
from fournines.layers.nova_compute import telemetry
from fournines.layers.nova_compute.spec import ComputeSpec
from fournines.layers.openstack.services import chosen, packages_of

FORMAT = 1   # increase when ``builder.py`` builds a different image from the same recipe

DPKG_OPTIONS = (
    "force-unsafe-io",
    "path-exclude=/usr/share/doc/*", "path-exclude=/usr/share/info/*", "path-exclude=/usr/share/lintian/*",
    "path-exclude=/usr/share/locale/*", "path-exclude=/usr/share/man/*",
)
# Byte-compiling each package takes as long as the rest of its configuration. So py3compile is disabled during
# the installation, and one parallel pass follows. As with py3compile, compile errors are ignored. The
# packages' own tests are skipped.
HOOKS = (
    ("essential", 'chroot "$1" dpkg-divert --local --rename --divert /usr/bin/py3compile.packaged'
                  ' /usr/bin/py3compile && ln -s true "$1/usr/bin/py3compile"'),
    ("customize", 'rm "$1/usr/bin/py3compile"'
                  ' && chroot "$1" dpkg-divert --rename --remove /usr/bin/py3compile'
                  ' && { chroot "$1" python3 -m compileall -q -j 0 -x /tests/ /usr/lib/python3/dist-packages'
                  ' || true; }'),
)
# Debian lets a host have Pacemaker or pacemaker-remote, but a lab's nodes share one image. The two have no
# file in common. The conflict is removed from dpkg's records too, or apt would refuse to work.
REMOTE = "pacemaker-remote"
DOWNLOAD_REMOTE = f'APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get download {REMOTE}'
REMOTE_HOOK = ("customize", f'cd "$1/tmp" && {DOWNLOAD_REMOTE} && mv {REMOTE}_*.deb remote.deb'
                            ' && chroot "$1" dpkg --force-conflicts --install /tmp/remote.deb'
                            ' && rm remote.deb'
                            f' && sed -Ei "/^Conflicts: (pacemaker|{REMOTE})$/d" "$1/var/lib/dpkg/status"')
APT_OPTIONS = ('APT::Install-Recommends "false"', 'Acquire::Languages "none"')

# Packages enable their services. A lab node starts only networking and sshd; the layers start the rest.
PRESET = "enable networking.service\nenable ssh.service\ndisable *\n"

# Replaces the database unit's LimitRTPRIO, which a host that may not raise limits cannot grant to containers.
MAY_RUN_AHEAD = "[Service]\nAmbientCapabilities=CAP_SYS_NICE\n"

FILES = {
    "etc/systemd/system-preset/00-fournines-lab.preset": PRESET,
    "etc/systemd/system/mariadb.service.d/lab.conf": MAY_RUN_AHEAD,
    "etc/resolv.conf": "# A lab has no name servers.\n",
    "etc/fstab": "# The root file system of a lab node is mounted from outside.\n",
}

# A container cannot create the control groups that libvirt wants for its guests.
CLOUD_FILES = {"etc/libvirt/qemu.conf": "cgroup_controllers = []\n"}

# Created once per installation, and must not be shared. Each node gets its own.
PER_NODE = ("etc/hostname", "etc/machine-id", "etc/ssh/ssh_host_*", "var/lib/dbus/machine-id",
            "etc/corosync/qnetd/nssdb/*", "var/lib/rabbitmq/.erlang.cookie", "var/lib/glusterd/glusterd.info")
# Build leftovers: caches, and the host's apt settings.
LEFTOVERS = ("etc/apt/apt.conf.d/99mmdebstrap", "var/cache/debconf/*-old", "var/lib/dpkg/*-old")
# Two of Neutron's workers have only init scripts, which systemd's presets do not disable.
CLOUD_LEFTOVERS = ("etc/rc?.d/S*neutron-*",)
_VIRTUAL_PACKAGES = ("apparmor", "e2fsprogs", "ifenslave", "initramfs-tools", "linux-image-amd64")
# A small initramfs, which an emulated CPU unpacks quickly. virtio_net is in it so that no interface is still
# called eth0 when another is to get that name. Disks get their names in the order of the slots only if sd_mod
# is loaded before the SCSI adapter's driver finds them.
_INITRAMFS = ('mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"'
              ' "$1/etc/modprobe.d" && echo "softdep virtio_scsi pre: sd_mod" >"$1/etc/modprobe.d/lab.conf"'
              ' && printf "MODULES=list\\nRESUME=none\\nFSTYPE=ext4\\n" >"$1/etc/initramfs-tools/conf.d/lab"'
              ' && printf "%s\\n" virtio_pci sd_mod virtio_scsi virtio_net crc32c_generic ext4'
              ' >"$1/usr/share/initramfs-tools/modules.d/lab"')
_APPARMOR_PRESET = "etc/systemd/system-preset/00-fournines-apparmor.preset", "enable apparmor.service\n"
# Each login would start one, which takes seconds under emulation.
_VIRTUAL_UNWANTED = ("user@.service",)


@dataclass(frozen=True, slots=True)
class Recipe:
    """The inputs of an image. They exclude how the host reaches the archives and how recent the archives are,
    so an image is kept until its recipe changes or it is removed."""

    format: int
    distro: str
    codename: str
    archives: tuple[str, ...]
    packages: tuple[str, ...]
    unwanted: tuple[str, ...]
    apt_options: tuple[str, ...]
    dpkg_options: tuple[str, ...]
    hooks: tuple[tuple[str, str], ...]
    files: tuple[tuple[str, str], ...]
    per_node: tuple[str, ...]
    leftovers: tuple[str, ...]
    environment: str = ""
    """The directory of OpenStack's virtual environment, if it has one. Its name covers the lock."""
    parts: tuple[str, ...] = ()
    ceph: str = ""
    """The tree of Ceph's daemons, if it has one. Its name covers the lock."""

    @property
    def key(self) -> str:
        """The first 16 hexadecimal digits of the recipe's hash."""
        return hashlib.sha256(self.as_json().encode()).hexdigest()[:16]

    def as_json(self) -> str:
        absent = (*(() if self.environment else ("environment", "parts")), *(() if self.ceph else ("ceph",)))
        return json.dumps({name: value for name, value in asdict(self).items() if name not in absent},
                          indent=1, sort_keys=True) + "\n"


def on_demand_packages(cluster: Cluster) -> tuple[str, ...]:
    """The packages that an image has only for clusters that use them."""
    compute = cluster.spec(ComputeSpec)
    listed = cluster.platform.release.services
    return (*(name for service in chosen(cluster) for name in service.packages
              if service.on_demand or name not in listed.get(service.key, service.packages)),
            *logs.packages(cluster),
            *(compute.console_packages(cluster.platform.distro) if compute else ()),
            *(telemetry.packages(cluster) if compute else ()),
            *(cluster.platform.distribution.packages.ceph_mirror if cluster.sites else ()),
            *((REMOTE,) if cluster.remote_nodes else ()),
            *(swift.packages(cluster, storage=True) if "swift" in cluster.layers else ()))


def recipe_for(distro: Distro, archives: tuple[Archive, ...], layers: Collection[str] = (),
               on_demand: Collection[str] = ()) -> Recipe:
    """The image of a lab's nodes. Each platform has one for control planes, and a larger one for clusters
    whose ``layers`` include one of its cloud layers. Packages ``on_demand`` give a further image."""
    cloud = any(layer in distro.cloud_layers for layer in layers)
    more = [name for names in distro.cloud_layers.values() for name in names] if cloud else []
    more += [name for layer in layers for name in distro.optional_layers.get(layer, ())]
    more += packages_of(distro.release, cloud=cloud, distro=distro.name)
    packages, parts = split(sorted({*distro.packages, *more, *on_demand}))
    environment = platform_of(distro.release, distro.name).release.environment if parts else None
    has_tree = cloud and "ceph" in distro.cloud_layers and platform.machine() == ceph.MACHINE
    # Pruning counts the images of each name separately.
    name = f"{distro.name}-{distro.release}" if environment else distro.name
    return Recipe(FORMAT, name, distro.codename, tuple(map(str, archives)),
                  tuple(name for name in packages if name != REMOTE), distro.unwanted, APT_OPTIONS,
                  DPKG_OPTIONS, (*HOOKS, REMOTE_HOOK) if REMOTE in packages else HOOKS,
                  tuple((FILES | CLOUD_FILES if cloud else FILES).items()), PER_NODE,
                  LEFTOVERS + CLOUD_LEFTOVERS if cloud else LEFTOVERS,
                  environment.root if environment else "", parts,
                  ceph.lock().tree if has_tree else "")


def image_path(images: Path, recipe: Recipe) -> Path:
    """The path of the finished image."""
    return images / recipe.key


def virtual_recipe(recipe: Recipe) -> Recipe:
    """For a lab with virtual machines: with a kernel, and what else Debian's installer puts on a server.

    The lab's containers use the same image.
    """
    return replace(recipe, packages=tuple(sorted({*recipe.packages, *_VIRTUAL_PACKAGES})),
                   hooks=(("essential", _INITRAMFS), *recipe.hooks), files=(*recipe.files, _APPARMOR_PRESET),
                   unwanted=(*recipe.unwanted, *_VIRTUAL_UNWANTED))
