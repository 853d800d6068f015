"""One command recovers the servers of a dead compute, and another returns it, with nothing running twice."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from fournines.blueprint import out_for_repair
from lab.cloud import BOOT_ID, guest_public_key, in_guest
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.rest import GLANCE, NEUTRON, NOVA, Cloud, User, new_member

pytestmark = pytest.mark.on_lab("cloud", area="dead-compute")

DEAD, OTHER, ADDRESS = "cmp2", "cmp1", "192.168.52.22"
MARK, NAME = "written-before-the-failure", "it's [red]\"web\"; -- ü"
WITHIN_S = 600.0
_MICROVERSION = {"OpenStack-API-Version": "compute 2.64"}


def nova(user: User, method: str, path: str, body: dict | None = None) -> Any:
    return user.send(method, NOVA, f"/v2.1{path}", body, _MICROVERSION).ok()


@dataclass(frozen=True)
class Tenant:
    """A member's three servers on the compute that dies."""

    plane: ControlPlane
    admin: User
    project: str
    running: str
    stopped: str
    anti_affine: str
    address: str
    """The floating IP of the running one."""

    def places(self) -> list[tuple[str, str]]:
        return [place(self.admin, server) for server in (self.running, self.stopped, self.anti_affine)]

    def domains(self, compute: str, *options: str) -> set[str]:
        listed = on(self.plane.lab, compute, "virsh", "list", "--uuid", *options).split()
        return {self.running, self.stopped, self.anti_affine}.intersection(listed)

    def down(self, status: dict) -> list[str]:
        return [server["id"] for server in status["down_servers"] if server["project"] == self.project]


def place(admin: User, server: str) -> tuple[str, str]:
    """Its compute, and its task or else its status."""
    found = nova(admin, "GET", f"/servers/{server}")["server"]
    return found["OS-EXT-SRV-ATTR:host"], found["OS-EXT-STS:task_state"] or found["status"]


def await_status(admin: User, server: str, status: str) -> None:
    eventually(lambda: place(admin, server)[1] == status, f"{server} is {status}", WITHIN_S)


def service(admin: User) -> dict:
    return nova(admin, "GET", f"/os-services?host={DEAD}")["services"][0]


def recorded(plane: ControlPlane) -> dict:
    return json.loads(on(plane.lab, "ctl3", "cat", out_for_repair.FILE))["computes"]


def blocklist(plane: ControlPlane) -> list[str]:
    listed = on(plane.lab, "ctl1", "ceph", "osd", "blocklist", "ls").split()
    return [entry for entry in listed if entry.startswith(f"{ADDRESS}:")]


def make_network(member: User, undo: ExitStack) -> tuple[str, str]:
    """A routed network, and the external one. The default security group then admits SSH."""
    def create(kind: str, **fields: object) -> str:
        path = f"/v2.0/{kind.replace('_', '-')}s"
        made = member.send("POST", NEUTRON, path, {kind: fields}).ok()[kind]["id"]
        undo.callback(member.send, "DELETE", NEUTRON, f"{path}/{made}")
        return made

    public = member.send("GET", NEUTRON, "/v2.0/networks?name=public").ok()["networks"][0]["id"]
    network = create("network", name="dead-compute")
    subnet = {"subnet_id": create("subnet", network_id=network, ip_version=4, cidr="10.21.0.0/24")}
    router = create("router", external_gateway_info={"network_id": public})
    member.send("PUT", NEUTRON, f"/v2.0/routers/{router}/add_router_interface", subnet).ok()
    undo.callback(member.send, "PUT", NEUTRON, f"/v2.0/routers/{router}/remove_router_interface", subnet)
    [default] = member.send("GET", NEUTRON, "/v2.0/security-groups?name=default").ok()["security_groups"]
    create("security_group_rule", security_group_id=default["id"], direction="ingress", protocol="tcp",
           port_range_min=22, port_range_max=22)
    return network, public


