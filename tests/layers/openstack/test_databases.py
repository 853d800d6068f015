"""A service may have several databases, each with its own account and migration commands."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.blueprint.requests import Run
from fournines.layers.openstack import LAYER, services
from fournines.layers.openstack.service import Database
from fournines.layers.openstack.services import glance, keystone

from .sites import make_cluster, make_site


def test_databases_are_migrated_in_order_before_the_service_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    first = Database("glance_api", (Run(("manage", "one")), Run(("manage", "two"))), "api", "api_database")
    service = replace(glance.SERVICE, databases=(first, *glance.SERVICE.databases))
    monkeypatch.setattr(services, "SERVICES", (keystone.SERVICE, service))
    site = make_site(make_cluster())
    part = LAYER.contribute(site)
    steps = {step.name: step for step in part.steps}
    names = ("api: migrate the schema of glance_api", "api: migrate the schema of glance")

    assert [each.database for each in site.exchange.sql_accounts] == ["keystone", "glance_api", "glance"]
    assert [request.argv for request in steps[names[0]].do["ctl1"]] == [("manage", "one"), ("manage", "two")]
    assert {*steps[names[0]].do["ctl1"][0].env} == {"OS_API_DATABASE__CONNECTION", "OS_DATABASE__CONNECTION"}
    assert steps[names[1]].needs == names[:1]
    assert next(each for each in part.services if each.unit == glance.UNIT).needs[:2] == names
