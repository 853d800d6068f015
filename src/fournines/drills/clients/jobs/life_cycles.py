"""What each job does, from the creation of its first resource to the deletion of its last."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass

import httpx

from fournines.drills.clients.jobs import qcow2, removal, resources
from fournines.drills.clients.jobs.resources import DELETED, Collection, Ref, ref_of
from fournines.drills.clients.jobs.steps import Steps
from fournines.drills.clients.openstack import ApiError, Resource
from fournines.drills.clients.server_parts import (
    boot_volume_name,
    booting_from,
    find_flavor,
    find_network,
    needs_boot_volume,
)
from fournines.drills.model.jobs import JobKind

VOLUME_GIB = 1
SOURCE_BYTES, IMAGE_BYTES, OBJECT_BYTES = 8 << 20, 1 << 20, 1 << 16
BLANK_BYTES = 1 << 16         # at the start of an image, so that Glance sees a raw one and nothing boots
MOST_DOWNLOADED = 64 << 20    # a back end that does not zero its volumes makes their images large
SHARED_SUBNET, OWN_SUBNET = "10.254.253.0/24", "10.254.252.0/24"
STACK = {"heat_template_version": "2016-10-14", "resources": {
    "slow": {"type": "OS::Heat::TestResource", "properties": {"wait_secs": 5}},
    "after": {"type": "OS::Heat::RandomString", "depends_on": "slow"}}}


def contents_of(name: str, size: int) -> bytes:
    """Data that are derived from a name."""
    return hashlib.shake_128(name.encode()).digest(size)


def disk_of(name: str, size: int) -> bytes:
    """The same for a raw image."""
    return bytes(BLANK_BYTES) + contents_of(name, size - BLANK_BYTES)


class Shared:
    """What the jobs of a run share. The first job that needs a resource creates it, before any fault."""

    def __init__(self, tag: str, flavor: str, network: str) -> None:
        self._name, self._flavor_name, self._network_name = f"{tag}-shared", flavor, network
        self._lock = asyncio.Lock()
        self._image = ""
        self._flavor: Resource | None = None
        self._network: tuple[Ref, Ref] | None = None

    @property
    def disk(self) -> bytes:
        """The contents of ``image``."""
        return disk_of(self._name, SOURCE_BYTES)

    async def image(self, steps: Steps) -> str:
        async with self._lock:
            self._image = self._image or (await _uploaded(steps, self._name, self.disk)).id
        return self._image

    async def network(self, steps: Steps) -> tuple[Ref, Ref]:
        """The user's network, or else a new one without a router, and its subnet."""
        async with self._lock:
            if self._network is None and self._network_name:
                steps.begin("find the network")
                network = await find_network(steps.api, self._network_name)
                subnet = ref_of(resources.SUBNETS, {"id": network["subnets"][0]})
                self._network = ref_of(resources.NETWORKS, network), subnet
            self._network = self._network or await _network(steps, self._name, SHARED_SUBNET)
        return self._network

    async def flavor(self, steps: Steps) -> Resource:
        if self._flavor is None:
            steps.begin("find a flavor")
            self._flavor = await find_flavor(steps.api, self._flavor_name)
        return self._flavor


async def _uploaded(steps: Steps, name: str, data: bytes) -> Ref:
    image = await steps.create(resources.IMAGES, name=name, disk_format="raw", container_format="bare")
    steps.begin("upload the image")
    await steps.api.send("PUT", "image", f"{image.path}/file", content=data)
    await steps.wait(image, "active")
    return image


async def _network(steps: Steps, name: str, cidr: str) -> tuple[Ref, Ref]:
    network = await steps.create(resources.NETWORKS, name=name)
    subnet = await steps.create(resources.SUBNETS, name=name, network_id=network.id, cidr=cidr, ip_version=4)
    return network, subnet


async def _volume(steps: Steps, name: str = "", **attributes: object) -> Ref:
    volume = await steps.create(resources.VOLUMES, name=name, size=VOLUME_GIB, **attributes)
    await steps.wait(volume, "available")
    return volume


