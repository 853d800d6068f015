"""The usual extra properties of images. Glance's wheel lacks the file that declares them."""

from __future__ import annotations

import json
from collections.abc import Mapping

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster

_PATH = "/etc/glance/schema-image.json"
_TEXT = {"type": "string"}
_IMAGE = {"type": ["null", "string"], "pattern": "^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$"}
_PROPERTIES: dict[str, tuple[str, Mapping[str, object]]] = {
    "architecture": ("The CPU that the image is for, such as x86_64 or aarch64.", _TEXT),
    "cinder_encryption_key_deletion_policy": (
        "Whether Glance deletes the key with the image.",
        {**_TEXT, "enum": ["on_image_deletion", "do_not_delete"]}),
    "cinder_encryption_key_id": ("The key of the encrypted volume that the image was made from.", _TEXT),
    "description": ("Free text about the image.", _TEXT),
    "instance_uuid": ("The server that the image is a snapshot of.", _TEXT),
    "kernel_id": ("The image with the kernel, if this one has none.", _IMAGE),
    "os_distro": ("The distribution, such as debian.", _TEXT),
    "os_version": ("The distribution's version.", _TEXT),
    "ramdisk_id": ("The image with the initial RAM disk for that kernel.", _IMAGE),
}


def files(cluster: Cluster) -> tuple[NodeFile, ...]:
    """Debian's package has its own."""
    if cluster.platform.release.environment is None:
        return ()
    schema = {name: {"description": text, **rules} for name, (text, rules) in _PROPERTIES.items()}
    return (NodeFile(_PATH, json.dumps(schema, indent=1).encode() + b"\n"),)
