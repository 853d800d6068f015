"""Finds or creates the OpenStack resources that the tenant's client paths need.

All are named ``fournines-drills`` and, except for the flavor, belong to the project ``drills``. They stay
between drills. Every step looks for its resource first, so an interrupted run is completed by the next.

On a cloud that Fournines did not build, they have the run's tag as their name, and no administrator is used.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path

from fournines.drills.clients.addresses import address_of
from fournines.drills.clients.jobs import resources
from fournines.drills.clients.jobs.resources import DELETED, SERVERS, VOLUMES, Collection
from fournines.drills.clients.openstack import POLL_S, ApiError, Resource, Session
from fournines.drills.clients.polling import polls
from fournines.drills.clients.server_parts import (
    boot_volume_gib,
    boot_volume_name,
    booting_from,
    find_flavor,
    find_image,
    find_network,
    needs_boot_volume,
)
from fournines.drills.model.tenant import FixtureRequest, TenantSettings

NAME = "fournines-drills"
SUBNET = "10.254.254.0/24"
FLAVOR = {"ram": 128, "vcpus": 1, "disk": 1}
CREATE_S = 600.0
SSH_PORT = 22
IMAGE_KEY = "fournines-image"


class Fixture:
    """``tenant`` is the drills' user. ``admin`` only manages the flavor and looks up a user's instance."""

    def __init__(self, tenant: Session, admin: Session, progress: Callable[[str], None],
                 name: str = NAME) -> None:
        self._tenant, self._admin, self._progress = tenant, admin, progress
        self._name = name

    async def prepare(self, desired: FixtureRequest) -> TenantSettings:
        """The IDs, the instance's address and the volume's device. Raises ``ApiError`` or httpx.HTTPError."""
        found = TenantSettings()
        network = await find_network(self._tenant, desired.network) if desired.network else None
        if desired.server:
            found = await self._users_server(desired.server, network)
        if desired.template or desired.instance:
            image, flavor = await self._image(desired), await self._flavor(desired)
            found = replace(found, image_id=image["id"], flavor_id=flavor["id"],
                            boot_volume_gib=boot_volume_gib(image) if needs_boot_volume(flavor) else 0,
                            network_id=network["id"] if network else await self._network())
        elif desired.small_flavor:
            found = replace(found, flavor_id=(await self._flavor(desired))["id"])
        if desired.instance:
            if network is None:
                external = await self._router(found.network_id, desired.external_network)
                server = await self._server(found, desired.public_key)
                address = await self._floating_ip(server, external)
            else:
                server = await self._server(found, desired.public_key, network)
                address = await address_of(self._tenant, server, self._name, network)
            found = replace(found, server_id=server, server_name=self._name, address=address)
            await self._await_ssh(address)   # a guest that is still booting may miss a new disk
            if desired.volume:
                found = replace(found, device=await self._volume(server))
        return found

    async def _delete(self, collection: Collection, resource: Resource) -> None:
        self._progress(f"deleting the drills' {collection.name}")
        await self._tenant.delete(collection.ref(resource["id"]))

    async def _create(self, collection: Collection, **attributes: object) -> Resource:
        self._progress(f"creating the drills' {collection.name}")
        return await self._tenant.create(collection, **{collection.name_field: self._name}, **attributes)

    async def _ensure(self, collection: Collection, **attributes: object) -> Resource:
        existing = await self._tenant.find(collection, name=self._name)
        return existing[0] if existing else await self._create(collection, **attributes)

    async def _users_server(self, name: str, network: Resource | None) -> TenantSettings:
        async def listed(**query: str) -> list[Resource]:
            projects = {} if self._admin is self._tenant else {"all_tenants": "1"}
            found = await self._admin.find(SERVERS, **projects, **query)
            return [each for each in found if name in (each["id"], each["name"])]

        servers = await listed(uuid=name) or await listed(name=name)
        if len(servers) != 1:
            raise ApiError(f"{len(servers)} servers are named {name}: give its ID to --server" if servers
                           else f"there is no server {name}: see `openstack server list --all-projects`")
        (server,) = servers
        is_listed = server["tenant_id"] == await self._tenant.project()
        return TenantSettings(server_id=server["id"], server_name=server["name"] if is_listed else "",
                              address=await address_of(self._admin, server["id"], name, network))

    async def _image(self, desired: FixtureRequest) -> Resource:
        api = self._tenant
        if desired.image:
            return await find_image(api, desired.image)
        for image in await api.find(resources.IMAGES, name=self._name):
            if image["status"] == "active":
                return image
            await self._delete(resources.IMAGES, image)   # an interrupted upload
        self._progress("uploading the guest image")
        image = await api.create(resources.IMAGES, name=self._name, disk_format="raw",
                                 container_format="bare")
        await api.upload(image["id"], lambda: _chunks(Path(desired.image_file)))
        return await api.get("image", f"/images/{image['id']}")   # now with its size

    async def _flavor(self, desired: FixtureRequest) -> Resource:
        if desired.flavor:
            return await find_flavor(self._tenant, desired.flavor)
        for flavor in (await self._tenant.get("compute", "/flavors/detail"))["flavors"]:
            if flavor["name"] == self._name:
                return dict(flavor)
        self._progress("creating the drills' flavor")
        return await self._admin.create(resources.FLAVORS, name=self._name, **FLAVOR)

    async def _network(self) -> str:
        network = await self._ensure(resources.NETWORKS)
        await self._ensure(resources.SUBNETS, network_id=network["id"], cidr=SUBNET, ip_version=4)
        return str(network["id"])

    async def _router(self, network: str, named: str) -> str:
        """Connect the network to an external one, and return the ID of that."""
        api = self._tenant
        external = await api.find(resources.NETWORKS, **{"router:external": "true"})
        if named:
            external = [network for network in external if named in (network["id"], network["name"])]
            if not external:
                raise ApiError(f"there is no external network {named}: see `openstack network list "
                               "--external`")
        if not external:
            raise ApiError("the cloud has no external network: name a provider network with the --network of "
                           "drill observe, or give drill run --skip floating-ip --skip volume")
        outside = min(external, key=lambda each: (each["name"] != "public", each["name"]))
        router = await self._ensure(resources.ROUTERS, external_gateway_info={"network_id": outside["id"]})
        ports = await api.find(resources.PORTS, device_id=router["id"])
        if all(port["device_owner"] == "network:router_gateway" for port in ports):
            subnet = (await api.find(resources.SUBNETS, network_id=network))[0]
            await api.request("PUT", "network", f"/routers/{router['id']}/add_router_interface",
                              {"subnet_id": subnet["id"]})
        return str(outside["id"])

    async def _security_group(self) -> str:
        group = await self._ensure(resources.SECURITY_GROUPS)
        present = {rule["protocol"] for rule in group["security_group_rules"]}
        ssh = {"protocol": "tcp", "port_range_min": SSH_PORT, "port_range_max": SSH_PORT}
        for rule in ({"protocol": "icmp"}, ssh):
            if rule["protocol"] not in present:
                body = {"security_group_id": group["id"], "direction": "ingress", **rule}
                await self._tenant.request("POST", "network", "/security-group-rules",
                                           {"security_group_rule": body})
        return str(group["id"])

    async def _server(self, template: TenantSettings, public_key: str,
                      network: Resource | None = None) -> str:
        """A running instance. One that has failed, or has another key or image, is replaced.

        ``network`` is that of the template, if the drill has not created it.
        """
        api = self._tenant
        keypair = f"{self._name}-{hashlib.sha256(public_key.encode()).hexdigest()[:12]}"
        for server in await api.find(SERVERS, name=f"^{self._name}$"):
            ref = SERVERS.ref(server["id"])
            fits = server["key_name"] == keypair and _image_of(server) == template.image_id
            if not fits or server["status"] not in ("ACTIVE", "SHUTOFF"):
                await self._delete(SERVERS, server)
                await api.wait_for(ref, DELETED, CREATE_S)
                continue
            if server["status"] == "SHUTOFF":
                self._progress("starting the drills' server")
                await api.request("POST", "compute", f"{ref.path}/action", {"os-start": None})
                await api.wait_for(ref, "active", CREATE_S)
            return ref.id
        attributes: dict[str, object] = {"key_name": keypair}
        if network is None or network.get("port_security_enabled", True):   # Nova refuses a group otherwise
            attributes["security_groups"] = [{"name": await self._security_group()}]
        if network is not None and not await self._has_dhcp(network):
            attributes["config_drive"] = True   # the guest's only source of its address and its key
        if keypair not in [entry["keypair"]["name"] for entry in await api.find(resources.KEYPAIRS)]:
            await api.create(resources.KEYPAIRS, name=keypair, public_key=public_key)
        self._progress("creating the drills' server")
        return await create_server(api, self._name, template, **attributes)

    async def _has_dhcp(self, network: Resource) -> bool:
        subnets = await self._tenant.find(resources.SUBNETS, network_id=network["id"])
        return not subnets or any(subnet["enable_dhcp"] for subnet in subnets)   # they may be hidden

    async def _floating_ip(self, server: str, external: str) -> str:
        api = self._tenant
        port = (await api.find(resources.PORTS, device_id=server))[0]["id"]
        for found in await api.find(resources.FLOATING_IPS, description=self._name):
            if found["port_id"] != port:
                await api.request("PUT", "network", f"/floatingips/{found['id']}",
                                  {"floatingip": {"port_id": port}})
            return str(found["floating_ip_address"])
        created = await self._create(resources.FLOATING_IPS, floating_network_id=external, port_id=port)
        return str(created["floating_ip_address"])

    async def _await_ssh(self, address: str) -> None:
        async for attempt in polls(POLL_S, CREATE_S):
            with contextlib.suppress(OSError):
                async with asyncio.timeout(POLL_S):
                    _, writer = await asyncio.open_connection(address, SSH_PORT)
                writer.close()
                return
            if attempt == 0:
                self._progress(f"waiting for SSH at {address}")
        raise ApiError(f"{address} accepted no SSH connection within {CREATE_S:g} s")

    async def _volume(self, server: str) -> str:
        """Attach the volume, and return its device in the instance."""
        api, volume = self._tenant, None
        for each in await api.find(VOLUMES, name=self._name):
            if each["status"].startswith("error"):
                await self._delete(VOLUMES, each)
            elif each["status"] != "deleting":
                volume = each
        if volume is None:
            volume = await self._create(VOLUMES, size=1)
        path = f"/servers/{server}/os-volume_attachments"
        attached = [each for each in (await api.get("compute", path))["volumeAttachments"]
                    if each["volumeId"] == volume["id"]]
        if not attached:
            await api.wait_for(VOLUMES.ref(volume["id"]), "available", CREATE_S)
            self._progress("attaching the drills' volume")
            response = await api.request("POST", "compute", path,
                                         {"volumeAttachment": {"volumeId": volume["id"]}})
            attached = [response["volumeAttachment"]]
        await api.wait_for(VOLUMES.ref(volume["id"]), "in-use", CREATE_S)
        return str(attached[0]["device"])


async def create_server(api: Session, name: str, template: TenantSettings, **attributes: object) -> str:
    """Create a server, wait until it is active, and return its ID."""
    disk: dict[str, object] = {"imageRef": template.image_id}
    if template.boot_volume_gib:
        await delete_unused_boot_volumes(api, name)
        volume = await api.create(VOLUMES, name=boot_volume_name(name), size=template.boot_volume_gib,
                                  imageRef=template.image_id)
        await api.wait_for(VOLUMES.ref(volume["id"]), "available", CREATE_S)
        disk = {**booting_from(volume["id"]), "metadata": {IMAGE_KEY: template.image_id}}
    server = await api.create(SERVERS, name=name, flavorRef=template.flavor_id,
                              networks=[{"uuid": template.network_id}], **disk, **attributes)
    await api.wait_for(SERVERS.ref(server["id"]), "active", CREATE_S)
    return str(server["id"])


async def delete_unused_boot_volumes(api: Session, server: str) -> None:
    """Those that were created for a server of that name, which Nova then refused or never got."""
    for volume in await api.find(VOLUMES, name=boot_volume_name(server)):
        if volume["status"] in ("available", "error"):
            await api.delete(VOLUMES.ref(volume["id"]))


def _image_of(server: Resource) -> str:
    """Nova names no image for a server that boots from a volume."""
    return str(server["image"]["id"] if server["image"] else server["metadata"].get(IMAGE_KEY, ""))


async def _chunks(path: Path) -> AsyncIterator[bytes]:
    with path.open("rb") as file:
        while chunk := await asyncio.to_thread(file.read, 1 << 20):
            yield chunk
