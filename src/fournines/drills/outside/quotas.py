"""Compares what a run will create with what the project's quotas leave."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Mapping

import httpx

from fournines.drills.clients.jobs.life_cycles import find_flavor
from fournines.drills.clients.openstack import ApiError, Session
from fournines.drills.outside.discovery import Cloud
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


async def check_quotas(cloud: Cloud, needed: Mapping[str, int], flavors: Mapping[str, int]) -> list[str]:
    """Raises ``Refused`` if the run does not fit. Returns what was needed, but has no quota that can be read.

    ``flavors`` has the number of servers of each flavor, with "" for the smallest.
    """
    api = Session(cloud.keystone)
    try:
        total = Counter(needed) + await _of_flavors(api, flavors)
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
    return [name for name in needed if name not in limits]


async def _of_flavors(api: Session, flavors: Mapping[str, int]) -> Counter[str]:
    """The cores and the memory of the servers. Raises ``Refused`` for a flavor that does not exist."""
    total: Counter[str] = Counter()
    for name, servers in flavors.items():
        try:
            flavor = await find_flavor(api, name)
        except (ApiError, httpx.HTTPError) as problem:
            raise Refused(f"cannot choose a flavor: {problem}",
                          hint="give --flavor with one of `openstack flavor list`") from None
        total.update({"cores": servers * flavor["vcpus"], "MiB of memory": servers * flavor["ram"]})
    return total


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
