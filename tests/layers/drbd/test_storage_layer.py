"""The storage layer: DRBD's files, its Pacemaker resources, and when something may be created."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping
from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

import pytest

from fournines.blueprint.boot_disabled import Boot
from fournines.blueprint.resources import RESOURCES, Placed, Placements
from fournines.blueprint.snapshot import Snapshot, Unreadable
from fournines.blueprint.volumes import MirroredVolume, volume_named
from fournines.cluster.notation import Wrong
from fournines.cluster.timers import derive
from fournines.cluster.topology import Cluster, Network, Node, Recovery
from fournines.errors import ClusterFileError
from fournines.formats import drbd
from fournines.layers.common.layer import Site
from fournines.layers.drbd import LAYER, artifacts, departure, health, procedures
from fournines.layers.drbd.invariants import invariants
from fournines.layers.drbd.spec import StorageSpec
from fournines.layers.pacemaker.answers import parse_placements
from fournines.on_node.drbd import fence_peer

MYSQL = MirroredVolume("mysql", 0, 7700, "/dev/data/mysql", "/var/lib/mysql")
RABBITMQ = MirroredVolume("rabbitmq", 1, 7701, "/dev/data/rabbitmq", "/var/lib/rabbitmq")
NODES = ("node1", "node2")
BLANK = health.Device("blank", used=False, filesystem="", connection="", role="", peer_role="", disk="",
                      peer_disk="", current="", base="", history=())
NEW = replace(BLANK, holds=health.METADATA, connection="Connected", role="Secondary", peer_role="Secondary",
              disk="Inconsistent", peer_disk="Inconsistent", current="0000000000000004")
USED = replace(NEW, used=True, filesystem="xfs", disk="UpToDate", peer_disk="UpToDate",
               current="7A0AC9D698AE5EE4")


def cluster(controllers: int = 2, **layers: object) -> Cluster:
    networks = {"management": IPv4Network("192.168.42.0/24"), "replication": IPv4Network("10.0.42.0/24")}
    addresses = [("192.168.42.82", "10.0.42.100"), ("192.168.42.83", "10.0.42.254"),
                 ("192.168.42.84", "10.0.42.253")]
    return Cluster(
        "guide", "zed", "debian12", Recovery(30.0),
        networks={name: Network(name, cidr) for name, cidr in networks.items()}, vips={},
        nodes=tuple(Node(f"node{number}", dict(zip(networks, map(IPv4Address, pair), strict=True)))
                    for number, pair in enumerate(addresses[:controllers], 1)),
        layers={"membership": {}, "storage": StorageSpec((MYSQL, RABBITMQ)), **layers})


@pytest.fixture
def site() -> Site:
    made = cluster()
    return Site(made, derive(made), {})


def seen(one: health.Device, other: health.Device, *placed: Placed) -> Snapshot:
    view = Placements(quorate=True, dc="node1", online=NODES, offline=(), placed=placed)
    return Snapshot({node: {health.DEVICES: {"mysql": device, "rabbitmq": USED}, health.BOOT: Boot(()),
                            RESOURCES: view}
                     for node, device in zip(NODES, (one, other), strict=True)}, {})


def verdicts(name: str, snapshot: Snapshot,
             settings: Mapping[str, str] | None = None) -> list[tuple[bool | None, bool | None]]:
    """For each node, whether the step is already done and whether it is allowed."""
    steps = procedures.steps((MYSQL, RABBITMQ), NODES, settings or {})
    step = next(each for each in steps if each.name == name)
    assert step.unless is not None
    return [(step.unless.evaluate(snapshot, node).truth,
             step.only_if.evaluate(snapshot, node).truth if step.only_if else True) for node in NODES]


def test_the_resource_matches_the_ha_guide(site: Site) -> None:
    assert drbd.emit(artifacts.resource(site, MYSQL)).splitlines()[1:] == [
        "resource mysql {", "    device minor 0;", "    disk /dev/data/mysql;", "    meta-disk internal;",
        "    on node1 {", "        address ipv4 10.0.42.100:7700;", "    }",
        "    on node2 {", "        address ipv4 10.0.42.254:7700;", "    }", "}"]


def test_writes_are_synchronous_and_a_lost_peer_is_fenced(site: Site) -> None:
    (_, common) = artifacts.common(site, StorageSpec((MYSQL,))).sections
    (net,), (disk,), (handlers,) = (common.all(name) for name in ("net", "disk", "handlers"))
    written = {each.keyword: each.value for each in (*net.statements, *disk.statements)}
    assert written == written | {
        "protocol": "C", "fencing": "resource-and-stonith", "verify-alg": "crc32c", "al-extents": "67",
        "resync-rate": "100M", "after-sb-0pri": "disconnect", "ping-int": "1", "timeout": "8",
        "connect-int": "1", "ping-timeout": "15"}
    assert [each.value for each in handlers.statements] == [
        "python3 -I -S /usr/lib/fournines/fence_peer.py", "/usr/lib/drbd/crm-unfence-peer.sh",
        "/usr/lib/drbd/crm-unfence-peer.sh; attrd_updater --name=master-p_drbd_$DRBD_RESOURCE --update=10000"]


def test_a_device_has_one_writer_and_is_mounted_where_it_is(site: Site) -> None:
    asked = LAYER.exchange(site.cluster, site.timers)
    clone = next(each for each in asked.resources.clones if each.id == "ms_drbd_mysql")
    assert clone.promotable
    assert (clone.of, clone.meta["promoted-max"], clone.meta["notify"]) == ("p_drbd_mysql", "1", "false")
    device = next(each for each in asked.resources.primitives if each.id == "p_drbd_mysql")
    assert device.parameters["ignore_missing_notifications"] == "true"   # or the agent refuses to start
    mounted = next(each for each in asked.resources.primitives if each.id == "p_fs_mysql")
    assert mounted.parameters == {"device": "/dev/drbd0", "directory": "/var/lib/mysql", "fstype": "xfs",
                                  "options": "relatime"}
    assert set(asked.before_resources) == {procedures.LEAVE, MYSQL.ready, RABBITMQ.ready}


def test_metadata_are_written_on_a_blank_disk_only() -> None:
    write = "storage: write the metadata of mysql"
    assert verdicts(write, seen(BLANK, BLANK)) == [(False, True), (False, True)]
    foreign = replace(BLANK, holds="data: ext4", data="ext4")
    assert verdicts(write, seen(foreign, BLANK)) == [(False, False), (False, False)]
    missing = replace(BLANK, holds="unknown: no such file", data="unknown contents")
    assert verdicts(write, seen(USED, missing)) == [(True, False), (False, False)]


def test_a_new_replica_never_overwrites_a_used_one() -> None:
    fill = "storage: fill mysql from one side"
    assert verdicts(fill, seen(NEW, NEW)) == [(False, True)] * 2
    assert verdicts(fill, seen(NEW, USED))[0][0] is True
    assert verdicts(fill, seen(NEW, replace(NEW, connection="WFConnection")))[0] == (False, False)
    unknown = Snapshot({"node1": {health.DEVICES: {"mysql": NEW}}}, {})
    assert verdicts(fill, unknown)[0] == (None, None)


def test_nothing_is_copied_where_both_disks_held_zeros() -> None:
    equal = "storage: take both sides of mysql for equal"
    zeroed = replace(NEW, zeroed="yes")
    assert verdicts(equal, seen(zeroed, zeroed)) == [(False, True)] * 2
    assert verdicts(equal, seen(zeroed, replace(NEW, zeroed="no")))[0][0] is True
    assert verdicts(equal, seen(zeroed, USED))[0][0] is True
    assert verdicts(equal, seen(BLANK, BLANK))[0] == (False, False), "it is known once there are metadata"


def test_a_file_system_is_made_once_on_an_up_to_date_replica() -> None:
    filled = replace(USED, filesystem="")
    target = replace(filled, disk="Inconsistent")
    assert verdicts(MYSQL.ready, seen(filled, target)) == [(False, True), (False, False)]
    assert verdicts(MYSQL.ready, seen(USED, replace(target, filesystem="")))[1][0] is True
    assert verdicts(MYSQL.ready, seen(replace(filled, filesystem="unknown"), target))[0] == (False, False)


@pytest.mark.parametrize(("one", "other", "broken"), [
    (USED, USED, []),
    (replace(USED, role="Primary"), replace(USED, role="Primary"), ["at most one node is primary of mysql"]),
    (replace(USED, connection="StandAlone", current="AA", base=USED.current),
     replace(USED, connection="WFConnection", current="BB", base=USED.current),
     ["mysql has no split-brain", "the replicas of mysql are connected",
      "both replicas of mysql are up to date"]),
    (replace(USED, connection="SyncSource", peer_disk="Inconsistent"), replace(USED, connection="SyncTarget"),
     ["both replicas of mysql are up to date"]),
])
def test_invariants(one: health.Device, other: health.Device, broken: list[str]) -> None:
    evaluated = {each.name: each.holds.evaluate(seen(one, other), "node1").truth
                 for each in invariants((MYSQL,), NODES)}
    assert [name for name, truth in evaluated.items() if truth is not True] == broken


CIB = """<cib epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1" crm_feature_set="3.16.1"
 validate-with="pacemaker-3.9"><configuration><crm_config/>
