"""The kinds of OpenStack resources that drills create, and where they are in the APIs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote


@dataclass(frozen=True, slots=True)
class Collection:
    """One kind of resource in a service's API."""

    name: str
    service: str
    path: str
    wrapper: str = ""
    """The key around one resource in requests and responses. Empty if there is none."""
    listing: str = ""
    """What follows ``path`` in the listing that has the status."""
    status_field: str = "status"
    name_field: str = "name"
    owner_filter: str = ""
    """The query parameter that leaves out other projects' resources, if a listing can have any."""
    delete_query: str = ""
    wraps_requests: bool = True
    """False if only responses have the ``wrapper``."""

    @property
    def list_key(self) -> str:
        return self.path.rpartition("/")[2].removeprefix("os-").replace("-", "_")

    def ref(self, identity: str) -> Ref:
        return Ref(self, identity, f"{self.path}/{identity}")


SERVERS = Collection("server", "compute", "/servers", "server", "/detail")
VOLUMES = Collection("volume", "volume", "/volumes", "volume", "/detail")
SNAPSHOTS = Collection("snapshot", "volume", "/snapshots", "snapshot", "/detail")
BACKUPS = Collection("backup", "volume", "/backups", "backup", "/detail")
IMAGES = Collection("image", "image", "/images", owner_filter="owner")
NETWORKS = Collection("network", "network", "/networks", "network", owner_filter="project_id")
SUBNETS = Collection("subnet", "network", "/subnets", "subnet", owner_filter="project_id")
PORTS = Collection("port", "network", "/ports", "port", owner_filter="project_id")
ROUTERS = Collection("router", "network", "/routers", "router", owner_filter="project_id")
FLOATING_IPS = Collection("floating IP", "network", "/floatingips", "floatingip", name_field="description",
                          owner_filter="project_id")
SECURITY_GROUPS = Collection("security group", "network", "/security-groups", "security_group",
                             owner_filter="project_id")
KEYPAIRS = Collection("keypair", "compute", "/os-keypairs", "keypair")
STACKS = Collection("stack", "orchestration", "/stacks", "stack", status_field="stack_status",
                    name_field="stack_name", wraps_requests=False)
LOAD_BALANCERS = Collection("load balancer", "load-balancer", "/lbaas/loadbalancers", "loadbalancer",
                            status_field="provisioning_status", owner_filter="project_id",
                            delete_query="?cascade=true")
ZONES = Collection("zone", "dns", "/zones")
SECRETS = Collection("secret", "key-manager", "/secrets")
CONTAINERS = Collection("container", "object-store", "")
FLAVORS = Collection("flavor", "compute", "/flavors", "flavor")

DELETED = "deleted"
GONE = frozenset({DELETED, "soft_deleted", "delete_complete"})
"""The states in which some services still show a deleted resource."""


@dataclass(frozen=True, slots=True)
class Ref:
    """One resource."""

    collection: Collection
    id: str
    path: str

    def __str__(self) -> str:
        return f"{self.collection.name} {self.id}"

    def status(self, resource: Mapping[str, Any]) -> str:
        """In lower case. Empty if this kind has none."""
        return str(resource.get(self.collection.status_field, "")).lower()


def ref_of(collection: Collection, resource: Mapping[str, Any]) -> Ref:
    """From a listing's entry or the response to a creation."""
    if collection in (CONTAINERS, KEYPAIRS):
        return Ref(collection, resource["name"], f"{collection.path}/{quote(resource['name'], safe='')}")
    identity = str(resource.get("id") or resource["secret_ref"].rpartition("/")[2])
    if collection is STACKS:   # Heat redirects a path without the name
        return Ref(collection, identity, f"/stacks/{resource['stack_name']}/{identity}")
    return collection.ref(identity)
