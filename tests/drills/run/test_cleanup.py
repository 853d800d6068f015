"""Which resources are those of drills, and their removal, against a simulated API."""

from __future__ import annotations

import pytest

from drills.made_up_cloud import Cloud
from fournines.drills.clients.fixture import NAME
from fournines.drills.clients.fixture_process import run_listing
from fournines.drills.clients.server_parts import boot_volume_name
from fournines.drills.clients.workloads.servers import SERVER
from fournines.drills.model.jobs import tag_of
from fournines.drills.model.names import Listed
from fournines.drills.run.cleanup import Cleanup, carry_out
from fournines.drills.run.client_run import run_name
from fournines.drills.store.writer import RunFolder


def test_a_runs_tag_is_recognized(tmp_path) -> None:
    tag = tag_of(run_name(RunFolder.create(tmp_path, "observe")))
    for name in (tag, boot_volume_name(tag), f"{tag}-dns-record-1.example.org."):
        assert Listed("volume", "1", name, "").tag == tag
    assert Listed("volume", "1", f"{tag}0", "").tag == ""


@pytest.mark.parametrize(("kind", "name", "expected"), [
    ("server", NAME, True), ("server", SERVER, True), ("volume", boot_volume_name(NAME), True),
    ("volume", boot_volume_name(SERVER), True), ("keypair", f"{NAME}-0123456789ab", True),
    ("image", "fournines-drill run_20260101t000000z_1f 3-17", True),
    ("image", "fournines-drill transfer run_20260101t000000z_1f", True),
    ("container", "fournines-drill", True), ("server", "fournines-drill", False),
    ("server", "fournines-drill-target", False), ("server", f"{NAME}-target", False),
    ("image", "fournines-drill base", False)])
def test_a_clusters_drills_own_only_the_names_that_they_give(kind: str, name: str, expected: bool) -> None:
    assert Listed(kind, "1", name, "").is_of_a_clusters_drill is expected


async def test_flavors_are_listed_and_deleted_apart(cloud: Cloud) -> None:
    flavor = cloud.add("flavors", name=NAME)
    cloud.add("volumes", name=NAME)
    listed, unlisted = await run_listing((), cloud.keystone, print, flavors=True)
    assert ([resource.id for resource in listed], unlisted) == ([flavor["id"]], ())
    assert await carry_out(Cleanup("admin", cloud.keystone, listed), print) == ()
    assert [resource["kind"] for resource in cloud.resources.values()] == ["volumes"]