<nodes><node id="1" uname="node1"/><node id="2" uname="node2"/></nodes><resources><clone id="ms_drbd_mysql">
  <meta_attributes id="m"><nvpair id="n" name="promotable" value="true"/></meta_attributes>
  <primitive id="p_drbd_mysql" class="ocf" provider="linbit" type="drbd"/></clone></resources>
<constraints>%s</constraints></configuration><status/></cib>"""


@pytest.mark.tool("crm_mon", "pacemaker-cli-utils")
def test_a_stale_promotion_ban_is_reported(tool: str, tmp_path: Path) -> None:
    """As Pacemaker shows what the handler has written."""
    name = fence_peer.constraint_name("mysql", MYSQL.promoted_id)
    bar = fence_peer.constraint(name, "mysql", MYSQL.promoted_id, "node1")
    (free,) = [each for each in invariants((MYSQL,), NODES) if "no node is banned" in each.name]

    def holds(constraints: str, one: health.Device, other: health.Device) -> bool | None:
        (tmp_path / "cib.xml").write_text(CIB % constraints)
        said = subprocess.run([tool, "--one-shot", "--inactive", "--output-as=xml"], text=True, check=True,
                              capture_output=True, env={"CIB_file": str(tmp_path / "cib.xml")})
        view = parse_placements({"rc": 0, "stdout": said.stdout, "stderr": ""})
        shown = Snapshot({node: {RESOURCES: view} for node in NODES}, {})
        return free.holds.evaluate(seen(one, other).merged(shown), "").truth

    assert holds(bar, USED, USED) is False
    assert holds("", USED, USED) is True
    assert holds(bar, replace(USED, connection="SyncSource", peer_disk="Inconsistent"),
                 replace(USED, connection="SyncTarget", disk="Inconsistent")) is True


def test_changed_settings_are_applied_to_a_running_volume(site: Site) -> None:
    """Not to a StandAlone one, which would reconnect, and not to a diskless one."""
    name = "storage: put the settings of mysql in force"
    desired = artifacts.options(site, StorageSpec((MYSQL,)))
    assert desired == desired | {"ping-int": "1", "resync-rate": "102400k", "c-plan-ahead": "0",
                                 "c-min-rate": "25600k"}
    now = replace(USED, settings={**desired, "sndbuf-size": "0"})
    old, of_before = replace(USED, settings={**desired, "ping-int": "3"}), USED
    assert verdicts(name, seen(now, BLANK), desired) == [(True, True), (True, True)]
    assert verdicts(name, seen(old, of_before), desired) == [(False, True), (False, True)]
    parted = replace(old, connection="StandAlone")
    assert verdicts(name, seen(parted, now), desired) == [(False, False), (True, True)]
    assert verdicts(name, seen(replace(old, disk="Diskless"), now), desired) == [(True, True), (True, True)]


def test_the_scripts_output_is_parsed() -> None:
    told = ('{"mysql": {"holds": "DRBD metadata", "used": true, "generations": ["7A0AC9D698AE5EE4", '
            '"0000000000000000", "A4B2C74994E79264", "0000000000000004"], "filesystem": "xfs", "connection": '
            '"Connected", "role": "Primary", "peer_role": "Secondary", "disk": "UpToDate", "peer_disk": '
            '"UpToDate", "out_of_sync": "12", "settings": {"ping-int": "2"}}}')
    device = health.parse_devices({"rc": 0, "stdout": told, "stderr": ""})["mysql"]
    assert (device.current, device.base, device.history, device.out_of_sync_kib) == (
        "7A0AC9D698AE5EE4", "0000000000000000", ("A4B2C74994E79264", "0000000000000004"), 12)
    assert device.settings == {"ping-int": "2"}
    with pytest.raises(Unreadable):
        health.parse_devices({"rc": 0, "stdout": '{"mysql": {}}', "stderr": ""})


def test_what_drbd_cannot_do_is_refused() -> None:
    without = cluster(3)
    without = replace(without, layers={"storage": without.layers["storage"]})
    with pytest.raises(ClusterFileError) as refused:
        LAYER.exchange(without, derive(without))
    assert ["membership" in each.summary or "2 controllers" in each.summary
            for each in refused.value.findings] == [True, True]


@pytest.mark.parametrize("change", [
    {"name": "my sql"}, {"minor": 256}, {"port": 0}, {"disk": "data"}, {"disk": "/dev/../etc"},
    {"mount": "/"}, {"disk": "/var/x"}, {"name": "rabbitmq"}, {"minor": 1}, {"port": 7701},
    {"mount": "/var/lib/rabbitmq"}])
def test_invalid_settings_are_refused(change: dict[str, str | int]) -> None:
    with pytest.raises(Wrong):
        StorageSpec((replace(MYSQL, **change), RABBITMQ))  # type: ignore[arg-type]


def test_a_volume_is_found_by_name() -> None:
    assert volume_named(cluster(), "rabbitmq") == RABBITMQ
    assert volume_named(cluster(), "images") is None


def test_a_restart_goes_on_to_the_other_node_when_this_one_could_take_over() -> None:
    def back(one: health.Device, runs: str) -> bool | None:
        placed = (Placed("p_drbd_mysql", runs, "Promoted"),) if runs else ()
        placements = Placements(quorate=True, dc="node2", online=NODES, offline=(), placed=placed)
        snapshot = Snapshot({node: {health.DEVICES: {"mysql": device}, RESOURCES: placements}
                             for node, device in zip(NODES, (one, USED), strict=True)}, {})
        return health.back((MYSQL,), NODES).evaluate(snapshot, "node1").truth

    whole = replace(USED, connection="Connected")
    assert back(whole, runs="node2") is True
    assert back(replace(whole, connection="SyncTarget", disk="Inconsistent"), runs="node2") is False
    assert back(replace(whole, connection="", disk="", peer_disk=""), runs="node2") is False
    assert back(replace(NEW, connection="SyncTarget"), runs="") is True   # made just now, and not loaded yet
    silent = Snapshot({node: {health.DEVICES: {"mysql": NEW}} for node in NODES}, {})
    assert health.back((MYSQL,), NODES).evaluate(silent, "node1").truth is True


def test_a_volume_without_a_service_is_mounted_after_its_promotion(site: Site) -> None:
    orders = LAYER.exchange(site.cluster, site.timers).resources.orders
    assert ("ms_drbd_mysql", "p_fs_mysql") in [(each.first, each.then) for each in orders]


def test_a_new_replica_counts_as_refused_only_after_pacemaker_has_started_it(site: Site) -> None:
    _, connected, filled = departure.joining_steps(replace(site, joining=("node2",)), (MYSQL,))
    alone = replace(NEW, connection="StandAlone")
    started = seen(USED, alone, Placed(MYSQL.primitive_id, "node2", "Unpromoted"))
    assert connected.until.holds.evaluate(seen(USED, alone), "node2").truth is False
    assert connected.until.holds.evaluate(started, "node2").truth is True
    assert filled.only_if.evaluate(started, "node2").truth is False
