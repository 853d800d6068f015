"""A tenant reaches the limits of Swift, Horizon, Barbican and Keystone."""

from __future__ import annotations

from contextlib import suppress

import pytest

from fournines.layers.openstack.settings import UPLOAD_MIB
from fournines.layers.openstack.specs.limits import Quotas
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services.client import CONTROLLERS
from lab.rest import BARBICAN, KEYSTONE, SWIFT, User, new_member

pytestmark = pytest.mark.on_lab("quotas")
RECORDS = 3   # in the lab's file


def test_swift_has_a_default_quota_that_only_an_administrator_changes(tenant: User) -> None:
    account = f"/v1/AUTH_{tenant.project}"
    tenant.send("PUT", SWIFT, f"{account}/files").ok()
    try:
        tenant.send("PUT", SWIFT, f"{account}/files/one", b"small").ok()
        too_large = {"Content-Length": str((Quotas().object_gib << 30) + 1), "Expect": "100-continue"}
        # Swift would not read a body, and closing a connection with unread data resets it.
        refusal = tenant.send("PUT", SWIFT, f"{account}/files/one", b"", too_large)
        assert (refusal.status, refusal.body) == (413, b"Upload exceeds quota.")

        own_quota = {"X-Account-Quota-Bytes": "1"}
        assert tenant.send("POST", SWIFT, account, headers=own_quota).status == 403
        tenant.cloud.administrator().send("POST", SWIFT, account, headers=own_quota).ok()
        assert tenant.send("PUT", SWIFT, f"{account}/files/one", b"small").status == 413
    finally:
        tenant.send("DELETE", SWIFT, f"{account}/files/one")
        tenant.send("DELETE", SWIFT, f"{account}/files")


def test_the_dashboard_refuses_an_upload_above_its_space(plane: ControlPlane, tenant: User) -> None:
    began, size = on(plane.lab, "ctl1", "date", "+%s"), str((UPLOAD_MIB << 20) + 1)
    with suppress(OSError):   # uWSGI closes the connection
        response = tenant.cloud.send("POST", 443, "/api/glance/images/", bytes(1 << 16),
                                     {"Content-Length": size})
        assert response.status >= 400
    assert any("too big" in on(plane.lab, node, "journalctl", "--unit=horizon", f"--since=@{began}")
               for node in CONTROLLERS)


def test_secrets_and_credentials_end_at_their_quotas(plane: ControlPlane) -> None:
    with new_member(plane) as member:
        names = [{"name": f"record-{number}"} for number in range(RECORDS + 1)]
        secrets = [member.send("POST", BARBICAN, "/v1/secrets", name).status for name in names]
        credentials = [member.send("POST", KEYSTONE, f"/v3/users/{member.id}/application_credentials",
                                   {"application_credential": name}).status for name in names]
        assert secrets == credentials == [*[201] * RECORDS, 403]