def make_template(plane: ControlPlane, admin: User, member: User, undo: ExitStack) -> dict[str, str]:
    """An image, a flavor and a key pair."""
    described = {"name": "dead-compute", "disk_format": "raw", "container_format": "bare"}
    image = member.send("POST", GLANCE, "/v2/images", described).ok()["id"]
    undo.callback(member.send, "DELETE", GLANCE, f"/v2/images/{image}")
    content = Path(plane.run("lab", "guest-image").out.strip()).read_bytes()
    member.send("PUT", GLANCE, f"/v2/images/{image}/file", content).ok()
    sizes = {"name": f"dead-compute-{uuid.uuid4().hex[:8]}", "ram": 128, "vcpus": 1, "disk": 1}
    flavor = nova(admin, "POST", "/flavors", {"flavor": sizes})["flavor"]["id"]
    undo.callback(nova, admin, "DELETE", f"/flavors/{flavor}")
    pair = {"name": "dead-compute", "public_key": guest_public_key(plane).read_text()}
    nova(member, "POST", "/os-keypairs", {"keypair": pair})
    undo.callback(nova, member, "DELETE", "/os-keypairs/dead-compute")
    return {"imageRef": image, "flavorRef": flavor, "key_name": "dead-compute"}


def delete_servers(member: User) -> None:
    for server in nova(member, "GET", "/servers")["servers"]:
        nova(member, "DELETE", f"/servers/{server['id']}")
    eventually(lambda: not nova(member, "GET", "/servers")["servers"], "the servers are deleted", WITHIN_S)


def delete_security_groups(admin: User, project: str) -> None:
    listed = admin.send("GET", NEUTRON, f"/v2.0/security-groups?project_id={project}").ok()
    for group in listed["security_groups"]:
        admin.send("DELETE", NEUTRON, f"/v2.0/security-groups/{group['id']}").ok()


@pytest.fixture
def tenant(plane: ControlPlane) -> Iterator[Tenant]:
    admin = Cloud(plane).administrator()
    with new_member(plane) as member, ExitStack() as undo:
        undo.callback(delete_security_groups, admin, member.project)
        network, public = make_network(member, undo)
        template = {**make_template(plane, admin, member, undo), "networks": [{"uuid": network}]}
        policy = {"server_group": {"name": "apart", "policy": "anti-affinity"}}
        group = nova(member, "POST", "/os-server-groups", policy)["server_group"]["id"]
        undo.callback(nova, member, "DELETE", f"/os-server-groups/{group}")
        undo.callback(delete_servers, member)

        def boot(name: str, count: int = 1, **hints: str) -> str:
            body = {"server": {"name": name, "min_count": count, **template}, "os:scheduler_hints": hints}
            return nova(member, "POST", "/servers", body)["server"]["id"]

        running, stopped = boot(NAME), boot("stopped")
        boot("apart", 2, group=group)
        pair = nova(member, "GET", f"/os-server-groups/{group}")["server_group"]["members"]
        for server in (running, stopped, *pair):
            await_status(admin, server, "ACTIVE")
        [anti_affine] = [server for server in pair if place(admin, server)[0] == DEAD]
        for server in (running, stopped):
            if place(admin, server)[0] != DEAD:
                move = {"os-migrateLive": {"host": DEAD, "block_migration": "auto"}}
                nova(admin, "POST", f"/servers/{server}/action", move)
        eventually(lambda: place(admin, running) == place(admin, stopped) == (DEAD, "ACTIVE"),
                   f"both are on {DEAD}", WITHIN_S)
        nova(member, "POST", f"/servers/{stopped}/action", {"os-stop": None})
        [port] = member.send("GET", NEUTRON, f"/v2.0/ports?device_id={running}").ok()["ports"]
        request = {"floatingip": {"floating_network_id": public, "port_id": port["id"]}}
        floating = member.send("POST", NEUTRON, "/v2.0/floatingips", request).ok()["floatingip"]
        undo.callback(member.send, "DELETE", NEUTRON, f"/v2.0/floatingips/{floating['id']}")
        in_guest(plane, floating["floating_ip_address"], f"echo {MARK} >mark && sync")
        await_status(admin, stopped, "SHUTOFF")
        yield Tenant(plane, admin, member.project, running, stopped, anti_affine,
                     floating["floating_ip_address"])


@contextmanager
def tidied_afterwards(plane: ControlPlane) -> Iterator[None]:
    """Resume it after a failure. librbd blocklists each former owner of an image's lock for an hour."""
    try:
        yield
    except BaseException:
        plane.lab.machine(DEAD).wait_up(WITHIN_S)
        plane.succeed("node", "resume", DEAD)
        raise
    finally:
        for entry in blocklist(plane):
            on(plane.lab, "ctl1", "ceph", "osd", "blocklist", "rm", entry)


