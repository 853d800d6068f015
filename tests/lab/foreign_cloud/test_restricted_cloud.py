"""Drills as a member without routers and local disks, under a rate limit, and beside the member's own work.

The cloud example's computes have no physical network. So the provider network here is one that the
administrator shares and routes without NAT, which a member cannot tell from a flat one.
"""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

from fournines.drills.analysis.throttling import THROTTLING
from fournines.drills.checkers.jobs import NOTHING_LEFT
from fournines.drills.model.jobs import tag_of
from fournines.drills.model.settings import CINDER as CINDER_LIST
from fournines.drills.model.settings import CONNECTION
from fournines.drills.model.settings import NOVA as NOVA_LIST
from fournines.lab.network.bridges import client_address
from fournines.lab.process import run
from fournines.layers.haproxy.haproxy_config import SOCKET
from fournines.operations.context import open_cluster
from lab.conftest import eventually
from lab.controlplane import ControlPlane, Done
from lab.foreign_cloud.member import (
    UNTIL_DONE,
    Member,
    finish,
    logged_in,
    member_of,
    offered,
    project,
    read_until,
    rows_of,
)
from lab.rest import CINDER, NEUTRON, Cloud

PROVIDER, PROVIDER_CIDR = "campus", "10.77.0.0/24"
TARGET = "fournines-drill-target"
WITHIN_S = 12
pytestmark = pytest.mark.on_lab("cloud", area="foreign-restricted")


@pytest.fixture(scope="module")
def member(plane: ControlPlane) -> Iterator[Member]:
    with member_of(plane) as made:
        yield made


def test_cleanup_lists_first_and_spares_the_members_own(plane: ControlPlane, member: Member) -> None:
    def cleanup(*words: str) -> Done:
        return finish(member.start("fournines", "drill", "cleanup", "--os-cloud", "password", *words))

    def create_volume(name: str) -> str:
        body = {"volume": {"name": name, "size": 1}}
        return user.send("POST", CINDER, "/v3/volumes", body).ok()["volume"]["id"]

    def volumes() -> set[str]:
        return {volume["id"] for volume in user.send("GET", CINDER, "/v3/volumes").ok()["volumes"]}

    user = logged_in(plane)
    own, left = create_volume(TARGET), create_volume(f"{tag_of('run_20260101t000000z_1')}-volume-1")
    try:
        listed = cleanup("--dry-run", "--json")
        assert listed.code == 2, listed.err
        assert [resource["id"] for resource in json.loads(listed.out)["resources"]] == [left]
        unasked = cleanup()
        assert (unasked.code, left in unasked.out, "give --yes" in unasked.err) == (1, True, True), unasked
        assert {own, left} <= volumes()
        done = cleanup("--yes")
        assert done.code == 0, done.err
        assert {own, left} & volumes() == {own}
    finally:
        for volume in (own, left):
            user.send("DELETE", CINDER, f"/v3/volumes/{volume}")
        eventually(lambda: not {own, left} & volumes(), "the volumes are gone")


def test_a_clusters_own_project_can_be_listed(plane: ControlPlane) -> None:
    listed = plane.run("drill", "cleanup", plane.file, "--dry-run", "--json")
    assert (listed.code, listed.data["problems"]) == (2 if listed.data["resources"] else 0, []), listed.err


