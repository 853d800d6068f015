"""Discovery, the plan and the quota check, against a simulated API."""

from __future__ import annotations

from pathlib import Path

import pytest

from drills.made_up_cloud import Cloud
from fournines.drills.model.jobs import JobKind, JobOptions
from fournines.drills.model.outside import ObserveOptions
from fournines.drills.model.settings import IMAGES, KEYSTONE, VOLUME
from fournines.drills.model.tenant import TenantOptions
from fournines.errors import FourninesError, Refused
from fournines.operations.drill.observing import plan_observation

INSTANCE = TenantOptions(image="debian", flavor="small", ssh_user="debian")


@pytest.fixture(autouse=True)
def credentials(cloud: Cloud, clouds_yaml: Path) -> None:
    clouds_yaml.write_text(f"""clouds:
  prod: {{auth: {{auth_url: "{cloud.url}", user_id: u, password: made-up, project_id: p}}}}
  typo: {{auth: {{auth_url: "{cloud.url}", user_id: u, password: wrong, project_id: p}}}}
""")


def test_services_come_from_the_catalog_and_the_others_are_named(cloud: Cloud) -> None:
    plan = plan_observation("prod").plan
    assert {path: listing.url.removeprefix(cloud.url) for path, listing in plan.cloud.listings.items()} == {
        "Glance list": "/image/v2/images?limit=1", "Cinder list": "/volume/v3/volumes?limit=1",
        "Neutron list": "/network/v2.0/networks?limit=1", "Nova list": "/compute/v2.1/servers?limit=1"}
    assert plan.left_out["Placement list"] == "this user may not list anything there"
    assert "the API baremetal" in plan.left_out
    assert plan.cloud.keystone.compute_version == "2.53"   # the newest that this Nova has
    assert (plan.settings.periods_s[KEYSTONE], plan.settings.periods_s[IMAGES]) == (2.0, 5.0)
    assert cloud.writes == []


def test_read_only_creates_nothing() -> None:
    plan = plan_observation("prod", ObserveOptions(read_only=True)).plan
    assert (plan.creates, plan.settings.uploads) == ({}, False)


def test_the_volume_has_a_sector_for_each_write_of_a_day() -> None:
    plan = plan_observation("prod", ObserveOptions(instance=INSTANCE)).plan
    assert plan.sectors * plan.settings.periods_s[VOLUME] > 86400
    assert (plan.creates["floating IPs"], plan.flavors) == (1, {"small": 1})
    assert "floating IPs" in plan.unchecked   # the simulated Neutron shows no quota


def test_boot_volumes_count_and_a_provider_network_needs_no_router(cloud: Cloud) -> None:
    cloud.disk_gib = 0
    cloud.add("images", name="debian", disk_format="qcow2", virtual_size=(3 << 30) + 1)
    cloud.add_provider_network("campus")
    options = ObserveOptions(instance=INSTANCE, network="campus",
                             jobs=JobOptions(frozenset({JobKind.SERVER})))
    creates = plan_observation("prod", options).plan.creates
    assert (creates["volumes"], creates["GiB of volumes"]) == (4, 4 + 1 + 1 + 1)
    assert not {"networks", "subnets", "routers", "floating IPs"} & set(creates)
    cloud.most_volumes = 4
    with pytest.raises(Refused, match="needs 4 more volumes"):
        plan_observation("prod", options)


def test_with_a_network_the_network_job_runs_only_if_it_is_named(cloud: Cloud) -> None:
    cloud.add_provider_network("campus")
    plan = plan_observation("prod", ObserveOptions(network="campus", jobs=JobOptions())).plan
    assert "networks" not in plan.creates
    assert "--job network" in plan.left_out["network job"]
    named = ObserveOptions(network="campus", jobs=JobOptions(frozenset({JobKind.NETWORK})))
    assert plan_observation("prod", named).plan.creates["routers"] == 1


def test_an_unknown_network_is_refused() -> None:
    with pytest.raises(Refused, match="0 networks named campus"):
        plan_observation("prod", ObserveOptions(instance=INSTANCE, network="campus"))


def test_a_full_quota_is_refused(cloud: Cloud) -> None:
    backups = ObserveOptions(jobs=JobOptions(frozenset({JobKind.BACKUP})))
    cloud.most_volumes = 3
    assert plan_observation("prod", backups).plan.creates["volumes"] == 2
    cloud.most_volumes = 2
    with pytest.raises(Refused, match="needs 2 more volumes, and 1 of 2 are in use"):
        plan_observation("prod", backups)
    assert cloud.writes == []


def test_a_wrong_password_is_tried_once(cloud: Cloud) -> None:
    with pytest.raises(Refused, match="refuses the credentials"):
        plan_observation("typo")
    assert len(cloud.logins) == 1


def test_an_unknown_region_is_refused() -> None:
    with pytest.raises(Refused, match="has no region two"):
        plan_observation("prod", region="two")


@pytest.mark.parametrize(("options", "message"), [
    (ObserveOptions(read_only=True, jobs=JobOptions()), "--read-only excludes"),
    (ObserveOptions(read_only=True, instance=INSTANCE), "--read-only excludes"),
    (ObserveOptions(interval_s=10.0), "cannot show a gap of 30 s"),
    (ObserveOptions(slow_s=9.0), "given up after 5 s"),
    (ObserveOptions(external_network="public"), "describe a new instance"),
    (ObserveOptions(network="campus"), "for an instance, or for the jobs"),
    (ObserveOptions(instance=INSTANCE, network="campus", external_network="public"), "a fixed address"),
    (ObserveOptions(expect=("within 5s the cluster is healthy",)), "a tenant cannot check")])
def test_options_that_cannot_work_are_refused_before_a_login(cloud: Cloud, options: ObserveOptions,
                                                             message: str) -> None:
    with pytest.raises(FourninesError, match=message):
        plan_observation("prod", options)
    assert cloud.logins == []
