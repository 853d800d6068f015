"""Compares what a run will create with what the project's quotas leave."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace

import httpx

from fournines.drills.clients.jobs.life_cycles import VOLUME_GIB
from fournines.drills.clients.openstack import ApiError, Session, describe
from fournines.drills.clients.server_parts import (
    boot_volume_gib,
    find_flavor,
    find_image,
    find_network,
    needs_boot_volume,
)
from fournines.drills.outside.plan import ObservePlan
from fournines.errors import Refused

_NOVA = {"servers": ("maxTotalInstances", "totalInstancesUsed"), "cores": ("maxTotalCores", "totalCoresUsed"),
         "MiB of memory": ("maxTotalRAMSize", "totalRAMUsed")}
_CINDER = {"volumes": ("maxTotalVolumes", "totalVolumesUsed"),
           "GiB of volumes": ("maxTotalVolumeGigabytes", "totalGigabytesUsed"),
           "snapshots": ("maxTotalSnapshots", "totalSnapshotsUsed"),
           "backups": ("maxTotalBackups", "totalBackupsUsed"),
           "GiB of backups": ("maxTotalBackupGigabytes", "totalBackupGigabytesUsed")}
_NEUTRON = {"networks": "network", "subnets": "subnet", "ports": "port", "routers": "router",
            "floating IPs": "floatingip", "security groups": "security_group"}
_GLANCE = {"images": "image_count_total", "MiB of images": "image_size_total"}
_NAMES: Mapping[str, Mapping[str, object]] = {"compute": _NOVA, "volume": _CINDER, "network": _NEUTRON,
                                              "image": _GLANCE}


async def check_quotas(plan: ObservePlan) -> ObservePlan:
    """The plan with its servers' boot volumes, and with what has no quota that can be read.

    Raises ``Refused`` if the run does not fit, or names something that the project does not see.
    """
    cloud = plan.cloud
    api = Session(cloud.keystone)
    try:
        capacity, boot_volumes = await _of_servers(api, plan)
        needed = Counter(plan.creates) + boot_volumes
        total = needed + capacity
        limits: dict[str, tuple[int, int]] = {}
        for service, names in _NAMES.items():
            if names.keys() & total.keys():
                try:
                    limits |= {name: (limit, used) async for name, limit, used in _quotas(api, service)}
                except (ApiError, httpx.HTTPError, KeyError, TypeError):
                    continue
    finally:
        await api.close()
    lacking = [f"{total[name]} more {name}, and {used} of {limit} are in use"
               for name, (limit, used) in limits.items() if total[name] and 0 <= limit < used + total[name]]
    if lacking:
        raise Refused(f"the quota of the project {cloud.project} is too small: the run needs "
                      f"{'; '.join(lacking)}",
                      hint="nothing was created. Raise the quota, leave something out, or give --read-only")
    return replace(plan, creates=needed, unchecked=tuple(name for name in needed if name not in limits))


async def _of_servers(api: Session, plan: ObservePlan) -> tuple[Counter[str], Counter[str]]:
    """The servers' cores and memory, and their boot volumes."""
    capacity: Counter[str] = Counter()
    boot_volumes: Counter[str] = Counter()
    image = plan.options.instance.image
    try:
        if plan.options.network:
            await find_network(api, plan.options.network)
        for name, servers in plan.flavors.items():
            flavor = await find_flavor(api, name)
            capacity.update({"cores": servers * flavor["vcpus"], "MiB of memory": servers * flavor["ram"]})
            if needs_boot_volume(flavor):
                sizes_gib = [VOLUME_GIB] * servers
                if image:   # one server is the instance, and the others are the jobs'
                    sizes_gib[0] = boot_volume_gib(await find_image(api, image))
                boot_volumes.update({"volumes": servers, "GiB of volumes": sum(sizes_gib)})
    except (ApiError, httpx.HTTPError) as problem:
        raise Refused(f"cannot plan the run's servers: {describe(problem)}",
                      hint="check --flavor, --image and --network with the openstack client") from None
    return capacity, boot_volumes


async def _quotas(api: Session, service: str) -> AsyncIterator[tuple[str, int, int]]:
    """The name, the limit and the use of each quota. A negative limit is none."""
    if service == "network":
        quotas = (await api.request("GET", service, f"/quotas/{await api.project()}/details"))["quota"]
        for name, key in _NEUTRON.items():
            if key in quotas:
                yield name, quotas[key]["limit"], quotas[key]["used"] + quotas[key].get("reserved", 0)
    elif service == "image":
        usage = (await api.request("GET", service, "/info/usage"))["usage"]   # empty without limits
        for name, key in _GLANCE.items():
            yield (name, usage[key]["limit"], usage[key]["usage"]) if key in usage else (name, -1, 0)
    else:
        absolute = (await api.request("GET", service, "/limits"))["limits"]["absolute"]
        for name, (limit, used) in (_NOVA if service == "compute" else _CINDER).items():
            yield name, absolute[limit], absolute[used]
