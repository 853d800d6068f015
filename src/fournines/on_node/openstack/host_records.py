#!/usr/bin/python3
"""Change the records that Nova, Placement, Neutron and Cinder keep of hosts.

    host_records.py disable   schedule no more instances to them
    host_records.py delete    delete their services, agents and resource providers
    host_records.py rebind    move the ports and allocations of instances to the hosts that Nova names
    host_records.py reboot    hard reboot instances together, and wait; Nova's records tell how each ended

The arguments are JSON on standard input, because they include the password. Every command may be repeated.
"""

from __future__ import annotations

import json
import sys
from concurrent.futures import ThreadPoolExecutor

from fournines.on_node.lib import commands, polling
from fournines.on_node.lib.errors import Refused, reported
from fournines.on_node.lib.keystone import log_in
from fournines.on_node.lib.rest import ApiError, Json, ask

WRITE_S = 240.0
POLL_S = 2.0
HEAL = ("runuser", "-u", "nova", "--", "nova-manage", "placement", "heal_allocations")
NOTHING_TO_HEAL = 4
MICROVERSIONS = {"nova": "compute 2.53", "placement": "placement 1.28"}


class Cloud:
    """The APIs of one controller. ``urls`` has those that the cloud runs."""

    def __init__(self, urls: dict[str, str], token: str, hosts: list[str]) -> None:
        self.urls, self._token, self._hosts = urls, token, hosts

    def ask(self, method: str, service: str, path: str, body: Json | None = None) -> Json:
        version = {"OpenStack-API-Version": MICROVERSIONS[service]} if service in MICROVERSIONS else {}
        return ask(method, self.urls[service] + path, body, {"X-Auth-Token": self._token, **version},
                   WRITE_S)[0]

    def of_hosts(self, service: str, path: str, key: str, field: str = "host") -> list[Json]:
        """The records of the removed hosts. A host may have a domain, or Cinder's ``@backend``."""
        listed = self.ask("GET", service, path)[key] if service in self.urls else ()
        return [each for each in listed if each[field].partition("@")[0].partition(".")[0] in self._hosts]


def disable(cloud: Cloud) -> None:
    for each in cloud.of_hosts("nova", "/v2.1/os-services?binary=nova-compute", "services"):
        cloud.ask("PUT", "nova", f"/v2.1/os-services/{each['id']}",
                  {"status": "disabled", "disabled_reason": "fournines node remove"})


def delete(cloud: Cloud, project: str) -> None:
    """Nova refuses to delete a compute that has instances, which ends the script before Placement."""
    for each in cloud.of_hosts("nova", "/v2.1/os-services", "services"):
        cloud.ask("DELETE", "nova", f"/v2.1/os-services/{each['id']}")
    for each in cloud.of_hosts("placement", "/resource_providers", "resource_providers", "name"):
        delete_provider(cloud, each["uuid"])
    for each in cloud.of_hosts("neutron", "/v2.0/agents", "agents"):
        try:
            cloud.ask("DELETE", "neutron", f"/v2.0/agents/{each['id']}")
        except ApiError as refusal:
            if refusal.status != 404:   # the agents of one chassis go together
                raise
    with ThreadPoolExecutor(3) as pool:   # each command needs seconds to start
        list(pool.map(remove_from_cinder, cloud.of_hosts("cinder", f"/v3/{project}/os-services", "services")))


def remove_from_cinder(service: Json) -> None:
    """It has no API for this."""
    commands.run("runuser", "-u", "cinder", "--", "cinder-manage", "service", "remove", service["binary"],
                 service["host"], timeout_s=None)


def delete_provider(cloud: Cloud, provider: str) -> None:
    """Nova leaves a provider behind if instances were evacuated from it, because they keep an allocation."""
    path = f"/resource_providers/{provider}"
    for consumer in cloud.ask("GET", "placement", f"{path}/allocations")["allocations"]:
        held = cloud.ask("GET", "placement", f"/allocations/{consumer}")
        del held["allocations"][provider]
        cloud.ask("PUT", "placement", f"/allocations/{consumer}", held)
    cloud.ask("DELETE", "placement", path)


def rebind(cloud: Cloud, hosts: dict[str, str]) -> None:
    """All old allocations go first, because instances may have changed places between full computes."""
    for instance, host in hosts.items():
        rebind_ports(cloud, instance, host)
        if cloud.ask("GET", "placement", f"/allocations/{instance}")["allocations"]:
            cloud.ask("DELETE", "placement", f"/allocations/{instance}")
    for instance in hosts:
        healed = commands.attempt(*HEAL, "--instance", instance, timeout_s=None)
        if healed.returncode not in (0, NOTHING_TO_HEAL):
            raise Refused(f"the allocations of {instance} were not healed: {commands.message_of(healed)}")


def rebind_ports(cloud: Cloud, instance: str, host: str) -> None:
    for port in cloud.ask("GET", "neutron", f"/v2.0/ports?device_id={instance}")["ports"]:
        path = f"/v2.0/ports/{port['id']}"
        for each in cloud.ask("GET", "neutron", f"{path}/bindings")["bindings"]:
            if each["status"] == "INACTIVE":   # the backup was taken during a migration
                cloud.ask("DELETE", "neutron", f"{path}/bindings/{each['host']}")
        profile = {key: value for key, value in port["binding:profile"].items() if key != "migrating_to"}
        cloud.ask("PUT", "neutron", path, {"port": {"binding:host_id": host, "binding:profile": profile}})


def reboot(cloud: Cloud, instances: list[str], within_s: float) -> None:
    """One that Nova refuses, or that its owner deletes meanwhile, does not hold up the others."""
    def ask_about(instance: str, method: str, path: str = "", body: Json | None = None) -> Json | None:
        try:
            return cloud.ask(method, "nova", f"/v2.1/servers/{instance}{path}", body)
        except ApiError as refusal:
            if refusal.status not in (404, 409):
                raise
        return None

    busy = [each for each in instances
            if ask_about(each, "POST", "/action", {"reboot": {"type": "HARD"}}) is not None]
    for _ in polling.attempts(within_s, POLL_S):
        busy = [each for each in busy
                if (shown := ask_about(each, "GET")) and shown["server"]["OS-EXT-STS:task_state"]]
        if not busy:
            return


def main(command: str) -> None:
    """A failure is one line on standard error."""
    arguments = json.load(sys.stdin)
    with reported():
        token = log_in(arguments["login"])   # a cached one could expire during a long run
        cloud = Cloud(arguments["urls"], token.text, arguments.get("hosts", []))
        if command == "disable":
            disable(cloud)
        elif command == "rebind":
            rebind(cloud, arguments["instances"])
        elif command == "reboot":
            reboot(cloud, arguments["instances"], arguments["within_s"])
        else:
            delete(cloud, token.project)


if __name__ == "__main__":
    main(*sys.argv[1:])
