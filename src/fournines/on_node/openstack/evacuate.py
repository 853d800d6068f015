"""Evacuates a dead compute through Nova's API, and lets Nova use it again.

    disable NODE        stop scheduling instances to it
    evacuate NODE ID    start the evacuation of a server, and wait until a compute has taken it or none will
    reboot NODE ID...   hard reboot those of the servers that are in ERROR there
    enable NODE         undo disable
    many                evacuate the [NODE, ID] pairs under "servers", "at_once" at a time, each to its end

Standard input has the login and Nova's URL as JSON. Every command may be repeated.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from fournines.on_node.lib import polling
from fournines.on_node.lib.errors import Refused, reported
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.lib.rest import ApiError, Json, is_lasting
from fournines.on_node.openstack.nova_host import Host

REASON = "out for repair; fournines node resume enables it"
MOVABLE_STATES = ("active", "stopped")
# A request waits in the compute's queue until it returns. nova-compute drops a reboot that is outdated by
# then, but it would start a second copy of a server before it looks at the task.
SAFE_TASKS = ("", "rebooting", "reboot_pending", "reboot_started", "rebooting_hard", "reboot_pending_hard",
              "reboot_started_hard")
SCHEDULED_S, REBUILT_S, POLL_S = 300.0, 900.0, 2.0
_VM_STATE, _TASK_STATE, _NOT_FOUND = "OS-EXT-STS:vm_state", "OS-EXT-STS:task_state", 404


class DeadHost(Host):
    """Its microversion keeps a server's state. From 2.95 on, an evacuation stops every server."""

    def disable(self) -> None:
        """Keep the reason of a service that is disabled already."""
        if self._takes_instances():
            self._update({"status": "disabled", "disabled_reason": REASON})

    def enable(self) -> None:
        """Nova passes this on to nova-compute, which may still be starting."""
        if self._service["disabled_reason"] == REASON:
            polling.retried(lambda: self._update({"status": "enabled"}), SCHEDULED_S, POLL_S, is_lasting)

    def _server(self, server: str) -> Json | None:
        """None if it has left this compute, or has been deleted."""
        try:
            found: Json = self._ask("GET", f"/servers/{server}")["server"]
        except ApiError as error:
            if error.status == _NOT_FOUND:
                return None
            raise
        return found if found["OS-EXT-SRV-ATTR:host"] == self._service["host"] else None

    def _is_being_scheduled(self, server: str) -> bool:
        """A destination's claim ends the status accepted. After a failure, the task ends last."""
        found = self._server(server)
        if found is None or not found[_TASK_STATE]:
            return False
        migrations = self._ask("GET", f"/os-migrations?instance_uuid={server}")["migrations"]
        return not any(migration["status"] == "pre-migrating" for migration in migrations)

    def evacuate(self, server: str) -> None:
        """A server that Nova refuses, such as one with a vTPM, stays as it is."""
        found = self._server(server)
        if found is None:
            return
        state, task = found[_VM_STATE], found[_TASK_STATE] or ""
        if state not in MOVABLE_STATES or task not in SAFE_TASKS:
            return
        try:
            self._ask("POST", f"/servers/{server}/action", {"evacuate": {}})
        except ApiError as error:
            if not error.status:
                raise
            return
        if not polling.wait_until(lambda: not self._is_being_scheduled(server), SCHEDULED_S, POLL_S):
            raise Refused(f"no compute has taken or refused the server {server} within {SCHEDULED_S:g} s")

    def await_rebuild(self, server: str) -> None:
        """One that takes longer goes on by itself."""
        def has_ended() -> bool:
            found = self._server(server)
            return found is None or not found[_TASK_STATE]

        polling.wait_until(has_ended, REBUILT_S, POLL_S)

    def reboot(self, *servers: str) -> None:
        """It does not wait for them."""
        for server in servers:
            found = self._server(server)
            if found and found[_VM_STATE] == "error" and not found[_TASK_STATE]:
                self._ask("POST", f"/servers/{server}/action", {"reboot": {"type": "HARD"}})


def evacuate_many(given: Json) -> None:
    """Each server gets a login, because the whole may outlast a token."""
    def one(pair: list[str]) -> None:
        node, server = pair
        host = DeadHost(given["url"], cached_login(given["login"]).text, node)
        host.evacuate(server)
        host.await_rebuild(server)

    cached_login(given["login"])   # so that the threads find a token
    with ThreadPoolExecutor(given["at_once"]) as pool:
        list(pool.map(one, given["servers"]))


def main(command: str, node: str = "", *servers: str) -> None:
    """Run one command. A failure is one line on standard error."""
    given = json.load(sys.stdin)
    with reported():
        if command == "many":
            evacuate_many(given)
            return
        host = DeadHost(given["url"], cached_login(given["login"]).text, node)
        commands: dict[str, Callable[..., None]] = {
            "disable": host.disable, "evacuate": host.evacuate, "reboot": host.reboot, "enable": host.enable}
        commands[command](*servers)


if __name__ == "__main__":
    main(*sys.argv[1:])
