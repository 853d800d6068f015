"""Lists and deletes the resources of drills, as their owner, with ordinary requests."""

from __future__ import annotations

import asyncio
import contextlib
import math
import re
from collections.abc import AsyncIterator, Callable, Sequence
from urllib.parse import parse_qsl, quote, urlsplit

import httpx

from fournines.drills.clients.jobs import resources
from fournines.drills.clients.jobs.resources import GONE, Collection, Ref, ref_of
from fournines.drills.clients.openstack import POLL_S, ApiError, Resource, Session, describe
from fournines.drills.model.jobs import NOT_LISTED, TAG_PREFIX
from fournines.drills.model.names import Listed

IN_ORDER = (resources.STACKS, resources.LOAD_BALANCERS, resources.ZONES, resources.SECRETS,
            resources.CONTAINERS, resources.SERVERS, resources.BACKUPS, resources.SNAPSHOTS,
            resources.VOLUMES, resources.IMAGES, resources.FLOATING_IPS, resources.ROUTERS, resources.PORTS,
            resources.NETWORKS, resources.SECURITY_GROUPS, resources.KEYPAIRS)
"""A resource comes before those that it uses. A network takes its subnets along."""
SLOW_AFTER_S, SLOW_POLL_S = 30.0, 10.0   # what is still there by then may be stuck for long
VIP_PORT_NAME = re.compile(r"(?:ovn-lb-vip|octavia-lb)-(?P<load_balancer>[0-9a-f-]{36})")


async def remove_tagged(api: Session, tag: str, collections: Sequence[Collection] = IN_ORDER, *,
                        within_s: float = math.inf,
                        on_left: Callable[[Sequence[str]], None] = lambda left: None) -> list[str]:
    """Delete until nothing is left or the time is over. Returns a sentence on each resource that is left.

    ``collections`` are in the order of ``IN_ORDER``. ``on_left`` gets those sentences after each round that
    found any.
    """
    def is_tagged(resource: Listed) -> bool:
        return resource.name == tag or resource.name.startswith((f"{tag}-", f"{tag}."))

    return await _remove(api, collections, is_tagged, within_s, on_left)


async def remove_listed(api: Session, listed: Sequence[Listed], within_s: float) -> list[str]:
    """Like ``remove_tagged``, for exactly these resources."""
    identities = {(resource.kind, resource.id) for resource in listed}
    kinds = {resource.kind for resource in listed}
    collections = [collection for collection in (*IN_ORDER, resources.FLAVORS) if collection.name in kinds]
    return await _remove(api, collections, lambda resource: (resource.kind, resource.id) in identities,
                         within_s, lambda left: None)


async def list_candidates(api: Session,
                          collections: Sequence[Collection]) -> tuple[dict[Ref, Listed], list[str]]:
    """The resources that are named like those of drills, and a sentence on each listing that failed."""
    try:
        offered = [collection for collection in collections if await api.has(collection.service)]
    except httpx.HTTPError as problem:
        return {}, [f"the resources {NOT_LISTED}: {describe(problem)}"]
    found, unlisted = {}, []
    for collection in offered:
        try:
            async for resource in _named_like_drills(api, collection):
                ref = ref_of(collection, resource)
                if (status := ref.status(resource)) not in GONE:
                    found[ref] = Listed(collection.name, ref.id, resource[collection.name_field], status)
        except (ApiError, httpx.HTTPError) as problem:
            # Nothing was created where the user has no role, or the service lacks an extension.
            if not (isinstance(problem, ApiError) and problem.status in (403, 404)):
                unlisted.append(f"the {collection.name}s {NOT_LISTED}: {describe(problem)}")
    return found, unlisted


async def _remove(api: Session, collections: Sequence[Collection], is_meant: Callable[[Listed], bool],
                  within_s: float, on_left: Callable[[Sequence[str]], None]) -> list[str]:
    began_s = api.clock_s()
    while left := await _delete_once(api, collections, is_meant):
        on_left(left)
        waited_s = api.clock_s() - began_s
        if waited_s > within_s:
            break
        await asyncio.sleep(POLL_S if waited_s < SLOW_AFTER_S else SLOW_POLL_S)
    return left


