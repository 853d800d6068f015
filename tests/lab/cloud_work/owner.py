"""An ordinary member who uses the APIs directly, and the means to make that member's jobs slow."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from fournines.on_node.openstack import build_claims
from fournines.on_node.openstack.nova_work import REASON
from lab.cloud_work.tenant import CONTROLLERS, PATIENCE_S, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.rest import CINDER, NOVA, Response, User, new_member

NOVA_VERSION = {"OpenStack-API-Version": "compute 2.79"}
HOLD, WRAPPER = "/run/hold-rbd", "/usr/sbin/rbd"   # before /usr/bin on the daemons' path
_WRAPPER_TEXT = f"""#!/bin/sh
case $1 in *-diff) while [ -e {HOLD} ]; do sleep 1; done;; esac
exec /usr/bin/rbd "$@"
"""


class Owner:
    """``kind`` is server, backup, snapshot or volume."""

    def __init__(self, user: User) -> None:
        self.user = user

    def send(self, method: str, kind: str, path: str = "", body: dict | None = None) -> Response:
        if kind == "server":
            return self.user.send(method, NOVA, f"/v2.1/servers{path}", body, NOVA_VERSION)
        return self.user.send(method, CINDER, f"/v3/{kind}s{path}", body)

    def create(self, kind: str, **fields: Any) -> str:
        return self.send("POST", kind, body={kind: fields}).ok()[kind]["id"]

    def act(self, kind: str, resource: str, action: str, arguments: dict | None = None) -> None:
        self.send("POST", kind, f"/{resource}/action", {action: arguments}).ok()

    def statuses(self, kind: str) -> dict[str, str]:
        return {each["id"]: each["status"] for each in self.send("GET", kind, "/detail").ok()[f"{kind}s"]}

    def wait_for(self, kind: str, status: str | None, *resources: str) -> None:
        """None stands for gone."""
        def have_it() -> bool:
            statuses = self.statuses(kind)
            return all(statuses.get(each) == status for each in resources)

        eventually(have_it, f"{kind}s {resources} are {status}", PATIENCE_S)

    def volumes(self, count: int) -> list[str]:
        volumes = [self.create("volume", size=1) for _ in range(count)]
        self.wait_for("volume", "available", *volumes)
        return volumes

    def backup_of(self, volume: str) -> str:
        backup = self.create("backup", volume_id=volume)
        self.wait_for("backup", "available", backup)
        return backup

    def start_build(self, volume: str) -> str:
        """A server without a network, which boots from that empty volume."""
        self.act("volume", volume, "os-set_bootable", {"bootable": True})
        self.act("volume", volume, "os-set_image_metadata", {"metadata": {"os_shutdown_timeout": "0"}})
        flavors = self.user.send("GET", NOVA, "/v2.1/flavors/detail").ok()["flavors"]
        smallest = min(flavors, key=lambda flavor: flavor["ram"])
        disk = {"boot_index": 0, "uuid": volume, "source_type": "volume", "destination_type": "volume"}
        return self.create("server", name="server", flavorRef=smallest["id"], networks="none",
                           block_device_mapping_v2=[disk])

    def shelved_server(self, volume: str) -> str:
        server = self.start_build(volume)
        self.wait_for("server", "ACTIVE", server)
        self.act("server", server, "shelve")
        self.wait_for("server", "SHELVED_OFFLOADED", server)
        return server

    def delete_everything(self) -> None:
        for kind in ("server", "backup", "snapshot", "volume"):
            resources = self.statuses(kind)
            for resource in resources:
                self.send("DELETE", kind, f"/{resource}").ok()
            self.wait_for(kind, None, *resources)


@contextmanager
def owner_of_project(plane: ControlPlane) -> Iterator[Owner]:
    """The member must be able to delete what is left at the end."""
    with new_member(plane) as user:
        quotas = {"quota_set": {"volumes": 20, "backups": 20}}
        user.cloud.administrator().send("PUT", CINDER, f"/v3/os-quota-sets/{user.project}", quotas).ok()
        owner = Owner(user)
        try:
            yield owner
        finally:
            owner.delete_everything()


def on_running(plane: ControlPlane, nodes: tuple[str, ...], *argv: str) -> None:
    for node in nodes:
        if plane.lab.machine(node).power.runs:
            on(plane.lab, node, *argv)


@contextmanager
def build_at_a_conductor(plane: ControlPlane, owner: Owner, volume: str) -> Iterator[tuple[str, str]]:
    """The server and the controller whose conductor waits for the schedulers meanwhile."""
    def claimers() -> list[str]:
        if not sql(plane, f"SHOW TABLES FROM nova_api LIKE '{build_claims.TABLE}'"):
            return []
        return sql(plane, f"SELECT host FROM nova_api.{build_claims.TABLE} WHERE instance_uuid = '{server}'")

    on_running(plane, CONTROLLERS, "systemctl", "kill", "--signal=STOP", "nova-scheduler")
    try:
        server = owner.start_build(volume)
        eventually(claimers, "a conductor has claimed the build")
        yield server, claimers()[0]
    finally:
        on_running(plane, CONTROLLERS, "systemctl", "kill", "--signal=CONT", "nova-scheduler")


def assert_fails_and_frees(owner: Owner, server: str, volume: str) -> None:
    """A lost build ends in ERROR with the reason, and its deletion frees its volume."""
    owner.wait_for("server", "ERROR", server)
    assert REASON in owner.send("GET", "server", f"/{server}").ok()["server"]["fault"]["message"]
    owner.send("DELETE", "server", f"/{server}").ok()
    owner.wait_for("server", None, server)
    owner.wait_for("volume", "available", volume)


@contextmanager
def copies_held(plane: ControlPlane, nodes: tuple[str, ...] = CONTROLLERS) -> Iterator[None]:
    """Backups and restores make no progress meanwhile, as if their volumes were very large. A node that is
    off at the end keeps the wrapper, which is harmless without the file that it waits for."""
    on_running(plane, nodes, "sh", "-c", f'printf %s "$0" > {WRAPPER}; chmod 755 {WRAPPER}; touch {HOLD}',
               _WRAPPER_TEXT)
    try:
        yield
    finally:
        on_running(plane, nodes, "rm", "-f", HOLD, WRAPPER)
