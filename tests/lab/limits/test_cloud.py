"""A tenant reaches the limits of examples/cloud.yaml, whose scratch file systems have 1 GiB."""

from __future__ import annotations

import configparser
import itertools
from collections.abc import Iterator
from contextlib import suppress

import pytest

from fournines.errors import CommandFailed
from fournines.layers.openstack import scratch
from fournines.layers.openstack.specs.limits import Quotas
from lab.cloud_work.tenant import CONTROLLERS, PATIENCE_S
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.rest import CINDER, GLANCE, KEYSTONE, NEUTRON, Cloud, User

pytestmark = pytest.mark.on_lab("cloud", area="limits")
TOO_MANY_MIB = 1040
MIB = b"x" * (1 << 20)


@pytest.fixture
def image(tenant: User) -> Iterator[str]:
    """The path of an image without data."""
    fields = {"name": "large", "disk_format": "raw", "container_format": "bare"}
    path = tenant.send("POST", GLANCE, "/v2/images", fields).ok()["self"]
    yield path
    tenant.send("DELETE", GLANCE, path).ok()


def journals(plane: ControlPlane, unit: str, since: str) -> str:
    return "".join(on(plane.lab, node, "journalctl", f"--unit={unit}", f"--since=@{since}", "--output=cat")
                   for node in CONTROLLERS)


def large_files(plane: ControlPlane) -> str:
    return "".join(on(plane.lab, node, "find", scratch.HOME, "-size", "+100M") for node in CONTROLLERS)


def status_of(tenant: User, path: str) -> str:
    """Of a volume or a backup."""
    response = tenant.send("GET", CINDER, path)
    return "deleted" if response.status == 404 else next(iter(response.ok().values()))["status"]


def wait_for(tenant: User, path: str, status: str) -> None:
    eventually(lambda: status_of(tenant, path) in (status, "error"), f"{path} is {status}", PATIENCE_S)
    assert status_of(tenant, path) == status


@pytest.fixture
def volume(tenant: User) -> Iterator[str]:
    """The ID of an empty volume."""
    created = tenant.send("POST", CINDER, "/v3/volumes", {"volume": {"size": 2}}).ok()["volume"]["id"]
    wait_for(tenant, f"/v3/volumes/{created}", "available")
    yield created
    tenant.send("DELETE", CINDER, f"/v3/volumes/{created}").ok()
    wait_for(tenant, f"/v3/volumes/{created}", "deleted")


def test_staging_ends_at_the_size_of_the_scratch_space(plane: ControlPlane, tenant: User, image: str) -> None:
    began = on(plane.lab, "ctl1", "date", "+%s")
    with suppress(OSError):   # Glance may close the connection while the client still sends
        assert tenant.send("PUT", GLANCE, f"{image}/stage", itertools.repeat(MIB, TOO_MANY_MIB)).status >= 400
    assert "storage media is full" in journals(plane, "glance-api", began)
    assert not large_files(plane)

    tenant.send("PUT", GLANCE, f"{image}/stage", MIB).ok()
    tenant.send("POST", GLANCE, f"{image}/import", {"method": {"name": "glance-direct"}}).ok()
    eventually(lambda: tenant.send("GET", GLANCE, image).ok()["status"] == "active", "a small import ends")


def test_an_image_above_the_quota_is_refused(tenant: User, image: str) -> None:
    size = {"X-OpenStack-Image-Size": str((Quotas().image_gib << 30) + 1)}
    response = tenant.send("PUT", GLANCE, f"{image}/file", b"start", size)
    assert response.status == 413
    assert b"storage quota" in response.body


def test_glance_fetches_no_url(tenant: User) -> None:
    assert "web-download" not in tenant.send("GET", GLANCE, "/v2/info/import").ok()["import-methods"]["value"]


