#!/usr/bin/python3 -IS
"""What Masakari and Nova record of the computes' recovery. Every command may be repeated.

    facts                  print the records of each compute, as JSON
    register               make the computes the hosts of the failover segment
    report NODE=TIME...    have computes evacuated that were fenced at those times
    end-maintenance NODE   let Masakari accept notifications of the compute again
    evacuations NODE       print the number of evacuated instances that nova-compute has yet to remove there
    enable NODE            undo what the recovery did to its compute service in Nova
"""

from __future__ import annotations

import json
import sys
import time
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path

from fournines.on_node.lib import polling
from fournines.on_node.lib.errors import reported
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.lib.rest import ApiError, Json, ask

SETTINGS, TOKEN_CACHE = Path("/etc/fournines/instance-recovery.json"), Path("/run/fournines/masakari.token")
SEGMENT = "fournines"
UNFINISHED = ("new", "running", "error")   # Masakari repeats a recovery once after an error
TO_CLEAN_UP = ("accepted", "pre-migrating", "done")   # as in Nova's _destroy_evacuated_instances
CLEANED_UP_S, POLL_S = 300.0, 3.0


class Records:
    """The two APIs, through the VIP."""

    def __init__(self, settings: Json, token: str) -> None:
        self._settings = settings
        self._token = token

    def _masakari(self, method: str, path: str, body: Json | None = None) -> Json:
        return ask(method, self._settings["masakari"] + path, body, {"X-Auth-Token": self._token})[0]

    def _nova(self, method: str, path: str, body: Json | None = None) -> Json:
        headers = {"X-Auth-Token": self._token, "OpenStack-API-Version": "compute 2.53"}
        return ask(method, self._settings["nova"] + path, body, headers)[0]

    @cached_property
    def _segment(self) -> str:
        """The path of the segment's hosts. Empty if there is no segment yet."""
        found = [each for each in self._masakari("GET", "/segments")["segments"] if each["name"] == SEGMENT]
        return f"/segments/{found[0]['uuid']}/hosts" if found else ""

    def _hosts(self) -> dict[str, Json]:
        listed = self._masakari("GET", self._segment)["hosts"] if self._segment else ()
        return {each["name"]: each for each in listed}

    def _services(self) -> dict[str, Json]:
        listed = self._nova("GET", "/os-services?binary=nova-compute")["services"]
        return {each["host"]: each for each in listed}

    def _last_notifications(self) -> dict[str, Json]:
        """The latest of each host, by the host's UUID."""
        listed = self._masakari("GET", "/notifications?type=COMPUTE_HOST")["notifications"]
        return {each["source_host_uuid"]: each for each in sorted(listed, key=sent_at)}

    def facts(self) -> Json:
        """The fields of ``health.Record``, for the computes of the cluster file and the segment's hosts."""
        hosts, services, notifications = self._hosts(), self._services(), self._last_notifications()
        busy = any(each["status"] in UNFINISHED for each in notifications.values())
        found = {}
        for name in {*self._settings["computes"], *hosts}:
            host, service = hosts.get(name, {}), services.get(name, {})
            last = notifications.get(host.get("uuid", ""))
            found[name] = {
                "in_nova": bool(service), "registered": bool(host), "busy": busy,
                "maintenance": bool(host.get("on_maintenance")),
                "held_down": bool(service.get("forced_down")) or self._disabled(service),
                "recovery": last["status"] if last else "", "notified_at": sent_at(last) if last else 0}
        return found

    def _disabled(self, service: Json) -> bool:
        return bool(service.get("disabled_reason") == self._settings["reason"])

    def register(self) -> None:
        """Masakari accepts only hosts that Nova knows."""
        if not self._segment:
            self._masakari("POST", "/segments", {"segment": {
                "name": SEGMENT, "service_type": "compute", "recovery_method": "auto",
                "description": "The computes of the cluster file"}})
            del self._segment
        hosts, services, desired = self._hosts(), self._services(), self._settings["computes"]
        for name in desired:
            if name in services and name not in hosts:
                self._masakari("POST", self._segment,
                               {"host": {"name": name, "type": "compute", "control_attributes": "pacemaker"}})
        for name, host in hosts.items():
            if name not in desired:
                self._masakari("DELETE", f"{self._segment}/{host['uuid']}")

    def report(self, *fenced: str) -> None:
        """One compute that is refused does not keep the others from being evacuated."""
        hosts, notifications, refusals = self._hosts(), self._last_notifications(), []
        for node, _, at in (each.partition("=") for each in fenced):
            last = notifications.get(hosts.get(node, {}).get("uuid", ""))
            if last is None or sent_at(last) < int(at):
                try:
                    self._notify(node, int(at))
                except ApiError as refusal:
                    refusals.append(refusal)
        if refusals:
            raise refusals[0]

    def _notify(self, node: str, fenced_at: int) -> None:
        """Nova evacuates only a compute that is down, and would wait a minute for its heartbeats."""
        self._update_service(node, {"forced_down": True})
        now = datetime.fromtimestamp(max(time.time(), fenced_at), UTC)   # the DC's clock may be ahead
        self._masakari("POST", "/notifications", {"notification": {
            "type": "COMPUTE_HOST", "hostname": node, "generated_time": now.strftime("%Y-%m-%dT%H:%M:%S"),
            "payload": {"event": "STOPPED", "host_status": "NORMAL", "cluster_status": "OFFLINE"}}})

    def _update_service(self, node: str, body: Json) -> None:
        if (service := self._services().get(node)) is None:
            raise ApiError(404, f"Nova has no compute service on {node}")
        self._nova("PUT", f"/os-services/{service['id']}", body)

    def end_maintenance(self, node: str) -> None:
        """Masakari refuses this while any recovery in the segment is unfinished."""
        if host := self._hosts().get(node):
            self._masakari("PUT", f"{self._segment}/{host['uuid']}", {"host": {"on_maintenance": False}})

    def evacuations(self, node: str) -> int:
        """nova-compute marks each as completed after it has deleted the instance's disks."""
        listed = self._nova("GET", f"/os-migrations?migration_type=evacuation&source_compute={node}")
        return sum(each["status"] in TO_CLEAN_UP for each in listed["migrations"])

    def enable(self, node: str) -> None:
        """Nova refuses until nova-compute has started and removed its copies of the evacuated instances. A
        service that an operator disabled stays so."""
        enabled = {"status": "enabled"} if self._disabled(self._services().get(node, {})) else {}
        polling.retried(lambda: self._update_service(node, {"forced_down": False, **enabled}), CLEANED_UP_S,
                        POLL_S, is_lasting=lambda error: getattr(error, "status", 0) != 400)


def sent_at(notification: Json) -> int:
    """In seconds since the epoch."""
    return int(datetime.fromisoformat(notification["generated_time"]).replace(tzinfo=UTC).timestamp())


def main(command: str, *arguments: str) -> None:
    """Run one command. A failure is one line on standard error."""
    settings = json.loads(SETTINGS.read_text(encoding="utf-8"))
    with reported():
        records = Records(settings, cached_login(settings["login"], TOKEN_CACHE).text)
        if command == "facts":
            print(json.dumps(records.facts()))
        elif command == "evacuations":
            print(records.evacuations(*arguments))
        elif command == "register":
            records.register()
        elif command == "report":
            records.report(*arguments)
        else:
            {"end-maintenance": records.end_maintenance, "enable": records.enable}[command](*arguments)


if __name__ == "__main__":
    main(*sys.argv[1:])
