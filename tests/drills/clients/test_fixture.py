"""The drills' instance on a cloud without routers and local disks, against a simulated API."""

from __future__ import annotations

import socket
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest

from drills.made_up_cloud import Cloud
from fournines.drills.clients.fixture import Fixture
from fournines.drills.clients.jobs.removal import remove_tagged
from fournines.drills.clients.openstack import ApiError, Session
from fournines.drills.clients.server_parts import boot_volume_gib
from fournines.drills.clients.workloads.listing import SHORT_LIST
from fournines.drills.clients.workloads.paths import workloads
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import NOVA, ClientSettings
from fournines.drills.model.tenant import FixtureRequest, TenantSettings

TAG = "fournines-drill-run"
INSTANCE = FixtureRequest(instance=True, image="debian", flavor="small", public_key="key", network="campus")


@pytest.fixture
async def api(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Session]:
    cloud.disk_gib, cloud.has_routers = 0, False
    cloud.add("images", name="debian", disk_format="raw", size=2 << 30)
    session = Session(cloud.keystone)
    await session.log_in()
    with socket.create_server(("127.0.0.1", 0)) as sshd:
        monkeypatch.setattr("fournines.drills.clients.fixture.SSH_PORT", sshd.getsockname()[1])
        for module in ("openstack", "jobs.removal"):
            monkeypatch.setattr(f"fournines.drills.clients.{module}.POLL_S", 0.01)
        yield session
    await session.close()


async def prepared(api: Session, request: FixtureRequest) -> TenantSettings:
    return await Fixture(api, api, lambda message: None, TAG).prepare(request)


async def test_it_boots_from_a_volume_on_a_provider_network_and_leaves_nothing(cloud: Cloud,
                                                                               api: Session) -> None:
    cloud.add_provider_network("campus")
    before = cloud.names
    tenant = await prepared(api, INSTANCE)
    assert (tenant.address, tenant.server_name) == ("127.0.0.1", TAG)
    (root,) = (volume for volume in cloud.resources.values() if volume["kind"] == "volumes")
    assert (root["name"], root["size"], root["server"]) == (f"{TAG}-root", 2, tenant.server_id)
    assert "config_drive" not in cloud.resources[tenant.server_id]
    assert await prepared(api, INSTANCE) == tenant
    assert await remove_tagged(api, TAG, within_s=10.0) == []
    assert cloud.names == before


async def test_a_network_without_dhcp_and_port_security(cloud: Cloud, api: Session) -> None:
    network = cloud.add_provider_network("campus", port_security_enabled=False)
    cloud.resources[network["subnets"][0]]["enable_dhcp"] = False
    server = cloud.resources[(await prepared(api, INSTANCE)).server_id]
    assert server["config_drive"] is True
    assert "security_groups" not in server


async def test_a_users_server_is_reached_on_a_private_network_only_if_that_is_named(cloud: Cloud,
                                                                                    api: Session) -> None:
    network = cloud.add_provider_network("campus")
    await prepared(api, INSTANCE)
    existing = FixtureRequest(server=TAG)
    assert (await prepared(api, existing)).address == "127.0.0.1"
    network["shared"] = False
    with pytest.raises(ApiError, match="no floating IP, and no IPv4 address on a shared"):
        await prepared(api, existing)
    assert (await prepared(api, replace(existing, network="campus"))).address == "127.0.0.1"


async def test_a_server_of_another_project_is_not_expected_in_the_list(cloud: Cloud, api: Session) -> None:
    cloud.add_provider_network("campus")
    cloud.resources[(await prepared(api, INSTANCE)).server_id]["tenant_id"] = "another"
    assert (await prepared(api, FixtureRequest(server=TAG))).server_name == ""


async def test_a_list_without_the_known_server_is_a_failure(cloud: Cloud) -> None:
    for number in range(3):   # more than a page
        cloud.add("servers", name=f"web {number}")
    server = cloud.add("servers", name="web (old)")
    settings = ClientSettings("127.0.0.1", keystone=cloud.keystone,
                              listings={NOVA: f"{cloud.url}/compute/v2.1/servers?limit=1"},
                              tenant=TenantSettings(server_id=server["id"], server_name=server["name"]))
    tokens, listing = workloads(settings, lambda event: None)
    await listing.start()
    assert (await listing.attempt("")).outcome is Outcome.OK
    del cloud.resources[server["id"]]
    reply = await listing.attempt("")
    assert (reply.outcome, reply.error) == (Outcome.FAIL, SHORT_LIST)
    await listing.finish()
    await tokens.finish()


@pytest.mark.parametrize(("image", "size_gib"), [
    ({"disk_format": "raw", "size": 1}, 1), ({"disk_format": "qcow2", "size": 1, "virtual_size": 3 << 30}, 3),
    ({"disk_format": "raw", "size": 1, "min_disk": 5}, 5), ({"disk_format": "qcow2", "size": 1}, 20)])
def test_a_boot_volume_holds_the_unpacked_image(image: dict[str, object], size_gib: int) -> None:
    assert boot_volume_gib(image) == size_gib
