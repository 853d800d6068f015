"""Taking a removed service out of the catalog."""

from __future__ import annotations

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.layers.openstack import health
from fournines.layers.openstack.lifecycle.removal import unlisted
from fournines.layers.openstack.services.keystone import records
from fournines.on_node.lib.keystone import Token
from fournines.on_node.openstack import unlist_services


@pytest.mark.parametrize(("regions", "expected"), [
    (["One", "One"], ["PATCH /services/s", "DELETE /endpoints/0", "DELETE /endpoints/1"]),
    (["Two", "One"], ["DELETE /endpoints/1"])])
def test_only_the_endpoints_of_our_region_go(monkeypatch, regions, expected) -> None:
    sent = []

    def ask(method, url, body, headers):
        sent.extend([f"{method} {url}"] * (method != "GET"))
        return {"services": [{"id": "s"}],
                "endpoints": [{"id": at, "region_id": region} for at, region in enumerate(regions)]}, {}

    monkeypatch.setattr(unlist_services, "ask", ask)
    monkeypatch.setattr(unlist_services, "cached_login", lambda login: Token("token", "user", "project"))
    unlist_services.unlist({"url": ""}, [["image", "One"]])
    assert sent == expected


@pytest.mark.parametrize(("endpoint", "is_done"), [("image admin One http://a", False),
                                                   ("image admin Two http://a", True)])
def test_any_endpoint_in_our_region_leaves_work(endpoint, is_done) -> None:
    seen = Snapshot({"ctl1": {records.FACTS: health.Records({}, "", (endpoint,), ())}}, {})
    assert unlisted((("image", "One"),)).evaluate(seen, "ctl1").truth is is_done