def test_a_conversion_ends_at_the_size_of_the_scratch_space(plane, tenant: User, volume: str) -> None:
    began = on(plane.lab, "ctl1", "date", "+%s")
    # As a guest would. An export skips only those objects of 4 MiB that hold nothing but zeros.
    write = ("import rados, rbd, sys\n"
             "with rados.Rados(conffile='/etc/ceph/ceph.conf') as ceph, ceph.open_ioctx('volumes') as pool, "
             "rbd.Image(pool, sys.argv[1]) as disk:\n"
             f"    for mib in range(0, {TOO_MANY_MIB}, 4): disk.write(b'x' * 4096, mib << 20)")
    on(plane.lab, "ctl1", "python3", "-c", write, f"volume-{volume}")
    action = "os-volume_upload_image"
    upload = {action: {"image_name": "large", "disk_format": "qcow2"}}
    image = tenant.send("POST", CINDER, f"/v3/volumes/{volume}/action", upload).ok()[action]["image_id"]
    wait_for(tenant, f"/v3/volumes/{volume}", "available")

    assert tenant.send("DELETE", GLANCE, f"/v2/images/{image}").status == 404
    messages = tenant.send("GET", CINDER, "/v3/messages", headers={"OpenStack-API-Version": "volume 3.3"})
    assert volume in [message["resource_uuid"] for message in messages.ok()["messages"]]
    assert "No space left" in journals(plane, "cinder-volume", began)
    assert not large_files(plane)


def compute_account(plane: ControlPlane) -> User:
    """Logged in with the only Keystone password that a compute has."""
    config = configparser.ConfigParser(interpolation=None, strict=False)
    config.read_string(on(plane.lab, "cmp1", "cat", "/etc/nova/nova-compute.conf"))
    (login,) = {(section["username"], section["password"]) for section in config.values()
                if "password" in section}
    cloud = Cloud(plane)
    return User(cloud, cloud.log_in(*login, "service"))


def test_a_compute_can_do_its_work_and_is_no_administrator(plane, tenant: User, volume: str) -> None:
    compute, version = compute_account(plane), {"OpenStack-API-Version": "volume 3.44"}
    assert compute.send("POST", KEYSTONE, "/v3/users", {"user": {"name": "another"}}).status == 403
    assert compute.send("DELETE", CINDER, f"/v3/volumes/{volume}").status in (403, 404)
    (network,) = compute.send("GET", NEUTRON, "/v2.0/networks?name=public").ok()["networks"]
    assert network["provider:network_type"] == "flat"

    fields = {"volume_uuid": volume, "instance_uuid": volume}
    created = tenant.send("POST", CINDER, "/v3/attachments", {"attachment": fields}, version).ok()
    compute.send("DELETE", CINDER, f"/v3/attachments/{created['attachment']['id']}", None, version).ok()
    wait_for(tenant, f"/v3/volumes/{volume}", "available")


def test_backups_work_with_a_key_that_no_compute_has(plane: ControlPlane, tenant: User, volume: str) -> None:
    created = tenant.send("POST", CINDER, "/v3/backups", {"backup": {"volume_id": volume}})
    backup = created.ok()["backup"]["id"]
    try:
        wait_for(tenant, f"/v3/backups/{backup}", "available")
        assert volume in on(plane.lab, "ctl1", "rbd", "--id=cinder-backup", "ls", "backups")
        assert compute_account(plane).send("DELETE", CINDER, f"/v3/backups/{backup}").status == 403
        assert "backup" not in on(plane.lab, "cmp1", "ls", "/etc/ceph")
        assert volume in on(plane.lab, "cmp1", "rbd", "--id=cinder", "ls", "volumes")
        for user in ("cinder", "nova"):
            with pytest.raises(CommandFailed, match="not permitted"):
                on(plane.lab, "cmp1", "rbd", f"--id={user}", "ls", "backups")
    finally:
        tenant.send("DELETE", CINDER, f"/v3/backups/{backup}").ok()
        wait_for(tenant, f"/v3/backups/{backup}", "deleted")


def test_service_accounts_are_exempt_from_lockout_and_expiry(plane: ControlPlane) -> None:
    admin = Cloud(plane).administrator()
    for name in ("nova", "glance", "fournines"):
        options = admin.find("user", f"name={name}&domain_id=default")["options"]
        assert options["ignore_lockout_failure_attempts"]
        assert options["ignore_password_expiry"]
