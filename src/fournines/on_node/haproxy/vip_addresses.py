#!/usr/bin/python3
"""Prepare for Keepalived and clean up after it. Run by its unit.

    vip_addresses.py prepare NETWORK=ADDRESS ...   record the interface that has each address
    vip_addresses.py release VIP ...               remove the VIPs from all interfaces

A killed Keepalived leaves its VIPs behind, and another node takes them within a second. Without the release
there would be two holders. Installed as /usr/lib/fournines/vip_addresses.py.
"""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

from fournines.on_node.lib import commands

INTERFACES = Path("/run/fournines/interfaces")
STATES = Path("/run/fournines/vrrp")
QUORUM_NOTES = Path("/run/fournines/witness")   # Keepalived cannot track a file in a missing directory
IP_TIMEOUT_S = 5


def interfaces_by_address() -> dict[str, list[tuple[str, int]]]:
    """The interfaces and prefix lengths of each IPv4 address."""
    said = commands.run("ip", "-j", "-4", "address", "show", timeout_s=IP_TIMEOUT_S)
    found: dict[str, list[tuple[str, int]]] = {}
    for interface in json.loads(said):
        for info in interface.get("addr_info", []):
            found.setdefault(info["local"], []).append((interface["ifname"], info["prefixlen"]))
    return found


def prepare(networks: dict[str, str]) -> int:
    """Write the lines that keepalived.conf includes. Returns 1 if an address is not up yet."""
    known = interfaces_by_address()
    missing = [f"{address} ({network})" for network, address in networks.items() if address not in known]
    if missing:
        print(f"no interface has {', '.join(missing)}", file=sys.stderr)
        return 1
    for folder in (STATES, INTERFACES, QUORUM_NOTES):
        folder.mkdir(parents=True, exist_ok=True)
    for network, address in networks.items():
        interface = known[address][0][0]
        for suffix, line in (("conf", f"interface {interface}"), ("device.conf", f"$DEVICE={interface}")):
            fresh = INTERFACES / f"{network}.new"
            fresh.write_text(f"{line}\n", encoding="utf-8")
            fresh.replace(INTERFACES / f"{network}.{suffix}")
    return 0


def release(vips: list[str]) -> int:
    """Remove the VIPs and the recorded VRRP states. Returns 1 if a VIP could not be removed."""
    shutil.rmtree(STATES, ignore_errors=True)
    STATES.mkdir(parents=True)
    known = interfaces_by_address()
    stuck = 0
    for vip in vips:
        for interface, prefix in known.get(vip, []):
            print(f"removing {vip}/{prefix} from {interface}, where Keepalived left it")
            removed = commands.attempt("ip", "address", "del", f"{vip}/{prefix}", "dev", interface,
                                       timeout_s=IP_TIMEOUT_S)
            sys.stderr.write(removed.stderr)
            stuck |= removed.returncode
    return 1 if stuck else 0


def main(arguments: list[str]) -> int:
    """The exit status."""
    match arguments:
        case ["prepare", *pairs]:
            return prepare(dict(pair.split("=", 1) for pair in pairs))
        case ["release", *vips]:
            return release(vips)
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
