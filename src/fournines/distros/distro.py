"""Distro: a platform, that is one distribution release with the OpenStack release that it ships."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum


class Patch(StrEnum):
    """A change that Fournines makes to a program's internals. Each fits the versions of Debian 12 only."""

    GLANCE = "glance"       # layers/api/node/glance_api.py
    KEYSTONE = "keystone"   # layers/api/node/keystone_wsgi.py
    RABBITMQ = "rabbitmq"   # layers/messaging/node/rabbitmq_code.erl, _commit.erl and _leaders.erl


@dataclass(frozen=True, slots=True)
class Layout:
    """Paths and accounts that differ between distribution families. The defaults are Debian's."""

    galera_provider: str = "/usr/lib/galera/libgalera_smm.so"
    memcached_user: str = "memcache"
    glance_metadefs: str = "/usr/share/glance-common/metadefs"
    uwsgi: str = "/usr/bin/uwsgi_python3"


@dataclass(frozen=True, slots=True)
class Distro:
    """One platform. Layers read it as ``site.distro``."""

    name: str
    """The value of ``distro`` in a cluster file: ``debian13``."""
    codename: str
    """The suite in the package archive."""
    base: tuple[str, ...]
    """Packages that a lab node needs before any layer: an init system, networking, SSH, Python."""
    layers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Packages by layer. Each OpenStack service names its own in addition."""
    unwanted: tuple[str, ...] = ()
    """Units to mask on lab nodes, which have no disks and no route out."""
    title: str = ""
    """The name in messages: ``Debian 13``."""
    os_release: tuple[str, str] = ("", "")
    """``ID`` and ``VERSION_ID`` in /etc/os-release."""
    release: str = ""
    """The OpenStack release, as the value of ``release`` in a cluster file."""
    release_aliases: tuple[str, ...] = ()
    """Other accepted names of that release."""
    oslo_messaging: tuple[int, int] = (0, 0)
    """The version of oslo.messaging."""
    rabbitmq: tuple[int, int] = (0, 0)
    """The version of RabbitMQ."""
    mariadb: tuple[int, int] = (0, 0)
    """The version of MariaDB."""
    haproxy: tuple[int, int] = (0, 0)
    """The version of HAProxy."""
    layout: Layout = Layout()
    patches: frozenset[Patch] = frozenset()
    unsupported_layers: Mapping[str, str] = field(default_factory=dict)
    """Layers that a cluster file may not name, each with the reason."""
    successors: Mapping[str, str] = field(default_factory=dict)
    """The layer to use instead of an unsupported one, if there is one."""
    cloud_layers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Packages by layer, for the layers that only a cloud with instances has. They are large, so a lab
    without these layers has an image without them."""
    optional_layers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Packages by layer, which a lab's image has only if the cluster file names that layer."""
    fence_base: str = ""
    """The package that every fence agent needs."""
    fence_agents: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The stock fence agents, each with the packages that it needs besides."""
    spice: tuple[str, ...] = ()
    """The packages that give QEMU a SPICE server."""

    @property
    def release_name(self) -> str:
        """The release's code name, as ``options.py`` has it: ``Epoxy``."""
        return next(name for name in (self.release, *self.release_aliases) if name.isalpha()).capitalize()

    @property
    def packages(self) -> tuple[str, ...]:
        """The packages of the base system and of all layers, sorted, without duplicates."""
        return tuple(sorted({*self.base, *(name for names in self.layers.values() for name in names)}))