async def _delete_once(api: Session, collections: Sequence[Collection],
                       is_meant: Callable[[Listed], bool]) -> list[str]:
    """Ask for the deletion of every resource that is meant. Returns those that were there."""
    found, unlisted = await list_candidates(api, collections)
    left = []
    for ref, resource in found.items():
        if is_meant(resource) and await _was_there(api, ref):
            left.append(f"{ref} is {resource.status or 'there'}")
    return left + unlisted


async def _was_there(api: Session, ref: Ref) -> bool:
    """Try to delete it. A service refuses that while the resource is busy or in use."""
    try:
        await delete(api, ref)
    except ApiError as problem:
        if ref.collection is resources.NETWORKS:
            with contextlib.suppress(ApiError, httpx.HTTPError):   # the next round tries again
                await _delete_orphaned_vip_ports(api, ref)
        return problem.status != httpx.codes.NOT_FOUND   # Swift's listings lag
    except httpx.HTTPError:
        pass
    return True


async def _delete_orphaned_vip_ports(api: Session, network: Ref) -> None:
    """Octavia creates the port before it commits the load balancer, so a fault can leave only the port."""
    balancers = resources.LOAD_BALANCERS
    for port in (await api.request("GET", "network", "/ports", query={"network_id": network.id}))["ports"]:
        if named := VIP_PORT_NAME.fullmatch(port["name"] or ""):
            found = await api.request("GET", balancers.service, balancers.path,
                                      query={"id": named["load_balancer"]})
            if not found[balancers.list_key]:
                await api.delete(resources.PORTS.ref(port["id"]))


async def delete(api: Session, ref: Ref) -> None:
    """Ask for the deletion of a resource, after emptying a container or disconnecting a router."""
    service = ref.collection.service
    if ref.collection is resources.CONTAINERS:
        for stored in await _swift_listing(api, ref.path):
            await api.delete(Ref(ref.collection, stored["name"], f"{ref.path}/{quote(stored['name'])}"))
    if ref.collection is resources.ROUTERS:
        for port in (await api.request("GET", service, "/ports", query={"device_id": ref.id}))["ports"]:
            if "interface" in port["device_owner"]:
                with contextlib.suppress(ApiError):   # the router's deletion then says what is wrong
                    await api.request("PUT", service, f"{ref.path}/remove_router_interface",
                                      {"port_id": port["id"]})
    await api.request("DELETE", service, ref.path + ref.collection.delete_query)


async def _named_like_drills(api: Session, collection: Collection) -> AsyncIterator[Resource]:
    """The project's resources whose names begin like those of drills, from all pages of the listing."""
    if collection is resources.CONTAINERS:
        for container in await _swift_listing(api, "", prefix=TAG_PREFIX):
            yield container
        return
    query = {collection.owner_filter: await api.project()} if collection.owner_filter else {}
    while True:
        page = await api.request("GET", collection.service, collection.path + collection.listing, query=query)
        for entry in page[collection.list_key]:
            resource = entry["keypair"] if collection is resources.KEYPAIRS else entry
            if (resource.get(collection.name_field) or "").startswith(TAG_PREFIX):
                yield resource
        following = _next_page(page, collection)
        if not following or not page[collection.list_key]:
            return
        # Only the query is used: behind a proxy, a link may have another host.
        query = {**query, **dict(parse_qsl(urlsplit(following).query))}


async def _swift_listing(api: Session, path: str, **query: str) -> list[Resource]:
    """The first 10,000 containers of the account, or objects of a container."""
    response = await api.send("GET", resources.CONTAINERS.service, path, query={"format": "json", **query})
    entries: list[Resource] = response.json() if response.content else []
    return entries


def _next_page(page: Resource, collection: Collection) -> str:
    """The link to the next page, in any of the three forms that services use. Empty on the last."""
    for link in page.get(f"{collection.list_key}_links", ()):
        if link["rel"] == "next":
            return str(link["href"])
    links = page.get("links")
    return str(page.get("next") or (links.get("next", "") if isinstance(links, dict) else ""))
