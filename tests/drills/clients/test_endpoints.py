"""Clients use the service VIP, or the VIP of an active-passive layer."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

from fournines.cluster.file import load
from fournines.cluster.timers import derive
from fournines.drills.checkers.gaps import LEAST_BASELINE
from fournines.drills.clients.endpoints import clients_of
from fournines.drills.clients.workloads.paths import workloads
from fournines.drills.model.settings import (
    AMQP,
    CINDER,
    CLOUD_LAB_LISTING_PERIOD_S,
    IMAGES,
    NEUTRON,
    ClientSettings,
    from_data,
)
from fournines.layers import SPECS

EXAMPLES = Path(__file__).parents[3] / "examples"


class Secrets(dict[str, str]):
    def __missing__(self, name: str) -> str:
        return name


def clients(example: str) -> ClientSettings:
    cluster = load(EXAMPLES / f"{example}.yaml", SPECS)
    return clients_of(cluster, derive(cluster), Secrets())("run_1")


def test_each_active_passive_service_has_its_own_vip() -> None:
    found = clients("guide-two-node")
    assert found.sql is not None
    assert found.amqp is not None
    assert (found.host, found.sql.host, found.amqp.host) == ("192.168.42.101", "192.168.42.101",
                                                             "192.168.42.100")
    assert found.amqp.queue_type == "classic"   # one broker has no quorum
    assert from_data({"host": found.host, "amqp": {**vars_of(found)}}).amqp == found.amqp
    assert [item.path for item in workloads(found, lambda event: None)].count(AMQP) == 1


def test_an_api_group_is_reached_at_its_vip() -> None:
    """The service VIP is then probed at the cache's port."""
    found = clients("three-node-active-passive-zed")
    assert found.keystone is not None
    assert (found.keystone.url, found.glance_url) == ("http://192.168.42.103:5000", "http://192.168.42.103:9292")
    assert found.listings == {CINDER: "http://192.168.42.103:8776/v3/volumes?limit=1",
                              NEUTRON: "http://192.168.42.103:9696/v2.0/networks?limit=1"}
    assert (found.host, found.tcp_port) == ("192.168.42.101", 11211)
    assert from_data(json.loads(found.to_line())) == found
    assert {CINDER, NEUTRON} < {item.path for item in workloads(found, lambda event: None)}


def vars_of(settings: ClientSettings) -> dict[str, object]:
    assert settings.amqp is not None
    return {name: getattr(settings.amqp, name) for name in settings.amqp.__dataclass_fields__}


def test_low_rates_fill_a_baseline_of_ten_seconds_at_a_long_target() -> None:
    cluster = load(EXAMPLES / "three-controllers.yaml", SPECS)
    cluster = replace(cluster, recovery=replace(cluster.recovery, recover_within_s=30.0))
    periods_s = clients_of(cluster, derive(cluster), Secrets(), low_rates=True)("run_1").periods_s
    assert max(periods_s.values()) * LEAST_BASELINE < 10


def test_a_lab_with_many_optional_services_gets_the_rates_of_a_cloud() -> None:
    cluster = load(EXAMPLES.parent / "tests/lab/clusters/quotas.yaml", SPECS)
    settings = clients_of(cluster, derive(cluster), Secrets(), low_rates=True)("run_1")
    assert {settings.periods_s[path] for path in settings.listings} == {CLOUD_LAB_LISTING_PERIOD_S}


def test_without_listings_only_keystone_and_glance_are_asked() -> None:
    cluster = load(EXAMPLES / "cloud.yaml", SPECS)
    assert "Nova list" in clients_of(cluster, derive(cluster), Secrets())("run_1").listings
    settings = clients_of(cluster, derive(cluster), Secrets(), with_listings=False)("run_1")
    assert (settings.listings, settings.listing_headers) == ({}, {})
    assert settings.keystone is not None
    assert settings.glance_url


def test_a_labs_low_rates_stay_high_enough_for_the_target() -> None:
    cluster = load(EXAMPLES / "three-controllers.yaml", SPECS)
    periods_s = clients_of(cluster, derive(cluster), Secrets(), low_rates=True)("run_1").periods_s
    assert (cluster.recovery.recover_within_s, periods_s[IMAGES], periods_s[AMQP]) == (5.0, 1.25, 0.5)


def test_active_active_services_share_one_vip() -> None:
    found = clients("three-controllers")
    assert found.sql is not None
    assert found.amqp is not None
    assert {found.host, found.sql.host, found.amqp.host} == {"192.168.42.101"}
    assert found.amqp.queue_type == "quorum"
    assert (found.tcp_port, found.listings) == (5000, {})
