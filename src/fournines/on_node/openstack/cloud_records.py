#!/usr/bin/python3
"""Reads and creates records of a cloud through its APIs, with the role admin.

    cloud_records.py list      print chosen fields of some collections, as JSON
    cloud_records.py network   create or update an external network and its subnet

The arguments are JSON on standard input, because they include the password. Both commands may be repeated.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Iterator

from fournines.on_node.lib.errors import reported
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.lib.rest import ApiError, Json, ask

PING_S, PING_WAITS = 2.0, 7   # a metadata agent delays its answer by up to 10 s
WRITE_S = 240.0   # a new worker's first write is slow, and other services may be starting beside it


def collection(url: str, key: str, headers: dict[str, str]) -> Iterator[Json]:
    """The items of a collection, over all of its pages."""
    while url:
        page = ask("GET", url, None, headers)[0]
        yield from page[key]
        url = next((link["href"] for link in page.get(f"{key}_links", ()) if link["rel"] == "next"), "")


def pinged_agents(url: str, headers: dict[str, str]) -> list[Json]:
    """Neutron pings OVN's agents only when they are listed. After two listings at once, it shows them as dead
    until they have answered. A host on which none answers is waited for only once."""
    agents = list(collection(url, "agents", headers))
    for waited in range(PING_WAITS):
        silent = {agent["host"] for agent in agents if not agent["alive"]}
        if waited:
            silent &= {agent["host"] for agent in agents if agent["alive"]}
        if not silent:
            break
        time.sleep(PING_S)
        agents = list(collection(url, "agents", headers))
    return agents


def listed(lists: Json, token: str, project: str) -> Json:
    """For each named list, one row of ``fields`` per item."""
    rows = {}
    for name, desired in lists.items():
        url = desired["url"].replace("{project}", project)
        headers = {**desired["headers"], "X-Auth-Token": token}
        key = desired["key"]
        items = pinged_agents(url, headers) if key == "agents" else collection(url, key, headers)
        rows[name] = [[item.get(field) for field in desired["fields"]] for item in items]
    return rows


def ensure_network(url: str, network: Json, subnet: Json, token: str) -> None:
    """Create what is missing and update the subnet's range. Existing subnets are never deleted."""
    headers = {"X-Auth-Token": token}
    # A segment carries one network, so this finds it even if it was renamed.
    query = "&".join(f"{key}={value}" for key, value in network.items() if key.startswith("provider:"))
    found = next(collection(f"{url}/networks?{query}", "networks", headers), None)
    found = found or ask("POST", f"{url}/networks", {"network": network}, headers, WRITE_S)[0]["network"]
    if not found["router:external"]:
        raise ApiError(409, f"the network {found['name']} has that segment, and is not external")
    if network.get("shared") and not found["shared"]:
        ask("PUT", f"{url}/networks/{found['id']}", {"network": {"shared": True}}, headers, WRITE_S)
    subnets = collection(f"{url}/subnets?network_id={found['id']}", "subnets", headers)
    existing = next((each for each in subnets if each["cidr"] == subnet["cidr"]), None)
    if existing is None:
        ask("POST", f"{url}/subnets", {"subnet": {**subnet, "network_id": found["id"]}}, headers, WRITE_S)
        return
    changes = {key: subnet[key] for key in ("allocation_pools", "gateway_ip") if existing[key] != subnet[key]}
    if subnet["enable_dhcp"] and not existing["enable_dhcp"]:
        changes["enable_dhcp"] = True
    if changes:
        ask("PUT", f"{url}/subnets/{existing['id']}", {"subnet": changes}, headers, WRITE_S)


def main() -> None:
    """Run one command. A failure is one line on standard error."""
    if sys.argv[1:] not in (["list"], ["network"]):
        sys.exit("usage: cloud_records.py list | network")
    arguments = json.load(sys.stdin)
    with reported():
        token = cached_login(arguments["login"])
        if sys.argv[1] == "list":
            rows = listed(arguments["lists"], token.text, token.project)
            print(json.dumps(rows, separators=(",", ":")))
        else:
            ensure_network(arguments["url"], arguments["network"], arguments["subnet"], token.text)


if __name__ == "__main__":
    main()
