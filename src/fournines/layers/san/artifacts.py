"""The files of the san layer: the node script and its settings."""

from __future__ import annotations

import json

from fournines.blueprint.files import NodeFile
from fournines.blueprint.volumes import SharedVolume
from fournines.layers.shipped_library import library, script

SCRIPT, SETTINGS = "/usr/lib/fournines/shared_disk.py", "/etc/fournines/san.json"


def files(volumes: tuple[SharedVolume, ...]) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on a node, the same on all."""
    told = {each.name: {"disk": each.disk, "filesystem": each.filesystem, "uuid": each.uuid.lower()}
            for each in volumes}
    return (NodeFile(SETTINGS, (json.dumps(told, indent=1) + "\n").encode()),
            script("san", SCRIPT), *library("disk_content"))
