"""The images layer: its files, its steps, and what it reads from a node."""

from __future__ import annotations

import json
import struct
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Snapshot, Unreadable
from fournines.cluster import file as cluster_file
from fournines.cluster.timers import derive
from fournines.formats import systemd
from fournines.layers import SPECS
from fournines.layers.common.layer import Site
from fournines.layers.glusterfs import LAYER, artifacts, glusterd_rpc, health, procedures
from fournines.layers.glusterfs.spec import ImagesSpec
from fournines.on_node.glusterfs.images_volume import connected, in_reach, is_mounted, pending, stored

EXAMPLES = Path(__file__).parents[3] / "examples"
NODES = ("ctl1", "ctl2", "ctl3")
GOOD = health.Volume(created=True, started=True, peers=2, mounted=True, copies=3, pending=0)


def written(site: Site, node: str, path: str) -> str:
    return next(file.content.decode() for file in LAYER.contribute(site).files[node] if file.path == path)


def test_gluster_stays_on_the_replication_network(site: Site) -> None:
    glusterd = written(site, "ctl2", artifacts.GLUSTERD_FILE)
    assert "option transport.socket.bind-address 10.0.42.12\n" in glusterd
    assert artifacts.volume_options(site)["auth.allow"] == "10.0.42.11,10.0.42.12,10.0.42.13"


def test_the_ping_timeout_comes_from_the_timers(site: Site) -> None:
    seconds = site.timers.seconds("images.ping_timeout")
    assert artifacts.volume_options(site)["network.ping-timeout"] == f"{seconds:g}"


@pytest.mark.parametrize(("example", "is_sooner"), [("three-node-active-passive", True), ("cloud", False)])
def test_with_active_passive_apis_keepalive_is_sooner_than_the_ping_timeout(
        site: Site, example: str, is_sooner: bool) -> None:
    cluster = cluster_file.load(EXAMPLES / f"{example}.yaml", SPECS)
    options = artifacts.volume_options(replace(site, cluster=cluster, timers=derive(cluster)))
    first_s, interval_s, count = (int(options[f"client.keepalive-{name}"])
                                  for name in ("time", "interval", "count"))
    assert (first_s + count * interval_s < int(options["network.ping-timeout"])) is is_sooner


def test_a_brick_that_missed_writes_is_found_within_the_target(site: Site) -> None:
    assert artifacts.volume_options(site)["cluster.heal-timeout"] == "5"


def test_a_mount_tries_the_local_glusterd_first(site: Site) -> None:
    unit = systemd.parse(written(site, "ctl2", f"/etc/systemd/system/{artifacts.MOUNT_UNIT}"))
    service = {entry.key: entry.value for section in unit.sections for entry in section.entries}
    assert [word for word in service["ExecStart"].split() if word.startswith("--volfile-server=")] == [
        f"--volfile-server=10.0.42.{last}" for last in (12, 11, 13)]
    assert service["Restart"] == "always"


def test_the_volume_has_three_bricks(site: Site) -> None:
    steps = {step.name: step for step in procedures.steps(site, ImagesSpec())}
    (request,) = steps[procedures.CREATE].do["ctl1"]
    assert isinstance(request, Run)
    bricks = [f"10.0.42.{last}:/srv/fournines/images/brick" for last in (11, 12, 13)]
    assert request.argv[2:] == ("volume", "create", "images", "replica", "3", *bricks, "force")


def test_it_is_made_once_every_member_has_reached_every_other(site: Site) -> None:
    steps = {step.name: step for step in procedures.steps(site, ImagesSpec())}
    assert set(steps[procedures.REACH].do) == set(NODES)
    assert steps[procedures.CREATE].needs == (procedures.REACH,)
    listed = ("UUID\t\t\t\t\tHostname \tState\n1f0f\t10.0.42.12\tConnected \n"
              "a0c1\t10.0.42.13\tDisconnected \n77b2\tlocalhost \tConnected \n")
    assert in_reach(listed) == 2
    assert in_reach(listed.replace("Disc", "C")) == 3
    assert in_reach("") == 0


