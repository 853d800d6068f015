"""The probes for another Keystone's credential keys and for the room that an upload has, run for real."""

import subprocess
from dataclasses import replace

import pytest

from fournines.blueprint.snapshot import Unreadable
from fournines.cluster.fernet import FernetKeys, former_of
from fournines.layers.openstack import settings
from fournines.layers.openstack.services import glance, keystone
from fournines.layers.openstack.services.glance import upload_room
from fournines.layers.openstack.services.keystone import credential_keys

from .sites import with_secret


def observed(probe, paths):
    argv = probe.requests["ctl1"].argv
    for old, new in paths.items():
        argv = [word.replace(old, str(new)) for word in argv]
    return probe.parse({"stdout": subprocess.run(argv, check=True, capture_output=True, text=True).stdout})


def test_only_a_credential_key_that_would_be_lost_is_found(site, tmp_path):
    def found():
        return observed(credential_keys.probe(site), {keystone.CREDENTIAL_KEYS: tmp_path})

    assert found() == "nothing"
    ours = [item for item in keystone.keys(site) if keystone.CREDENTIAL_KEYS in item.path]
    for number, item in enumerate(ours):
        (tmp_path / str(number)).write_bytes(item.content + b"\n")
    (tmp_path / "9").write_text("is not replaced")
    assert found() == "nothing"
    (tmp_path / "1").write_text("of another Keystone")
    assert found() == str(tmp_path / "1")


def test_a_credential_key_that_a_rotation_replaces_is_not_foreign(site, tmp_path):
    former = FernetKeys(("M" * 43 + "=", "Q" * 43 + "="))
    rotating = with_secret(site, former_of(keystone.CREDENTIAL_SECRET), former.as_json())
    paths = {keystone.CREDENTIAL_KEYS: tmp_path}
    (tmp_path / "1").write_text(former.primary)
    assert observed(credential_keys.probe(rotating), paths) == "nothing"
    assert observed(credential_keys.probe(site), paths) == str(tmp_path / "1")
    (tmp_path / "0").write_text("of another Keystone")
    assert observed(credential_keys.probe(rotating), paths) == str(tmp_path / "0")


def test_max_image_gib_limits_glance_and_is_compared_with_the_free_space(site, tmp_path):
    assert not [*upload_room.probes(site), *upload_room.invariants(site)]
    layers = {**site.cluster.layers, "api": replace(settings.spec_of(site.cluster), max_image_gib=20)}
    site = replace(site, cluster=replace(site.cluster, layers=layers))
    assert glance.sections(site, site.cluster.nodes[0])["DEFAULT"]["image_size_cap"] == 20 << 30
    (probe,) = upload_room.probes(site)
    paths = {glance.IMAGES: "/proc", upload_room.DATABASE: tmp_path}
    assert observed(probe, {**paths, glance.STAGING: tmp_path}) < settings.MOST_IMAGE_GIB
    assert observed(probe, {**paths, glance.STAGING: "/proc"}) == settings.MOST_IMAGE_GIB


@pytest.mark.parametrize(("devices", "room_gib"), [((7, 8), 40), ((7, 7), 20)])
def test_an_import_needs_room_for_each_copy_on_the_databases_file_system(devices, room_gib):
    printed = "".join(f"{device} {41 << 18} 4096\n" for device in (7, *devices))
    assert upload_room.parse_room({"stdout": printed}) == room_gib


def test_no_output_is_unknown():
    with pytest.raises(Unreadable):
        upload_room.parse_room({"stdout": ""})
