#!/usr/bin/python3
"""Keeps a joining gateway from announcing routers that another gateway has.

    hold_arp.py hold [--at-first-start]
    hold_arp.py release OTHER_GATEWAY...

A gateway takes a router if any of its BFD sessions is up, and none to a gateway of higher priority. Sessions
come up in any order, so a joining backup can take routers for a second and send gratuitous ARP. Their owner
does not repeat its own (OVN 25.03), and the external switch sends floating IPs to the wrong port until it
does, which took a minute. So ARP requests bypass OVN until the sessions to the other gateways are up.

Installed as /usr/lib/fournines/hold_arp.py.
"""

from __future__ import annotations

import json
import math
import sys
import time
from collections.abc import Collection

from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import reported

COOKIE = "cookie=0x99"
POLL_S = 0.2
REACTS_S = 0.5     # for ovn-controller to give the routers back
DEAD_S = 5.0       # a session that is not up by then leads to a dead gateway
LONGEST_S = 60     # the rules then expire; without a router, no session is ever enabled
RULES = ("priority=101,arp,in_port=LOCAL,actions=NORMAL", "priority=100,arp,arp_op=1,actions=LOCAL")


def vsctl(*words: str) -> str:
    """Run ovs-vsctl."""
    return commands.run("ovs-vsctl", "--timeout=20", *words, timeout_s=30)


def bridges() -> list[str]:
    """Those of the external networks."""
    mappings = vsctl("--if-exists", "get", "Open_vSwitch", ".", "external_ids:ovn-bridge-mappings")
    return [mapping.partition(":")[2] for mapping in mappings.strip('"\n').split(",") if mapping]


def tunnels() -> dict[str, str]:
    """The chassis at the other end of each."""
    found = json.loads(vsctl("--format=json", "--columns=name,external_ids", "find", "Port",
                             "external_ids:ovn-chassis-id!=none"))
    return {name: dict(ids[1])["ovn-chassis-id"].partition("@")[0] for name, ids in found["data"]}


def sessions(gateways: Collection[str]) -> list[bool]:
    """For each enabled BFD session to one of these, whether it is up."""
    peers = tunnels()
    found = json.loads(vsctl("--format=json", "--columns=name,bfd_status", "find", "Interface",
                             "bfd:enable=true"))
    return [dict(status[1]).get("state") == "up" for name, status in found["data"]
            if peers.get(name) in gateways]


def hold() -> None:
    """The node's own address goes on using ARP."""
    for bridge in bridges():
        for rule in RULES:
            commands.run("ovs-ofctl", "add-flow", bridge, f"{COOKIE},hard_timeout={LONGEST_S},{rule}",
                         timeout_s=30)


def release(gateways: Collection[str]) -> None:
    """Wait for the sessions, and remove the rules."""
    end_s, dead_at_s = time.monotonic() + LONGEST_S, math.inf
    while time.monotonic() < min(end_s, dead_at_s):
        if are_up := sessions(gateways):
            dead_at_s = min(dead_at_s, time.monotonic() + DEAD_S)
            if all(are_up):
                break
        time.sleep(POLL_S if are_up else 5 * POLL_S)
    time.sleep(REACTS_S)
    for bridge in bridges():
        commands.run("ovs-ofctl", "del-flows", bridge, f"{COOKIE}/-1", timeout_s=30)


def main(command: str, *arguments: str) -> None:
    """A gateway's switch starts without tunnels."""
    if command == "release":
        release(arguments)
    elif "--at-first-start" not in arguments or not tunnels():
        hold()


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
