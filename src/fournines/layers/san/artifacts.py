"""The files of the san layer: the node script, its settings, and Pacemaker's boot order."""

from __future__ import annotations

import json

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.blueprint.volumes import SharedVolume
from fournines.formats import systemd

SCRIPT, SETTINGS = "/usr/lib/fournines/shared_disk.py", "/etc/fournines/san.json"
# Pacemaker starts after this target and stops before it. Units that a node lacks or has disabled are ignored.
ORDER = "/etc/systemd/system/resource-agents-deps.target.d/fournines.conf"
PATH_UNITS = ("iscsid.service", "open-iscsi.service", "multipathd.service", "nvmf-autoconnect.service",
              "blk-availability.service")


def files(volumes: tuple[SharedVolume, ...]) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on a node, the same on all."""
    told = {each.name: {"disk": each.disk, "filesystem": each.filesystem, "uuid": each.uuid.lower()}
            for each in volumes}
    order = systemd.document({"Unit": {"After": " ".join(PATH_UNITS)}})
    return (NodeFile(SETTINGS, (json.dumps(told, indent=1) + "\n").encode()),
            NodeFile(ORDER, systemd.emit(order).encode()),
            script("san", SCRIPT))
