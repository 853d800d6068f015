"""What a new server is made of on any cloud: its flavor, its root disk and an existing network."""

from __future__ import annotations

import math

from fournines.drills.clients.jobs.resources import IMAGES, NETWORKS
from fournines.drills.clients.openstack import ApiError, Resource, Session

GIB = 1 << 30
UNKNOWN_IMAGE_GIB = 20   # for a compressed image whose virtual size Glance does not know


async def find_flavor(api: Session, named: str) -> Resource:
    """The named flavor, or the smallest, with a disk if any has one. Raises ``ApiError`` if none can boot."""
    flavors: list[Resource] = (await api.get("compute", "/flavors/detail"))["flavors"]
    if named:
        flavors = [flavor for flavor in flavors if named in (flavor["id"], flavor["name"])]
    if not flavors:
        raise ApiError(f"the project sees no flavor {named}".rstrip())
    with_disk = [flavor for flavor in flavors if not needs_boot_volume(flavor)]
    flavor = min(with_disk or flavors, key=lambda each: (each["ram"], each["vcpus"], each["disk"]))
    if needs_boot_volume(flavor) and not await api.has("volume"):
        raise ApiError(f"the flavor {flavor['name']} has no disk, and the project cannot reach Cinder")
    return flavor


def needs_boot_volume(flavor: Resource) -> bool:
    """Nova lets only administrators boot a flavor without a disk from an image."""
    return not flavor["disk"]


async def find_image(api: Session, named: str) -> Resource:
    """The image with that name or ID. Raises ``ApiError`` unless there is exactly one."""
    images = await api.find(IMAGES, name=named) or await api.find(IMAGES, id=named)
    if len(images) != 1:
        raise ApiError(f"the project sees {len(images)} images named {named}: make one public, and give its "
                       "ID to --image")
    return images[0]


def boot_volume_gib(image: Resource) -> int:
    """The smallest volume that holds the image."""
    size = image.get("virtual_size") or (image.get("size") if image.get("disk_format") == "raw" else None)
    least_gib: int = image.get("min_disk") or 0
    if not size:
        return least_gib or UNKNOWN_IMAGE_GIB
    return max(least_gib, math.ceil(int(size) / GIB))


def boot_volume_name(server: str) -> str:
    """The drill creates the volume itself. Nova would give it no name, so nobody could find it if it stayed.
    """
    return f"{server}-root"


def booting_from(volume_id: str) -> dict[str, object]:
    """The attributes of a server whose root disk is that volume. Nova deletes it with the server."""
    root = {"boot_index": 0, "uuid": volume_id, "source_type": "volume", "destination_type": "volume",
            "delete_on_termination": True}
    return {"block_device_mapping_v2": [root]}


async def find_network(api: Session, named: str) -> Resource:
    """The network with that name or ID. Raises ``ApiError`` unless there is exactly one, with a subnet."""
    networks = await api.find(NETWORKS, name=named) or await api.find(NETWORKS, id=named)
    if len(networks) != 1:
        raise ApiError(f"the project sees {len(networks)} networks named {named}: give --network an ID from "
                       "`openstack network list`")
    if not networks[0]["subnets"]:
        raise ApiError(f"the network {named} has no subnet")
    return networks[0]
