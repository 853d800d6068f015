#!/usr/bin/python3
"""Configures the local Open vSwitch as an OVN chassis: ovn_chassis.py SETTINGS.json

Each bridge takes over the interface that has a given address, with the interface's IPv4 addresses and routes.
A bridge under ``ports`` takes a named interface without an address. It may be run again at any time.
"""

from __future__ import annotations

import json
import sys
from functools import partial
from pathlib import Path
from typing import Any

from fournines.on_node.lib import commands
from fournines.on_node.lib.drained import DRAINED
from fournines.on_node.lib.errors import reported

UPLINK = "external_ids:fournines-uplink"


run = partial(commands.run, timeout_s=None)


def vsctl(*words: str) -> str:
    """Run ovs-vsctl."""
    return run("ovs-vsctl", "--timeout=60", *words)


def addresses() -> dict[str, list[str]]:
    """The IPv4 addresses of each interface, with their prefix lengths."""
    return {link["ifname"]: [f"{each['local']}/{each['prefixlen']}" for each in link["addr_info"]]
            for link in json.loads(run("ip", "-json", "-4", "address", "show"))}


def take_over(bridge: str, address: str, datapath: str) -> None:
    """Make the interface that has ``address`` a port of ``bridge``, and move its addresses and routes."""
    found = addresses()
    holders = [name for name, held in found.items()
               if any(each.split("/")[0] == address.split("/")[0] for each in held)]
    if not holders:
        sys.exit(f"no interface has the address {address}, which identifies the port of {bridge}")
    vsctl("--may-exist", "add-br", bridge, "--", "set", "Bridge", bridge, f"datapath_type={datapath}")
    for interface in (name for name in holders if name != bridge):
        routes = json.loads(run("ip", "-json", "-4", "route", "show", "dev", interface))
        vsctl("--may-exist", "add-port", bridge, interface)
        run("ip", "link", "set", bridge, "up")
        for each in found[interface]:
            run("ip", "address", "replace", each, "dev", bridge)
        run("ip", "-4", "address", "flush", "dev", interface)
        for route in (each for each in routes if "gateway" in each):
            run("ip", "route", "replace", route["dst"], "via", route["gateway"], "dev", bridge,
                "metric", str(route.get("metric", 0)))
        if datapath == "netdev":
            # The kernel still receives the port's packets too, and would answer each one twice.
            Path(f"/proc/sys/net/ipv4/conf/{interface}/rp_filter").write_text("1\n", encoding="ascii")


def require_unused(bridge: str, interface: str) -> None:
    """End the script unless ``interface`` exists and has no address."""
    run("ip", "link", "show", "dev", interface)
    if held := addresses().get(interface):
        sys.exit(f"{interface} has the address {held[0]}, which would stop working as a port of {bridge}")


def attach(bridge: str, interface: str, datapath: str) -> None:
    """Make ``interface`` the uplink of ``bridge``."""
    vsctl("--may-exist", "add-br", bridge, "--", "set", "Bridge", bridge, f"datapath_type={datapath}")
    vsctl("--may-exist", "add-port", bridge, interface, "--", "set", "Port", interface, f"{UPLINK}={bridge}")
    run("ip", "link", "set", "dev", interface, "up")


def remove_uplinks(bridge: str, but: str) -> None:
    """Remove the ports that ``attach`` added to ``bridge``. A second uplink would make a loop."""
    for port in vsctl("--bare", "--columns=name", "find", "Port", f"{UPLINK}={bridge}").split():
        if port != but:
            vsctl("del-port", port)


def configure(settings: dict[str, Any]) -> None:
    """``other_config`` comes first, because it only affects ports that are added later."""
    ports = settings.get("ports", {})
    for bridge, interface in ports.items():
        require_unused(bridge, interface)
    if DRAINED.exists():   # a drained node is no gateway
        settings["external_ids"]["ovn-cms-options"] = ""
    for column in ("other_config", "external_ids"):
        pairs = [f"{column}:{key}={json.dumps(value)}" for key, value in settings[column].items()]
        if pairs:
            vsctl("set", "Open_vSwitch", ".", *pairs)
    if settings["manager"] and settings["manager"] not in vsctl("get-manager").split():
        vsctl("--", "--id=@new", "create", "Manager", f"target={json.dumps(settings['manager'])}",
              "inactivity_probe=0", "--", "add", "Open_vSwitch", ".", "manager_options", "@new")
    for bridge in vsctl("list-br").split():   # first, so that an interface can move to another bridge
        remove_uplinks(bridge, but=ports.get(bridge, ""))
    for bridge, address in settings["bridges"].items():
        take_over(bridge, address, settings["datapath"])
    for bridge, interface in ports.items():
        attach(bridge, interface, settings["datapath"])


if __name__ == "__main__":
    with reported():
        configure(json.loads(Path(sys.argv[1]).read_text(encoding="utf-8")))
