"""Creates the flavors and images that Tempest needs, unless they exist, and describes the cloud.

Runs as a script in the tool image, with openstacksdk and the admin's ``OS_*`` variables:

    python3 -I prepare.py GUEST_IMAGE RAM_MB >cloud.json
"""

from __future__ import annotations

import hashlib
import json
import sys
from typing import Any

IMAGES = ("tempest", "tempest-alt")
QCOW2_MAGIC = b"QFI\xfb"
TIMEOUT_S = 600


def describe(cloud: Any, guest_image: str, ram_mb: int) -> dict[str, object]:
    """The fields of ``config.Cloud``."""
    services = sorted(service["type"] for service in cloud.service_catalog)
    facts: dict[str, object] = {"services": services}
    if "image" in services and {"compute", "block-storage", "volumev3"} & set(services):
        facts["images"] = [_image(cloud, name, guest_image) for name in IMAGES]
    if "compute" in services:
        facts["flavors"] = [_flavor(cloud, size_mb) for size_mb in (ram_mb, ram_mb + 64)]
        facts["computes"] = sum(service.state == "up" and service.status == "enabled"
                                for service in cloud.compute.services(binary="nova-compute"))
    if {"block-storage", "volumev3"} & set(services):
        listed = cloud.block_storage.get("/os-services?binary=cinder-backup").json()["services"]
        facts["volume_backups"] = any(service["state"] == "up" for service in listed)
    if "network" in services:
        facts["network_extensions"] = sorted(extension.alias for extension in cloud.network.extensions())
        for network in cloud.network.networks(is_router_external=True, name="public"):
            facts["public_network"] = network.id
    return facts


def _flavor(cloud: Any, ram_mb: int) -> str:
    name = f"tempest-{ram_mb}"
    flavor = cloud.compute.find_flavor(name)
    return str((flavor or cloud.compute.create_flavor(name=name, ram=ram_mb, vcpus=1, disk=1)).id)


def _image(cloud: Any, prefix: str, path: str) -> str:
    """The name contains the file's hash, so that a changed file is uploaded again."""
    with open(path, "rb") as file:
        disk_format = "qcow2" if file.read(len(QCOW2_MAGIC)) == QCOW2_MAGIC else "raw"
        file.seek(0)
        name = f"{prefix}-{hashlib.file_digest(file, 'sha256').hexdigest()[:12]}"
    for image in cloud.image.images(name=name):
        if image.status == "active":
            return str(image.id)
        cloud.image.delete_image(image)   # an interrupted upload
    image = cloud.image.create_image(name, filename=path, disk_format=disk_format, container_format="bare",
                                     visibility="public", allow_duplicates=True)
    return str(image.id)


if __name__ == "__main__":
    import openstack

    try:
        connection = openstack.connect(api_timeout=TIMEOUT_S, connect_retries=3)
        print(json.dumps(describe(connection, sys.argv[1], int(sys.argv[2]))))
    except Exception as problem:   # the SDK and keystoneauth have no common base class
        sys.exit(f"{type(problem).__name__}: {problem}")
