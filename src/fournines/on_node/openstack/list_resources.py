"""Prints the IDs of all projects, servers, volumes and networks that the APIs list, as JSON.

Standard input has the login, and the URL of each kind's listing, as JSON.
"""

from __future__ import annotations

import json
import sys

from fournines.on_node.lib.errors import reported
from fournines.on_node.lib.keystone import log_in
from fournines.on_node.lib.rest import ask

PAGE_S = 600.0


def listed(url: str, kind: str, token: str) -> list[str]:
    """Of every page."""
    found: list[str] = []
    while True:
        marker = f"&marker={found[-1]}" if found else ""
        page, _ = ask("GET", url + marker, None, {"X-Auth-Token": token}, PAGE_S)
        found += [each["id"] for each in page[kind]]
        if not page[kind] or not any(link["rel"] == "next" for link in page.get(f"{kind}_links", ())):
            return found


if __name__ == "__main__":
    given = json.load(sys.stdin)
    with reported():
        login = log_in(given["login"])
        print(json.dumps({kind: listed(url.replace("{project}", login.project), kind, login.text)
                          for kind, url in given["urls"].items()}))
