#!/usr/bin/python3
"""Drains a compute through Nova's API, with the role admin.

    facts NODE     print the state of its service and its instances, as JSON
    disable NODE   stop scheduling instances to it
    migrate NODE [ID...]   start a live migration of these or all running instances; Nova runs them in turn
    enable NODE    undo disable
    hold NODE      disable it for a restart, unless it is the last one of its zone
    release NODE   undo hold; for an empty NODE, on all computes

The variable NOVA_HOST has the login and Nova's URL as JSON. A service that an operator disabled stays so.
Installed as /usr/lib/fournines/nova_host.py; a drain sends it on standard input.
Every command may be repeated.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from urllib.parse import quote

from fournines.on_node.lib.errors import reported
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.lib.rest import TIMEOUT_S, ApiError, Json, ask

REASON, HELD = "drained by fournines", "disabled by fournines for a restart"
ARRIVE_S = 5.0   # until an instance that has just been scheduled shows its host, or an event takes effect
# Nova tells the compute of a change to its service. It waits a minute for one that is still starting.
UPDATE_S = 240.0
RUNNING, PAUSED = 1, 3   # nova.compute.power_state


class Host:
    """One compute in Nova."""

    def __init__(self, url: str, token: str, node: str) -> None:
        self._url = url
        self._headers = {"X-Auth-Token": token, "OpenStack-API-Version": "compute 2.53"}
        services = self._ask("GET", "/os-services?binary=nova-compute")["services"]
        own = [each for each in services if each["host"].partition(".")[0] == node]
        if not own:
            raise ApiError(404, f"Nova has no compute service on {node}")
        self._service = own[0]
        self._others = [each for each in services if each is not own[0]]

    def _ask(self, method: str, path: str, body: Json | None = None, timeout_s: float = TIMEOUT_S) -> Json:
        return ask(method, self._url + path, body, self._headers, timeout_s)[0]

    def _servers(self) -> list[Json]:
        query = f"/servers/detail?all_tenants=1&host={quote(self._service['host'])}"
        found = (page := self._ask("GET", query))["servers"]
        while page.get("servers_links"):
            found += (page := self._ask("GET", f"{query}&marker={found[-1]['id']}"))["servers"]
        return list(found)

    def facts(self) -> Json:
        """The fields of ``instances.NovaHost``."""
        servers = self._servers()
        busy = [each["id"] for each in servers if each["OS-EXT-STS:task_state"]]
        return {"enabled": self._takes_instances(),
                "drained": self._service["disabled_reason"] == REASON,
                "targets": sum((each["status"], each["state"]) == ("enabled", "up") for each in self._others),
                "busy": busy,
                "target_names": [other["host"].partition(".")[0] for other in self._others
                                 if (other["status"], other["state"]) == ("enabled", "up")],
                "needs": [(server["id"], need) for server in filter(_runs, servers)
                          for need in _needs(server)],
                "instances": [each["id"] for each in servers if each["id"] in busy or _runs(each)]}

    def _takes_instances(self) -> bool:
        """Whether it does, or will after its restart."""
        return bool(self._service["status"] == "enabled" or self._service["disabled_reason"] == HELD)

    def disable(self) -> None:
        """Keep the reason of a service that is disabled already."""
        if self._takes_instances():
            self._update({"status": "disabled", "disabled_reason": REASON})

    def hold(self) -> None:
        """Builds for the last compute of a zone would fail, whereas they only wait for its restart."""
        zones = {other["zone"] for other in self._others
                 if other["status"] == "enabled" and other["state"] == "up"}
        if self._service["zone"] in zones and self._service["status"] == "enabled":
            self._update({"status": "disabled", "disabled_reason": HELD})
            time.sleep(ARRIVE_S)

    def release(self) -> None:
        """Only if ``hold`` disabled it."""
        if self._service["disabled_reason"] == HELD:
            self._update({"status": "enabled"})

    def enable(self) -> None:
        """Only if a drain disabled it."""
        if self._service["disabled_reason"] == REASON:
            self._update({"status": "enabled"})

    def _update(self, body: Json) -> None:
        self._ask("PUT", f"/os-services/{self._service['id']}", body, UPDATE_S)

    def migrate(self, *only: str) -> None:
        """One instance that Nova refuses does not keep the others here."""
        refusals = []
        ids = [server["id"] for server in self._servers()
               if _runs(server) and not server["OS-EXT-STS:task_state"]]
        if only:
            ids = [server for server in ids if server in only]
        if ids:
            self._refresh_ports(ids)
        for server in ids:
            try:
                self._ask("POST", f"/servers/{server}/action",
                          {"os-migrateLive": {"host": None, "block_migration": "auto"}})
            except ApiError as refusal:
                refusals.append(refusal)
        if refusals:
            raise refusals[0]

    def _refresh_ports(self, servers: list[str]) -> None:
        """Attaching a port drops the MTU of the others from Nova's cache, and libvirt then refuses the
        migration (Nova's bug 2080531). This event fills the cache again. A site's policy may forbid it."""
        events = [{"name": "network-changed", "server_uuid": server} for server in servers]
        with suppress(ApiError):
            self._ask("POST", "/os-server-external-events", {"events": events})
            time.sleep(ARRIVE_S)


def _runs(server: Json) -> bool:
    return server["OS-EXT-STS:power_state"] in (RUNNING, PAUSED)


def _needs(server: Json) -> list[str]:
    """What limits the computes to which it can migrate live, as far as its flavor tells."""
    specs = server.get("flavor", {}).get("extra_specs", {})
    needs = {"a PCI device": "pci_passthrough:alias" in specs,
             "encrypted memory": specs.get("hw:mem_encryption", "").lower() == "true",
             "its rescue disk": server.get("OS-EXT-STS:vm_state") == "rescued",
             "dedicated CPUs": specs.get("hw:cpu_policy") in ("dedicated", "mixed")}
    for key in specs:
        scope, _, group = key.partition(":")
        if scope == "aggregate_instance_extra_specs":
            needs[f"the group {group}"] = True
    needs["huge pages"] = specs.get("hw:mem_page_size", "any") not in ("any", "small", "4", "4KB")
    return [need for need, applies in needs.items() if applies]


def _held(url: str, token: str) -> list[str]:
    services = ask("GET", f"{url}/os-services?binary=nova-compute", None, {"X-Auth-Token": token})[0]
    return [service["host"].partition(".")[0] for service in services["services"]
            if service["disabled_reason"] == HELD]


def main(command: str, node: str, *ids: str) -> None:
    """Run one command. A failure is one line on standard error."""
    given = json.loads(os.environ["NOVA_HOST"])
    with reported():
        token = cached_login(given["login"]).text
        for name in [node] if node else _held(given["url"], token):
            host = Host(given["url"], token, name)
            commands: dict[str, Callable[[], object]] = {
                "facts": host.facts, "disable": host.disable, "migrate": partial(host.migrate, *ids),
                "enable": host.enable, "hold": host.hold, "release": host.release}
            print(json.dumps(commands[command](), separators=(",", ":")))


if __name__ == "__main__":
    main(*sys.argv[1:])
