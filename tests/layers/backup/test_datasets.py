"""What the layers put into a backup, and where a restore pauses to load it."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from fournines.engine.compile import exchange
from fournines.errors import Refused
from fournines.layers import LAYERS
from fournines.layers.backup import contents
from fournines.layers.common.layer import Site
from fournines.operations.backup.refusals import refuse_other_release
from fournines.operations.backup.restoring import held_back, up_to
from fournines.operations.context import load
from tls_cluster import EXAMPLES


def site_of(example: Path) -> Site:
    opened = load(example)
    return Site(opened.cluster, opened.timers, {}, exchange(opened.cluster, opened.timers, LAYERS))


def dataset(name: str, example: str = "cloud"):
    return next(each for each in site_of(EXAMPLES / f"{example}.yaml").exchange.datasets if each.name == name)


@pytest.mark.parametrize("example", sorted(EXAMPLES.glob("*.yaml")), ids=lambda path: path.stem)
def test_a_restore_starts_the_data_stores_but_nothing_that_writes_to_them(example):
    site, blueprint = site_of(example), load(example).blueprint_with_placeholders()
    assert held_back(site) <= blueprint.needs.keys()
    early = up_to(held_back(site), blueprint).needs
    assert {name for name in blueprint.needs if name.startswith(("database:", "images:"))} <= early.keys()
    assert not [name for name in early if re.match(
        r"(api|compute|ovn|ceph|network): (start|restart|migrate|bootstrap|record|create|load)", name)
        and not re.search(r"openvswitch|fournines-ovn-chassis", name)]


def test_the_cloud_says_what_it_leaves_out():
    described = contents.description(site_of(EXAMPLES / "cloud.yaml"), images=True)
    assert list(described["datasets"]) == [
        "databases.sql.gz", "broker-definitions.json", "ceph-users.keyring", "ovn-northbound.db.gz",
        "ovn-southbound.db.gz"]
    assert described["left_out"][0].startswith("the data in Ceph")


def test_images_are_either_held_or_named_as_left_out():
    site = site_of(EXAMPLES / "three-controllers.yaml")
    for images in (True, False):
        described = contents.description(site, images=images)
        assert ("images.tar" in described["datasets"]) is images
        assert ("the image files" in described["left_out"]) is not images
    layers = {name: spec for name, spec in site.cluster.layers.items() if name != "images"}
    assert "own disk" in next(contents.left_out(replace(site.cluster, layers=layers), images=True))


@pytest.mark.parametrize(("line", "harmless"), [
    ("tar: .: file changed as we read it", True), ("tar: ./a: File removed before we read it", True),
    ("tar: ./a: Warning: Cannot open: No such file or directory", True),
    ("tar: ./a: Warning: Read error at byte 0, while reading 9 bytes: Input/output error", False),
    ("tar: .: Warning: Cannot stat: Stale file handle", False),
    ("tar: ./a: Warning: Cannot open: Transport endpoint is not connected", False)])
def test_only_a_deleted_or_growing_image_may_be_incomplete(line, harmless):
    assert bool(re.fullmatch(dataset("images.tar", "three-controllers").harmless, line)) is harmless


def test_the_brokers_own_accounts_and_queues_are_not_loaded():
    exported = {
        "rabbit_version": "3.10.8", "users": [{"name": name} for name in ("nova", "nova-alt", "billing")],
        "vhosts": [{"name": "/"}, {"name": "billing"}], "policies": [{"vhost": "/", "name": "ttl"}],
        "permissions": [{"user": "nova-alt", "vhost": "/"}, {"user": "billing", "vhost": "/"},
                        {"user": "nova-alt", "vhost": "billing"}],
        "global_parameters": [{"name": "internal_cluster_id"}],
        "queues": [{"vhost": "/", "name": "reply_1"}, {"vhost": "billing", "name": "invoices"}]}
    loaded = json.loads(dataset("broker-definitions.json").edit(json.dumps(exported).encode()))
    assert {kind: found for kind, found in loaded.items() if found} == {
        "users": [{"name": "billing"}], "vhosts": [{"name": "billing"}], "policies": exported["policies"],
        "permissions": [{"user": "billing", "vhost": "/"}], "queues": exported["queues"][1:]}


def test_only_the_operators_ceph_users_are_loaded():
    sections = [f'[{name}]\n\tkey = k\n\tcaps mon = "allow r"\n'.encode()
                for name in ("osd.0", "client.admin", "client.mirror", "client.glance", "mgr.ctl9")]
    assert dataset("ceph-users.keyring").edit(b"".join(sections)) == sections[2]


@pytest.mark.parametrize(("release", "example", "into", "said"), [
    ("zed", "three-controllers", "2025.1", ""),
    ("zed", "cloud", "2025.1", "databases of cinder cannot be migrated"),
    ("zed", "three-controllers", "2026.1", "cannot be migrated to 2026.1"),
    ("2025.1", "cloud", "2026.1", ""),
    ("2025.1", "three-controllers-zed", "zed", "cannot be migrated to zed")])
def test_a_backup_moves_only_along_upstreams_migrations(release, example, into, said):
    header = SimpleNamespace(release=release, services=("keystone", "glance", "cinder"))
    site = site_of(EXAMPLES / f"{example}.yaml")
    site = replace(site, cluster=replace(site.cluster, release=into))
    if not said:
        assert refuse_other_release(header, site) is None
        return
    with pytest.raises(Refused, match=said):
        refuse_other_release(header, site)
