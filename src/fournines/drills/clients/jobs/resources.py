"""The kinds of OpenStack resources that drills create: where they are, and how they are listed."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import dataclass
from urllib.parse import parse_qsl, quote, urlsplit

from fournines.drills.clients.openstack import Resource, Session
from fournines.drills.model.jobs import TAG_PREFIX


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

    @property
    def list_key(self) -> str:
        return self.path.rpartition("/")[2].removeprefix("os-").replace("-", "_")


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
                    name_field="stack_name")
LOAD_BALANCERS = Collection("load balancer", "load-balancer", "/lbaas/loadbalancers", "loadbalancer",
                            status_field="provisioning_status", owner_filter="project_id",
                            delete_query="?cascade=true")
ZONES = Collection("zone", "dns", "/zones")
SECRETS = Collection("secret", "key-manager", "/secrets")
CONTAINERS = Collection("container", "object-store", "")
FLAVORS = Collection("flavor", "compute", "/flavors", "flavor")

GONE = frozenset({"deleted", "soft_deleted", "delete_complete"})
"""The states in which some services still show a deleted resource."""


@dataclass(frozen=True, slots=True)
class Ref:
    """One resource."""

    collection: Collection
    id: str
    path: str

    def __str__(self) -> str:
        return f"{self.collection.name} {self.id}"

    def status(self, resource: Resource) -> str:
        """In lower case. Empty if this kind has none."""
        return str(resource.get(self.collection.status_field, "")).lower()


def ref_of(collection: Collection, resource: Resource) -> Ref:
    """From a listing's entry or the response to a creation."""
    if collection in (CONTAINERS, KEYPAIRS):
        return Ref(collection, resource["name"], f"{collection.path}/{quote(resource['name'], safe='')}")
    identity = str(resource.get("id") or resource["secret_ref"].rpartition("/")[2])
    if collection is STACKS:   # Heat redirects a path without the name
        return Ref(collection, identity, f"/stacks/{resource['stack_name']}/{identity}")
    return Ref(collection, identity, f"{collection.path}/{identity}")


async def named_like_drills(api: Session, collection: Collection) -> AsyncIterator[Resource]:
    """The project's resources whose names begin like those of drills, from all pages of the listing."""
    if collection is CONTAINERS:
        for container in await swift_listing(api, "", prefix=TAG_PREFIX):
            yield container
        return
    query = {collection.owner_filter: await api.project()} if collection.owner_filter else {}
    while True:
        page = await api.request("GET", collection.service, collection.path + collection.listing, query=query)
        for entry in page[collection.list_key]:
            resource = entry["keypair"] if collection is KEYPAIRS else entry
            if (resource.get(collection.name_field) or "").startswith(TAG_PREFIX):
                yield resource
        following = _next_page(page, collection)
        if not following or not page[collection.list_key]:
            return
        # Only the query is used: behind a proxy, a link may have another host.
        query = {**query, **dict(parse_qsl(urlsplit(following).query))}


async def swift_listing(api: Session, path: str, **query: str) -> list[Resource]:
    """The first 10,000 containers of the account, or objects of a container."""
    response = await api.send("GET", CONTAINERS.service, path, query={"format": "json", **query})
    entries: list[Resource] = response.json() if response.content else []
    return entries


def _next_page(page: Resource, collection: Collection) -> str:
    """The link to the next page, in any of the three forms that services use. Empty on the last."""
    for link in page.get(f"{collection.list_key}_links", ()):
        if link["rel"] == "next":
            return str(link["href"])
    links = page.get("links")
    return str(page.get("next") or (links.get("next", "") if isinstance(links, dict) else ""))