async def volume_job(steps: Steps, shared: Shared) -> None:
    volume = await _volume(steps)
    snapshot = await steps.create(resources.SNAPSHOTS, volume_id=volume.id)
    await steps.wait(snapshot, "available")
    await steps.delete(snapshot)
    await steps.delete(volume)


async def backup_job(steps: Steps, shared: Shared) -> None:
    volume = await _volume(steps, imageRef=await shared.image(steps))
    backup = await steps.create(resources.BACKUPS, volume_id=volume.id)
    await steps.wait(backup, "available")
    await steps.wait(volume, "available")
    steps.begin("restore the backup")
    response = await steps.api.request("POST", "volume", f"{backup.path}/restore",
                                       {"restore": {"name": f"{steps.name}-restored"}})
    restored = ref_of(resources.VOLUMES, {"id": response["restore"]["volume_id"]})
    await steps.wait(restored, "available")
    await _check_volume(steps, restored, shared.disk)
    await steps.delete(restored)
    await steps.wait(backup, "available")
    await steps.delete(backup)
    await steps.delete(volume)


async def _check_volume(steps: Steps, volume: Ref, written: bytes) -> None:
    """Read a volume through an image. As qcow2 that has the size of the data, not that of the volume."""
    steps.begin("copy the restored volume to an image")
    action = "os-volume_upload_image"
    try:
        response = await steps.api.request("POST", "volume", f"{volume.path}/action", {action: {
            "image_name": steps.name, "disk_format": "qcow2", "container_format": "bare"}})
    except ApiError as problem:
        if problem.status in (httpx.codes.FORBIDDEN, httpx.codes.BAD_REQUEST):
            return   # the cloud allows no such image, and the record says that nothing was compared
        raise
    image = ref_of(resources.IMAGES, {"id": response[action]["image_id"]})
    await steps.wait(volume, "available")
    await steps.wait(image, "active")
    steps.begin("compare the restored volume")
    if (await steps.api.get("image", image.path))["size"] <= MOST_DOWNLOADED:
        download = await steps.api.read("image", f"{image.path}/file")
        try:
            read = qcow2.read_start(download, len(written))
        except ValueError as problem:
            raise ApiError(f"{image} cannot be read: {problem}") from None
        steps.compare(read, written, f"the available {volume}")
    await steps.delete(image)


async def image_job(steps: Steps, shared: Shared) -> None:
    data = disk_of(steps.name, IMAGE_BYTES)
    image = await _uploaded(steps, steps.name, data)
    steps.begin("download the image")
    steps.compare(await steps.api.read("image", f"{image.path}/file"), data, f"the active {image}")
    await steps.delete(image)


async def server_job(steps: Steps, shared: Shared) -> None:
    """The server boots nothing. A detachment needs the guest's help, so the server is deleted instead."""
    network, _ = await shared.network(steps)
    image, flavor = await shared.image(steps), await shared.flavor(steps)
    root = None
    if needs_boot_volume(flavor):
        root = await _volume(steps, boot_volume_name(steps.name), imageRef=image)
    disk = {"imageRef": image} if root is None else booting_from(root.id)
    server = await steps.create(resources.SERVERS, name=steps.name, flavorRef=flavor["id"],
                                networks=[{"uuid": network.id}], **disk)
    await steps.wait(server, "active")
    if not await steps.api.has("volume"):
        return await steps.delete(server)
    volume = await _volume(steps)
    steps.begin("attach the volume")
    await steps.api.request("POST", "compute", f"{server.path}/os-volume_attachments",
                            {"volumeAttachment": {"volumeId": volume.id}})
    await steps.wait(volume, "in-use", via="reserved")
    await steps.delete(server)
    steps.begin("wait for the volume's release")
    await steps.wait(volume, "available")
    await steps.delete(volume)
    if root is not None:
        steps.begin("wait for the boot volume's deletion")
        await steps.wait(root, DELETED)


async def network_job(steps: Steps, shared: Shared) -> None:
    network, subnet = await _network(steps, steps.name, OWN_SUBNET)
    port = await steps.create(resources.PORTS, network_id=network.id)
    router = await steps.create(resources.ROUTERS)
    steps.begin("connect the router")
    await steps.api.request("PUT", "network", f"{router.path}/add_router_interface", {"subnet_id": subnet.id})
    for resource in (router, port, network):
        await steps.delete(resource)