def assert_recovered(tenant: Tenant, ended: dict) -> None:
    assert ended["outcome"] == "done"
    assert {tenant.running, tenant.stopped} <= set(ended["result"]["evacuated"])
    [left] = [server for server in ended["result"]["left"] if server["project"] == tenant.project]
    assert left["id"] == tenant.anti_affine
    assert "No valid host" in left["reason"]
    assert tenant.places() == [(OTHER, "ACTIVE"), (OTHER, "SHUTOFF"), (DEAD, "ACTIVE")]
    assert in_guest(tenant.plane, tenant.address, "cat mark") == MARK
    assert f"{ADDRESS}:0/0" in blocklist(tenant.plane)


def assert_returns(tenant: Tenant) -> None:
    plane = tenant.plane
    boot = in_guest(plane, tenant.address, BOOT_ID)
    print(plane.succeed("node", "resume", DEAD).out)
    eventually(lambda: tenant.places() == [(OTHER, "ACTIVE"), (OTHER, "SHUTOFF"), (DEAD, "ACTIVE")],
               "the server that was left runs again", WITHIN_S)
    assert tenant.domains(DEAD) == tenant.domains(DEAD, "--all") == {tenant.anti_affine}
    assert tenant.domains(OTHER) == {tenant.running}
    written = in_guest(plane, tenant.address, f"echo more >>mark && sync && cat mark {BOOT_ID.split()[1]}")
    assert written.split() == [MARK, "more", boot]
    assert f"{ADDRESS}:0/0" not in blocklist(plane)
    assert service(tenant.admin).items() >= {"status": "enabled", "state": "up"}.items()
    assert recorded(plane) == {}


def test_a_compute_loses_power_and_returns_after_a_controllers_reboot(plane: ControlPlane,
                                                                      tenant: Tenant) -> None:
    machine = plane.lab.machine(DEAD)
    with tidied_afterwards(plane):
        machine.power_off()
        try:
            eventually(lambda: service(tenant.admin)["state"] == "down", "Nova misses it", WITHIN_S)
            shown = plane.run("status").out
            print(shown)
            assert f"to recover them: fournines node evacuate {DEAD}" in shown
            assert f"{NAME!r} ({tenant.running})" in shown
            assert tenant.stopped not in shown

            assert_recovered(tenant, plane.succeed("node", "evacuate", DEAD, "--yes", "--json").events[-1])

            plane.succeed("reboot", "--node", "ctl3", "--yes")
            assert DEAD in recorded(plane)
        finally:
            machine.power_on()
        machine.wait_up(WITHIN_S)
        # nova-compute starts at boot, and cannot open the disk of the server that was left.
        await_status(tenant.admin, tenant.anti_affine, "ERROR")
        assert tenant.domains(DEAD) == set()
        status = plane.run("status", "--json").data
        assert (status["out_for_repair"], tenant.down(status)) == ([DEAD], [tenant.anti_affine])
        assert_returns(tenant)


def test_a_compute_that_was_only_cut_off_loses_its_copies(plane: ControlPlane, tenant: Tenant) -> None:
    machine, command = plane.lab.machine(DEAD), ("node", "evacuate", DEAD, *plane.over_ssh)
    with tidied_afterwards(plane):
        assert f"{DEAD} answers" in plane.run(*command, "--yes", "--is-off").err
        machine.cut("management")
        try:
            assert plane.run(*command, "--dry-run").code == 2
            assert f"{ADDRESS}:0/0" not in blocklist(plane)
            assert_recovered(tenant, plane.succeed(*command, "--yes", "--json").events[-1])
            assert plane.succeed(*command, "--yes", "--json").events[-1]["result"]["evacuated"] == []
            assert place(tenant.admin, tenant.anti_affine) == (DEAD, "ACTIVE")
        finally:
            machine.heal("management")
        assert tenant.domains(DEAD) == {tenant.running, tenant.anti_affine}
        write = "timeout 60 rados --id nova --pool vms put fenced /etc/hostname 2>&1 || true"
        assert "(108)" in on(plane.lab, DEAD, "sh", "-c", write)   # EBLOCKLISTED
        assert_returns(tenant)