@pytest.fixture
def provider_network(plane: ControlPlane, member: Member) -> Iterator[None]:
    """The lab's clients have a route to it, and the member may create no network, router or floating IP."""
    admin, fabric = Cloud(plane).administrator(), plane.lab.fabric

    def neutron(method: str, path: str, body: dict | None = None) -> dict:
        return admin.send(method, NEUTRON, f"/v2.0/{path}", body).ok()

    with ExitStack() as undo:
        def create(kind: str, **attributes: object) -> dict:
            made = neutron("POST", f"{kind}s", {kind: {"name": PROVIDER, **attributes}})[kind]
            undo.callback(neutron, "DELETE", f"{kind}s/{made['id']}")
            return made

        (public,) = neutron("GET", "networks?name=public")["networks"]
        network = create("network", shared=True)
        subnet = create("subnet", network_id=network["id"], cidr=PROVIDER_CIDR, ip_version=4)
        router = create("router", external_gateway_info={"network_id": public["id"], "enable_snat": False})
        interface = {"subnet_id": subnet["id"]}
        neutron("PUT", f"routers/{router['id']}/add_router_interface", interface)
        undo.callback(neutron, "PUT", f"routers/{router['id']}/remove_router_interface", interface)
        gateway = router["external_gateway_info"]["external_fixed_ips"][0]["ip_address"]
        run(fabric.inside(("ip", "route", "replace", PROVIDER_CIDR, "via", gateway)))
        undo.callback(run, fabric.inside(("ip", "route", "delete", PROVIDER_CIDR)))

        quotas, kinds = f"quotas/{logged_in(plane).project}", ("network", "router", "floatingip")
        before = neutron("GET", quotas)["quota"]
        neutron("PUT", quotas, {"quota": dict.fromkeys(kinds, 0)})
        undo.callback(neutron, "PUT", quotas, {"quota": {kind: before[kind] for kind in kinds}})
        yield


@pytest.mark.usefixtures("provider_network")
def test_a_flavor_without_a_disk_is_measured_on_a_provider_network(plane: ControlPlane,
                                                                   member: Member) -> None:
    with offered(plane, disk_gib=0) as image_and_flavor:
        before = project(plane)
        # With that pause, one server job runs before the baseline and one after it.
        done = finish(member.observe("password", *image_and_flavor, "--ssh-user", "guest", "--network",
                                     PROVIDER, "--job", "server", "--job-pause", "30s", "--watch", "10s",
                                     "--interval", "3s", "--skip", "images", "--skip", "volume"))
        print(done.err)
        rows, result = rows_of(done), json.loads(done.out)
        for path in (CONNECTION, NOVA_LIST):
            assert rows[path]["requests"] > rows[path]["failed"] + rows[path]["unknown"], path
        assert rows[NOVA_LIST]["failed"] == 0
        (jobs,) = result["jobs"]
        assert (jobs["kind"], jobs["succeeded"]) == ("server", jobs["jobs"])
        truths = {verdict["question"]: verdict["truth"] for verdict in result["verdicts"]}
        assert truths[NOTHING_LEFT] == "true"
        assert project(plane) == before


@contextmanager
def throttled_at_cinder(plane: ControlPlane) -> Iterator[None]:
    """HAProxy's count of the member's requests in progress is set above the limit, so it answers 429."""
    cluster = open_cluster(plane.file).cluster
    client = client_address(cluster, cluster.networks["public"])
    (holder,) = plane.owners(str(cluster.tenant_vip.address), (node.name for node in cluster.controllers))
    socat = plane.lab.machine(holder).enter_argv(("socat", "-", f"UNIX-CONNECT:{SOCKET}"))
    ended = threading.Event()

    def set_count(count: int) -> None:
        assert not run(socat, stdin=f"set table cinder key {client} data.conn_cur {count}\n").output.strip()

    def keep_set() -> None:   # an entry that no request uses expires after 10 s
        while not ended.wait(3):
            set_count(10_000)

    set_count(10_000)
    with ThreadPoolExecutor(1) as pool:
        keeping = pool.submit(keep_set)
        try:
            yield
        finally:
            ended.set()
            keeping.result()
            set_count(0)


def test_status_429_is_waited_for_and_is_no_outage(plane: ControlPlane, member: Member) -> None:
    options = ("--read-only", "--within", f"{WITHIN_S}s", "--during", UNTIL_DONE)
    with ExitStack() as set_up:
        set_up.enter_context(throttled_at_cinder(plane))
        with member.observe("password", *options) as observing:
            try:
                read_until(observing, "throttled by the cloud (status 429): waiting 5 s")
                set_up.close()
                read_until(observing, "running: until")
                with throttled_at_cinder(plane):
                    time.sleep(WITHIN_S + 3)
            finally:
                (member.folder / "done").touch()
            done = finish(observing)
    row = rows_of(done)[CINDER_LIST]
    assert (row["truth"], row["failed"], row["throttled"] >= 5) == ("unknown", 0, True), row
    findings = json.loads(done.out)["findings"]
    assert [finding["where"] for finding in findings if finding["summary"] == THROTTLING] == [CINDER_LIST]