def test_a_volume_that_another_member_knows_is_not_made_again(site: Site) -> None:
    create = next(step for step in procedures.steps(site, ImagesSpec()) if step.name == procedures.CREATE)
    assert create.only_if is not None
    none = health.Volume(created=False, started=False, peers=0, mounted=False, copies=0, pending=0)
    assert create.only_if.evaluate(_seen(dict.fromkeys(NODES, none)), "ctl1").truth is True
    assert create.only_if.evaluate(_seen({"ctl1": none, "ctl2": none, "ctl3": GOOD}), "ctl1").truth is False


def test_files_in_a_brick_or_below_the_mount_are_refused(site: Site) -> None:
    create = next(step for step in procedures.steps(site, ImagesSpec()) if step.name == procedures.CREATE)
    mount = next(each for each in procedures.services(site) if each.unit == artifacts.MOUNT_UNIT)
    none = dict.fromkeys(NODES, health.Volume(False, False, peers=0, mounted=False, copies=0, pending=0))
    for precondition in (create.only_if, mount.may_start):
        assert precondition.evaluate(_seen(none), "ctl1").truth is True
        assert precondition.evaluate(_seen(none, "/old/image"), "ctl1").truth is False


def _seen(volumes: dict[str, health.Volume], entry: str = "nothing") -> Snapshot:
    return Snapshot({node: {health.VOLUME: volume, health.BRICK_FILES: entry, health.LOCAL_FILES: entry}
                     for node, volume in volumes.items()}, {})


@pytest.mark.parametrize(("copies", "mounted", "usable"), [(3, True, True), (2, True, True), (1, True, False),
                                                           (3, False, False)])
def test_a_majority_of_bricks_is_needed(copies: int, mounted: bool, usable: bool) -> None:
    volume = health.Volume(created=True, started=True, peers=2, mounted=mounted, copies=copies, pending=0)
    assert health.usable(3).evaluate(_seen({"ctl1": volume}), "ctl1").truth is usable


def test_the_scripts_output_is_parsed() -> None:
    told = {"created": True, "started": True, "options": {"network.ping-timeout": "2"}, "peers": 2,
            "mounted": True, "copies": 3, "pending": 0}
    volume = health.parse_volume({"stdout": json.dumps(told)})
    assert volume.options == {"network/ping-timeout": "2"}
    for garbage in (None, {"stdout": ""}, {"stdout": "[]"}, {"stdout": "{}"}):
        with pytest.raises(Unreadable):
            health.parse_volume(garbage)  # type: ignore[arg-type]


def test_the_topmost_mount_counts() -> None:
    below = "29 1 0:26 / /var/lib/glance/images rw - ext4 /dev/vda rw\n"
    ours = "90 29 0:55 / /var/lib/glance/images rw shared:3 - fuse.glusterfs 10.0.42.11:/images rw\n"
    assert is_mounted("/var/lib/glance/images", below + ours)
    assert not is_mounted("/var/lib/glance/images", below)
    assert not is_mounted("/var/lib/glance", below + ours)


def test_glusterds_store_and_index_are_read() -> None:
    assert stored("type=2\nnetwork.ping-timeout=3\n\n") == {"type": "2", "network.ping-timeout": "3"}
    assert pending(["xattrop-5f0c", "0cdf9726-61192d"]) == 1
    assert connected(["[xlator]\nconnected = 1\n", "connected = 0\n", "connected = 1"]) == 2


def test_a_brick_is_a_plain_absolute_path() -> None:
    with pytest.raises(ValueError, match="brick"):
        ImagesSpec(brick="images")


def test_glusterd_has_no_ordering_cycle(site: Site) -> None:
    """The package orders it before network-online.target, and systemd breaks a cycle by dropping a unit."""
    for node in NODES:
        drop_in = written(site, node, "/etc/systemd/system/glusterd.service.d/fournines.conf")
        assert "network-online" not in drop_in


def test_glusterd_is_probed_with_its_dump_rpc() -> None:
    asked = glusterd_rpc.question()
    assert struct.unpack(">I", asked[:4]) == (1 << 31 | len(asked) - 4,)
    reply = struct.pack(">4I", 1 << 31 | 24, glusterd_rpc.CALL_ID, 1, 0)
    assert glusterd_rpc.is_answer(reply)
    assert not glusterd_rpc.is_answer(reply[:12])
    assert not glusterd_rpc.is_answer(struct.pack(">4I", 1 << 31 | 24, glusterd_rpc.CALL_ID, 1, 1))