async def stack_job(steps: Steps, shared: Shared) -> None:
    stack = await steps.create(resources.STACKS, template=STACK)
    await steps.wait(stack, "create_complete")
    await steps.delete(stack)


async def load_balancer_job(steps: Steps, shared: Shared) -> None:
    _, subnet = await shared.network(steps)
    balancer = await steps.create(resources.LOAD_BALANCERS, vip_subnet_id=subnet.id)
    await steps.wait(balancer, "active")
    steps.begin("add a listener")
    await steps.api.request("POST", "load-balancer", "/lbaas/listeners", {"listener": {
        "name": steps.name, "loadbalancer_id": balancer.id, "protocol": "TCP", "protocol_port": 80}})
    await steps.wait(balancer, "active")
    await steps.delete(balancer)


async def dns_record_job(steps: Steps, shared: Shared) -> None:
    """A zone is pending until the name servers have its last change."""
    origin = f"{steps.name}.example.org."
    zone = await steps.create(resources.ZONES, name=origin, email="hostmaster@example.org")
    await steps.wait(zone, "active")
    steps.begin("add a record")
    await steps.api.request("POST", "dns", f"{zone.path}/recordsets",
                            {"name": f"www.{origin}", "type": "A", "records": ["192.0.2.1"]})
    await steps.wait(zone, "active")
    await steps.delete(zone)


async def secret_job(steps: Steps, shared: Shared) -> None:
    payload = contents_of(steps.name, 32).hex()
    secret = await steps.create(resources.SECRETS, payload=payload, payload_content_type="text/plain")
    steps.begin("read the secret")
    read = await steps.api.read("key-manager", f"{secret.path}/payload", accept="text/plain")
    steps.compare(read, payload.encode(), str(secret))
    await steps.delete(secret)


async def object_job(steps: Steps, shared: Shared) -> None:
    container = ref_of(resources.CONTAINERS, {"name": steps.name})
    data = contents_of(steps.name, OBJECT_BYTES)
    steps.begin("create the container")
    await steps.api.send("PUT", "object-store", container.path)
    steps.begin("upload the object")
    await steps.api.send("PUT", "object-store", f"{container.path}/data", content=data)
    steps.begin("download the object")
    steps.compare(await steps.api.read("object-store", f"{container.path}/data"), data,
                  f"the object in {container}")
    steps.begin("delete the object")
    await steps.api.request("DELETE", "object-store", f"{container.path}/data")
    # Swift refuses to delete a container until its replicas know that it is empty.
    steps.begin("delete the container")
    await removal.remove_tagged(steps.api, steps.name, [resources.CONTAINERS])


@dataclass(frozen=True, slots=True)
class LifeCycle:
    """One kind of job."""

    run: Callable[[Steps, Shared], Awaitable[None]]
    leaves: tuple[Collection, ...]
    """What it may leave behind if it fails."""


LIFE_CYCLES: Mapping[str, LifeCycle] = {
    JobKind.VOLUME: LifeCycle(volume_job, (resources.SNAPSHOTS, resources.VOLUMES)),
    JobKind.BACKUP: LifeCycle(backup_job, (resources.BACKUPS, resources.VOLUMES, resources.IMAGES)),
    JobKind.IMAGE: LifeCycle(image_job, (resources.IMAGES,)),
    JobKind.SERVER: LifeCycle(server_job, (resources.SERVERS, resources.VOLUMES)),
    JobKind.NETWORK: LifeCycle(network_job, (resources.ROUTERS, resources.PORTS, resources.NETWORKS)),
    JobKind.STACK: LifeCycle(stack_job, (resources.STACKS,)),
    JobKind.LOAD_BALANCER: LifeCycle(load_balancer_job, (resources.LOAD_BALANCERS,)),
    JobKind.DNS_RECORD: LifeCycle(dns_record_job, (resources.ZONES,)),
    JobKind.SECRET: LifeCycle(secret_job, (resources.SECRETS,)),
    JobKind.OBJECT: LifeCycle(object_job, (resources.CONTAINERS,)),
}
