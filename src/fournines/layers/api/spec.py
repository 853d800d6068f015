"""The settings of the API layer in the cluster file."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Literal

from fournines.cluster.changes.impact import NEEDED, REBUILD, SHRINKS, Harmless, disruptive, impossible
from fournines.cluster.document import Problem
from fournines.cluster.notation import Wrong
from fournines.distros import Distro
from fournines.layers.api.services import SERVICES, descriptions
from fournines.layers.api.settings import MOST_IMAGE_GIB

if TYPE_CHECKING:
    ServiceName = str
else:
    ServiceName = Literal[tuple(service.name for service in SERVICES)]

ONCE_ONLY = ("ceilometer-central",)   # two instances would record every sample twice
_RETIRED = disruptive("its API and daemons stop, and it leaves the catalog. Its data stay",
                      "add it again to get it back", SHRINKS)
_PLACED = impossible("Pacemaker and systemd would both run the services", REBUILD)
_REGION = disruptive("the former region's endpoints stay in the catalog, and are no longer updated",
                     "then run fournines credentials again")
_UPLOAD_MIB = 1024


@dataclass(frozen=True, slots=True)
class ApiSpec:
    """The OpenStack services.

    pattern: active-active runs each service on every controller, behind the load balancer. active-passive
    lets Pacemaker run all of them on one controller, together with their VIP.
    vip: the name of that VIP, for active-passive. The default is the VIP named api, else the service VIP.
    workers: processes per service and controller. Services that serve one request per process get a multiple
    of it. region: the region of their endpoints.
    notifications: publish events to the broker, for auditing and billing. Enable it only if something
    consumes them, because the queues keep every message.
    max_image_gib: the largest image that Glance accepts. verify then checks that such an image cannot fill
    the database's file system. 0 leaves Glance's limit of 1 TiB, unchecked.
    dashboard_upload_mib: the memory in which each controller keeps Horizon's uploads, and so the largest one.
    """

    CHANGES = NEEDED

    services: Annotated[tuple[ServiceName, ...], _RETIRED] = ("keystone", "glance")
    pattern: Annotated[Literal["active-active", "active-passive"], _PLACED] = "active-active"
    vip: Annotated[str, _PLACED] = ""
    workers: Harmless[int] = 2
    region: Annotated[str, _REGION] = "RegionOne"
    notifications: Harmless[bool] = False
    max_image_gib: Harmless[int] = 0
    dashboard_upload_mib: Harmless[int] = _UPLOAD_MIB

    def __post_init__(self) -> None:
        if not self.services:
            raise Wrong("has no services", "write at least services: [keystone], or leave the layer out")
        if len(set(self.services)) != len(self.services):
            raise Wrong("has a service twice", "write each service once")
        if "keystone" not in self.services:
            raise Wrong("has services without keystone",
                        "add keystone: the other services authenticate against it")
        once = [name for name in ONCE_ONLY if name in self.services]
        if once and self.pattern == "active-active":
            raise Wrong(f"has {once[0]} with pattern active-active, and it may run on one node only",
                        f"write pattern: active-passive, or leave {once[0]} out")
        if "ceilometer" in self.services and not self.notifications:
            raise Wrong("has ceilometer without notifications",
                        "write notifications: true; Ceilometer learns of new and deleted resources from them")
        if not 1 <= self.workers <= 256:
            raise Wrong(f"has workers {self.workers}", "write a number from 1 to 256")
        if not 0 <= self.max_image_gib <= MOST_IMAGE_GIB:
            raise Wrong(f"has max_image_gib {self.max_image_gib}", f"write 1 to {MOST_IMAGE_GIB}")
        if self.max_image_gib and "glance" not in self.services:
            raise Wrong("has max_image_gib without the service glance", "remove it, or add glance")
        if not 1 <= self.dashboard_upload_mib <= 65536:
            raise Wrong(f"has dashboard_upload_mib {self.dashboard_upload_mib}", "write 1 to 65536")
        if self.dashboard_upload_mib != _UPLOAD_MIB and "horizon" not in self.services:
            raise Wrong("has dashboard_upload_mib without the service horizon", "remove it, or add horizon")
        if not self.region.strip() or self.region != self.region.strip():
            raise Wrong(f'has region "{self.region}"', "write a name such as RegionOne")

    def unsupported(self, distro: Distro) -> Iterator[Problem]:
        """A problem for each service that is not supported on the platform's release."""
        for service in SERVICES:
            releases = [release for each in descriptions(service.name) for release in each.releases]
            if service.name in self.services and distro.release not in releases:
                yield Problem(("services", self.services.index(service.name)),
                              f"{service.name} is not supported on release {distro.release} ({distro.title})",
                              f"remove it, or write release: {releases[0]}")
