"""A new project has quotas in Octavia."""

from __future__ import annotations

import pytest

from fournines.layers.openstack.services import octavia
from fournines.layers.openstack.specs.limits import Quotas
from lab.rest import User

pytestmark = pytest.mark.on_lab("optional-services")


def test_a_new_project_has_quotas_in_octavia(tenant: User) -> None:
    quotas = tenant.send("GET", octavia.PORT, f"/v2/lbaas/quotas/{tenant.project}").ok()["quota"]
    assert [quotas[kind] for kind in ("listener", "pool", "member")] == [Quotas().records] * 3
