"""Finds or creates the OpenStack resources that the tenant's client paths need.

All are named ``fournines-drills`` and, except for the flavor, belong to the project ``drills``. They stay
between drills. Every step looks for its resource first, so an interrupted run is completed by the next.

On a cloud that Fournines did not build, they have the run's tag as their name, and no administrator is used.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path

from fournines.drills.clients.jobs.removal import remove_tagged
from fournines.drills.clients.openstack import POLL_S, ApiError, Resource, Session
from fournines.drills.model.tenant import FixtureRequest, TenantSettings

NAME = "fournines-drills"
SUBNET = "10.254.254.0/24"
FLAVOR = {"ram": 128, "vcpus": 1, "disk": 1}
CREATE_S = 600.0
SSH_PORT = 22


class Fixture:
    """``tenant`` is the drills' user. ``admin`` only manages the flavor and looks up a user's instance."""

    def __init__(self, tenant: Session, admin: Session, progress: Callable[[str], None],
                 name: str = NAME) -> None:
        self._tenant, self._admin, self._progress = tenant, admin, progress
        self._name = name

    async def prepare(self, desired: FixtureRequest) -> TenantSettings:
        """The IDs, the floating IP and the volume's device. Raises ``ApiError`` or httpx.HTTPError."""
        found = TenantSettings()
        if desired.server:
            server = await self._id_of(desired.server)
            found = replace(found, server_id=server, address=await self._address_of(server, desired.server))
        if desired.template or desired.instance:
            found = replace(found, image_id=await self._image(desired), flavor_id=await self._flavor(desired),
                            network_id=await self._network())
        elif desired.small_flavor:
            found = replace(found, flavor_id=await self._flavor(desired))
        if desired.instance:
            external = await self._router(found.network_id, desired.external_network)
            server = await self._server(found, desired.public_key)
            found = replace(found, server_id=server, address=await self._floating_ip(server, external))
            await self._await_ssh(found.address)   # a guest that is still booting may miss a new disk
            if desired.volume:
                found = replace(found, device=await self._volume(server))
        return found

    async def remove(self) -> None:
        """Delete everything that ``prepare`` creates."""
        self._progress(f"deleting what is named {NAME}")
        if left := await remove_tagged(self._tenant, NAME, within_s=CREATE_S):
            raise ApiError("; ".join(left))
        for flavor in await self._flavors(NAME):
            self._progress("deleting the drills' flavor")
            await self._admin.delete("compute", f"/flavors/{flavor['id']}")

    async def _delete(self, service: str, kind: str, resource: Resource) -> None:
        self._progress(f"deleting the drills' {kind.removesuffix('s')}")
        await self._tenant.delete(service, f"/{kind}/{resource['id']}")

    async def _delete_server(self, server: str) -> None:
        await self._delete("compute", "servers", {"id": server})
        await self._tenant.wait_for("compute", "server", server, "deleted", CREATE_S)

    async def _named(self, service: str, kind: str) -> list[Resource]:
        listed: list[Resource] = (await self._tenant.get(service, f"/{kind}", name=self._name))[_key(kind)]
        return listed

    async def _ensure(self, kind: str, **attributes: object) -> Resource:
        """A Neutron resource."""
        if existing := await self._named("network", f"{kind}s"):
            return existing[0]
        self._progress(f"creating the drills' {kind}")
        created: Resource = (await self._tenant.request(
            "POST", "network", f"/{kind}s", {_key(kind): {"name": self._name, **attributes}}))[_key(kind)]
        return created

    async def _id_of(self, server: str) -> str:
        """The ID of a user's instance."""
        async def listed(**query: str) -> list[Resource]:
            projects = {} if self._admin is self._tenant else {"all_tenants": "1"}
            found = await self._admin.get("compute", "/servers/detail", **projects, **query)
            return [each for each in found["servers"] if server in (each["id"], each["name"])]

        servers = await listed(uuid=server) or await listed(name=server)
        if len(servers) != 1:
            raise ApiError(f"{len(servers)} servers are named {server}: give its ID to --server" if servers
                           else f"there is no server {server}: see `openstack server list --all-projects`")
        return str(servers[0]["id"])

    async def _address_of(self, server_id: str, server: str) -> str:
        """Its floating IP."""
        ports = (await self._admin.get("network", "/ports", device_id=server_id))["ports"]
        for port in ports:
            found = await self._admin.get("network", "/floatingips", port_id=port["id"])
            if found["floatingips"]:
                return str(found["floatingips"][0]["floating_ip_address"])
        raise ApiError(f"the server {server} has no floating IP: see `openstack server add floating ip`")

    async def _image(self, desired: FixtureRequest) -> str:
        api = self._tenant
        if desired.image:
            images = ((await api.get("image", "/images", name=desired.image))["images"]
                      or (await api.get("image", "/images", id=desired.image))["images"])
            if len(images) != 1:
                raise ApiError(f"the project sees {len(images)} images named {desired.image}: make "
                               "one public, and give its ID to --image")
            return str(images[0]["id"])
        for image in await self._named("image", "images"):
            if image["status"] == "active":
                return str(image["id"])
            await self._delete("image", "images", image)   # an interrupted upload
        self._progress("uploading the guest image")
        image = await api.request("POST", "image", "/images",
                                  {"name": self._name, "disk_format": "raw", "container_format": "bare"})
        await api.upload(image["id"], lambda: _chunks(Path(desired.image_file)))
        return str(image["id"])

    async def _flavors(self, name: str) -> list[Resource]:
        listed = (await self._tenant.get("compute", "/flavors"))["flavors"]
        return [flavor for flavor in listed if name in (flavor["id"], flavor["name"])]

    async def _flavor(self, desired: FixtureRequest) -> str:
        if existing := await self._flavors(desired.flavor or self._name):
            return str(existing[0]["id"])
        if desired.flavor:
            raise ApiError(f"the project sees no flavor {desired.flavor}: see `openstack flavor list`")
        self._progress("creating the drills' flavor")
        created = await self._admin.request("POST", "compute", "/flavors",
                                            {"flavor": {"name": self._name, **FLAVOR}})
        return str(created["flavor"]["id"])

    async def _network(self) -> str:
        network = await self._ensure("network")
        await self._ensure("subnet", network_id=network["id"], cidr=SUBNET, ip_version=4)
        return str(network["id"])

    async def _interfaces(self, router: Resource) -> list[Resource]:
        ports = (await self._tenant.get("network", "/ports", device_id=router["id"]))["ports"]
        return [port for port in ports if port["device_owner"] != "network:router_gateway"]

    async def _router(self, network: str, named: str) -> str:
        """Connect the network to an external one, and return the ID of that."""
        api = self._tenant
        external = (await api.get("network", "/networks", **{"router:external": "true"}))["networks"]
        if named:
            external = [network for network in external if named in (network["id"], network["name"])]
            if not external:
                raise ApiError(f"there is no external network {named}: see `openstack network list "
                               "--external`")
        if not external:
            raise ApiError("the cloud has no external network: pass --skip floating-ip --skip volume")
        outside = min(external, key=lambda each: (each["name"] != "public", each["name"]))
        router = await self._ensure("router", external_gateway_info={"network_id": outside["id"]})
        if not await self._interfaces(router):
            subnet = (await api.get("network", "/subnets", network_id=network))["subnets"][0]
            await api.request("PUT", "network", f"/routers/{router['id']}/add_router_interface",
                              {"subnet_id": subnet["id"]})
        return str(outside["id"])

    async def _security_group(self) -> str:
        group = await self._ensure("security-group")
        present = {rule["protocol"] for rule in group["security_group_rules"]}
        ssh = {"protocol": "tcp", "port_range_min": SSH_PORT, "port_range_max": SSH_PORT}
        for rule in ({"protocol": "icmp"}, ssh):
            if rule["protocol"] not in present:
                body = {"security_group_id": group["id"], "direction": "ingress", **rule}
                await self._tenant.request("POST", "network", "/security-group-rules",
                                           {"security_group_rule": body})
        return str(group["id"])

    async def _keypairs(self) -> list[str]:
        listed = (await self._tenant.get("compute", "/os-keypairs"))["keypairs"]
        return [each["keypair"]["name"] for each in listed if each["keypair"]["name"].startswith(self._name)]

    async def _server(self, template: TenantSettings, public_key: str) -> str:
        """A running instance. One that has failed, or has another key or image, is replaced."""
        api = self._tenant
        keypair = f"{self._name}-{hashlib.sha256(public_key.encode()).hexdigest()[:12]}"
        for server in (await api.get("compute", "/servers/detail", name=f"^{self._name}$"))["servers"]:
            fits = server["key_name"] == keypair and server["image"]["id"] == template.image_id
            if not fits or server["status"] not in ("ACTIVE", "SHUTOFF"):
                await self._delete_server(server["id"])
                continue
            if server["status"] == "SHUTOFF":
                self._progress("starting the drills' server")
                await api.request("POST", "compute", f"/servers/{server['id']}/action", {"os-start": None})
                await api.wait_for("compute", "server", server["id"], "active", CREATE_S)
            return str(server["id"])
        if keypair not in await self._keypairs():
            await api.request("POST", "compute", "/os-keypairs",
                              {"keypair": {"name": keypair, "public_key": public_key}})
        groups = [{"name": await self._security_group()}]
        self._progress("creating the drills' server")
        return await create_server(api, self._name, template, key_name=keypair, security_groups=groups)

    async def _floating_ip(self, server: str, external: str) -> str:
        api = self._tenant
        port = (await api.get("network", "/ports", device_id=server))["ports"][0]["id"]
        for found in (await api.get("network", "/floatingips", description=self._name))["floatingips"]:
            if found["port_id"] != port:
                await api.request("PUT", "network", f"/floatingips/{found['id']}",
                                  {"floatingip": {"port_id": port}})
            return str(found["floating_ip_address"])
        self._progress("creating the drills' floating IP")
        created = await api.request("POST", "network", "/floatingips", {
            "floatingip": {"floating_network_id": external, "port_id": port, "description": self._name}})
        return str(created["floatingip"]["floating_ip_address"])

    async def _await_ssh(self, address: str) -> None:
        end_s, told = time.monotonic() + CREATE_S, False
        while time.monotonic() < end_s:
            with contextlib.suppress(OSError):
                async with asyncio.timeout(POLL_S):
                    _, writer = await asyncio.open_connection(address, SSH_PORT)
                writer.close()
                return
            if not told:
                self._progress(f"waiting for SSH at {address}")
                told = True
            await asyncio.sleep(POLL_S)
        raise ApiError(f"{address} accepted no SSH connection within {CREATE_S:g} s")

    async def _volumes(self) -> list[Resource]:
        response = await self._tenant.get("volume", "/volumes/detail", name=self._name)
        listed: list[Resource] = response["volumes"]
        return listed

    async def _volume(self, server: str) -> str:
        """Attach the volume, and return its device in the instance."""
        api, volume = self._tenant, None
        for each in await self._volumes():
            if each["status"].startswith("error"):
                await self._delete("volume", "volumes", each)
            elif each["status"] != "deleting":
                volume = each
        if volume is None:
            self._progress("creating the drills' volume")
            volume = (await api.request("POST", "volume", "/volumes",
                                        {"volume": {"name": self._name, "size": 1}}))["volume"]
        path = f"/servers/{server}/os-volume_attachments"
        attached = [each for each in (await api.get("compute", path))["volumeAttachments"]
                    if each["volumeId"] == volume["id"]]
        if not attached:
            await api.wait_for("volume", "volume", volume["id"], "available", CREATE_S)
            self._progress("attaching the drills' volume")
            response = await api.request("POST", "compute", path,
                                         {"volumeAttachment": {"volumeId": volume["id"]}})
            attached = [response["volumeAttachment"]]
        await api.wait_for("volume", "volume", volume["id"], "in-use", CREATE_S)
        return str(attached[0]["device"])


async def create_server(api: Session, name: str, template: TenantSettings, **attributes: object) -> str:
    """Create a server, wait until it is active, and return its ID."""
    created = await api.request("POST", "compute", "/servers", {"server": {
        "name": name, "imageRef": template.image_id, "flavorRef": template.flavor_id,
        "networks": [{"uuid": template.network_id}], **attributes}})
    await api.wait_for("compute", "server", created["server"]["id"], "active", CREATE_S)
    return str(created["server"]["id"])


def _key(kind: str) -> str:
    """Neutron writes ``security-group`` in URLs and ``security_group`` in JSON."""
    return kind.replace("-", "_")


async def _chunks(path: Path) -> AsyncIterator[bytes]:
    with path.open("rb") as file:
        while chunk := await asyncio.to_thread(file.read, 1 << 20):
            yield chunk
