#!/usr/bin/python3
"""Take services out of Keystone's catalog. Standard input has ``login``, and ``entries`` as [type, region].

A service without endpoints is disabled, not deleted, because limits refer to its ID.
"""

from __future__ import annotations

import json
import sys
import urllib.parse

from fournines.on_node.lib.errors import reported
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.lib.rest import Json, ask


def unlist(login: Json, entries: list[list[str]]) -> None:
    """Endpoints in other regions stay. Ours go last, because they tell a plan that work is left."""
    issued = cached_login(login).text

    def call(method: str, path: str, body: Json | None = None) -> Json:
        return ask(method, login["url"] + path, body, {"X-Auth-Token": issued})[0]

    for kind, region in entries:
        for service in call("GET", f"/services?{urllib.parse.urlencode({'type': kind})}")["services"]:
            endpoints = call("GET", f"/endpoints?service_id={service['id']}")["endpoints"]
            ours = [each for each in endpoints if each["region_id"] == region]
            if len(ours) == len(endpoints):
                call("PATCH", f"/services/{service['id']}", {"service": {"enabled": False}})
            for endpoint in ours:
                call("DELETE", f"/endpoints/{endpoint['id']}")


if __name__ == "__main__":
    with reported():
        unlist(**json.load(sys.stdin))
