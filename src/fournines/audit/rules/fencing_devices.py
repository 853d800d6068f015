"""Fencing devices that lack a setting without which they fence nothing."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.pacemaker import clusters
from fournines.findings import Severity

MANUAL = "Pacemaker Explained"


@rule("FEN101", Severity.WARNING, Effect.OUTAGE, "SCSI fencing without unfencing",
      consequence="Resources do not wait until their node has registered its key on the disk. Fencing fails "
                  "without the key, and a fenced node does not get its access back.",
      fix="add meta provides=unfencing to the device",
      source=f"{MANUAL}, unfencing; github.com/ClusterLabs/fence-agents, issue 62")
def no_unfencing(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        if any((requires := cluster.option(each, "requires")) and requires.text == "unfencing"
               for each in cluster.primitives):
            continue
        for device in cluster.of_type("fence_scsi", "fence_mpath"):
            provides = cluster.option(device, "provides")
            if provides is None or provides.text != "unfencing":
                yield Hit(device.at, f"{device.id} ({device.type}) does not provide unfencing")


@rule("FEN102", Severity.ERROR, Effect.OUTAGE, "A static list of fencing targets that is empty",
      consequence="The device is chosen for no node. Unless another device can fence a lost node, its "
                  "resources are not recovered.",
      fix="set pcmk_host_list or pcmk_host_map on the device", source=f"{MANUAL}, pcmk_host_check")
def empty_list(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for device in cluster.fences:
            check = device.parameter("pcmk_host_check")
            listed = device.parameter("pcmk_host_list", "pcmk_host_map")
            if check is not None and check.text == "static-list" and listed is None:
                yield Hit(check.at, f"{device.id} has pcmk_host_check=static-list and lists no node",
                          Severity.WARNING if len(cluster.fences) > 1 else None)
