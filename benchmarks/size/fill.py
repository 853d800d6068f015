"""Fill a cloud that has simulated computes with routers, networks and instances, through its APIs.

A second run adds only what is missing. Each router has a gateway and one network, and the instances are
spread over those. With PORTS, only that many get a port, which is most of an instance's cost.
Usage: fournines lab run -- python fill.py ROUTERS INSTANCES [PORTS]
"""

from __future__ import annotations

import sys
import time
from concurrent.futures import ThreadPoolExecutor

import openstack

from fournines.layers.openstack.services.nova import SIMULATED_IMAGE

NAME = "simulated"
CLIENTS, PER_REQUEST, MOST_BUILDING = 3, 20, 80
POLL_S = 10.0


def prepare(cloud) -> str:
    """The image, no quotas for the project, and the flavor, whose ID it returns."""
    if cloud.image.find_image(SIMULATED_IMAGE) is None:
        image = cloud.image.post("/images", raise_exc=True, json={
            "id": SIMULATED_IMAGE, "name": NAME, "disk_format": "raw", "container_format": "bare"}).json()
        cloud.image.put(image["file"].removeprefix("/v2"), data=bytes(1 << 20), raise_exc=True,
                        headers={"Content-Type": "application/octet-stream"})
    project = cloud.current_project_id
    cloud.set_compute_quotas(project, instances=-1, cores=-1, ram=-1)
    cloud.network.update_quota(project, networks=-1, subnets=-1, routers=-1, ports=-1)
    flavor = cloud.compute.find_flavor(NAME)
    return (flavor or cloud.compute.create_flavor(name=NAME, vcpus=2, ram=4096, disk=20)).id


def in_bulk(cloud, kind: str, wanted: dict[str, dict]) -> dict[str, str]:
    """Create those networks or subnets whose name is new, many in a request. Returns the IDs by name."""
    listed = cloud.network.get(f"/{kind}?fields=id&fields=name", raise_exc=True).json()[kind]
    ids = {each["name"]: each["id"] for each in listed}
    missing = [{"name": name, **values} for name, values in wanted.items() if name not in ids]
    for first in range(0, len(missing), PER_REQUEST):
        made = cloud.network.post(f"/{kind}", json={kind: missing[first:first + PER_REQUEST]}, raise_exc=True)
        ids |= {each["name"]: each["id"] for each in made.json()[kind]}
    return {name: ids[name] for name in wanted}


def add_networks(cloud, count: int) -> list[str]:
    """Each with its router. Returns the networks' IDs."""
    gateway = {"network_id": cloud.network.find_network("public", ignore_missing=False).id}
    networks = in_bulk(cloud, "networks", {f"{NAME}-{number}": {} for number in range(count)})
    subnets = in_bulk(cloud, "subnets", {name: {"network_id": network, "cidr": "10.0.0.0/22", "ip_version": 4}
                                         for name, network in networks.items()})
    routers = {router.name: router for router in cloud.network.routers()}
    connected = {port.network_id for port in cloud.network.ports(device_owner="network:router_interface")}

    def connect(name: str) -> None:
        router = routers.get(name) or cloud.network.create_router(name=name, external_gateway_info=gateway)
        cloud.network.add_interface_to_router(router, subnet=subnets[name])

    with ThreadPoolExecutor(CLIENTS) as clients:
        list(clients.map(connect, (name for name, network in networks.items() if network not in connected)))
    return list(networks.values())


def count_servers(cloud, **filters: str) -> int:
    return sum(1 for _ in cloud.compute.servers(details=False, image=SIMULATED_IMAGE, **filters))


def add_servers(cloud, flavor: str, networks: list[str], count: int, ports: int) -> None:
    """A few requests at a time, as the tenants of a busy cloud would send them."""
    requested = count_servers(cloud)
    while (building := count_servers(cloud, status="BUILD")) or requested < count:
        if requested >= count or building + PER_REQUEST > MOST_BUILDING:
            time.sleep(POLL_S)
            continue
        more = min(PER_REQUEST, count - requested)
        network = networks[requested // PER_REQUEST % len(networks)]
        attached = [{"uuid": network}] if requested < ports else "none"
        cloud.compute.create_server(name=NAME, image_id=SIMULATED_IMAGE, flavor_id=flavor, min_count=more,
                                    max_count=more, networks=attached)
        requested += more
        print(f"{time.strftime('%T')} {requested} instances requested", flush=True)


def main(arguments: list[str]) -> int:
    """Print the progress, then how many instances are active."""
    if len(arguments) not in (2, 3) or not all(each.isdecimal() and int(each) for each in arguments):
        raise SystemExit("usage: fournines lab run -- python fill.py ROUTERS INSTANCES [PORTS]")
    routers, instances, ports = int(arguments[0]), int(arguments[1]), int(arguments[-1])
    cloud, began = openstack.connect(), time.monotonic()
    flavor, networks = prepare(cloud), add_networks(cloud, routers)
    routed = time.monotonic()
    print(f"{routers} routers in {routed - began:.0f} s", flush=True)
    add_servers(cloud, flavor, networks, instances, ports)
    active, failed = (count_servers(cloud, status=state) for state in ("ACTIVE", "ERROR"))
    print(f"{failed} instances in ERROR, after {time.monotonic() - routed:.0f} s")
    print(f"active {active} of {instances} on simulated computes")
    return 0 if active >= instances else 1


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
