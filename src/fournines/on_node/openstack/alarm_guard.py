"""Keep aodh-notifier, which posts to tenants' URLs, away from the controller's own and private networks.

It judges each connection, so a name or a redirect that leads there fails too. ``ALARM_RULES`` has words such
as ``+10.0.0.100:5000`` and ``-10.0.0.0/24``, of which the first that matches decides. Without a match, the
address must be a public one.

Installed as /usr/lib/fournines/aodh-notifier/sitecustomize.py, which Python imports at its start.
"""

from __future__ import annotations

import os
import socket
import sys
from ipaddress import ip_address, ip_network
from typing import Any


def is_allowed(host: str, port: int, rules: str) -> bool:
    """``host`` is an address: requests and amqp resolve a name before they connect."""
    address = ip_address(host)
    address = getattr(address, "ipv4_mapped", None) or address
    for rule in rules.split():
        network, _, only_port = rule[1:].partition(":")
        if address in ip_network(network) and only_port in ("", str(port)):
            return rule.startswith("+")
    return address.is_global


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    """Aodh logs the error with the alarm's ID."""
    if event == "socket.connect" and arguments[0].family in (socket.AF_INET, socket.AF_INET6):
        host, port = arguments[1][:2]
        if not is_allowed(host, port, os.environ["ALARM_RULES"]):
            raise PermissionError(f"alarms may not reach {host}: see layers.api.alarm_receivers")


if __name__ == "sitecustomize":
    sys.addaudithook(audit)
