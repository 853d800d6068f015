"""The ceph layer: its settings, what it renders, and when its steps may run."""

from __future__ import annotations

import base64
import dataclasses
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest

from fournines.audit.parsers import ceph_conf
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.cluster.identity import identity_file
from fournines.cluster.secrets import open_store
from fournines.cluster.timers.data_path import VOLUME_WRITE
from fournines.engine import graph
from fournines.errors import ClusterFileError, SecretsError
from fournines.layers.ceph import existing_data, health, procedures
from fournines.layers.ceph.existing_data import DATA, CephData, no_other_cluster
from fournines.operations.context import open_cluster

FILE = """
cluster: store
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.42.0/24}
  replication: {cidr: 10.0.42.0/24}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.42.11, replication: 10.0.42.11, rack: r1}
  - {name: ctl2, roles: [controller, storage], management: 192.168.42.12, replication: 10.0.42.12, rack: r2}
  - {name: ctl3, roles: [controller], management: 192.168.42.13, replication: 10.0.42.13, rack: r2}
  - {name: osd1, roles: [storage], management: 192.168.42.21, replication: 10.0.42.21, rack: row 2/3}
layers:
  host: {}
  ceph:
    devices: [/dev/sdb]
    clients:
      - {user: nova, pools: [vms], read_only_pools: [images], nodes: [ctl1], group: nova}
      - {user: nova, pools: [volumes], nodes: [osd1], group: nova}
"""
EXTERNAL = {"devices: [/dev/sdb]": "external: {config: old/ceph.conf, keyrings: old}", ", storage]": "]",
            "roles: [storage]": "roles: [controller]"}
MONITORS = ("ctl1", "ctl2", "ctl3")
FSID, OTHER = "11111111-2222-4333-8444-555555555555", "99999999-2222-4333-8444-555555555555"
STORE = CephData((("monitor", "/var/lib/ceph/mon/ceph-x", FSID),))
BLANK = health.Disks(prepared=False, blank=True, usable=True, problem="")


@pytest.fixture
def build(tmp_path):
    def built(changes=None):
        text = FILE
        for old, new in (changes or {}).items():
            assert old in text
            text = text.replace(old, new)
        (tmp_path / "cluster.yaml").write_text(text)
        store = open_store(tmp_path / "secrets.age", identity_file({}, tmp_path))
        return open_cluster(tmp_path / "cluster.yaml").blueprint(store)

    return built


def files(blueprint, node):
    return {each.path: each for each in blueprint.files[node]}


def config(blueprint, node):
    return files(blueprint, node)["/etc/ceph/ceph.conf"].content.decode()


def seen(gone=(), **by_node):
    values = {node: {DATA: CephData(), health.DISKS: BLANK, **by_node.get(node, {})}
              for node in (*MONITORS, "osd1") if node not in gone}
    return Snapshot(values, dict.fromkeys(gone, Gone("no route")))


@pytest.mark.parametrize(("changes", "message"), [
    ({"devices: [/dev/sdb]": "devices: []"}, "nowhere to store data"),
    ({"devices: [/dev/sdb]": "devices: [/dev/sdb]\n    file_size: 9GiB"}, "both devices and file_size"),
    ({"devices: [/dev/sdb]": "file_size: 10MB"}, 'has file_size "10MB"'),
    ({"[/dev/sdb]": "[/dev/sdb]\n    node_file_size: {ctl1: 1GiB}"}, 'has file_size "1GiB"'),
    ({"[/dev/sdb]": "[/dev/sdb]\n    node_file_size: {ctl3: 4GiB}"}, "ctl3, which is not a storage node"),
    ({"/dev/sdb": "sdb"}, 'has device "sdb"'),
    ({"/dev/sdb": "/dev/sdb, /dev/sdb"}, "/dev/sdb twice"),
    ({"devices: [/dev/sdb]": "node_devices: {ctl1: [/dev/sdb]}"}, "ctl2 has no device"),
    ({"[/dev/sdb]": "[/dev/sdb]\n    node_devices: {ctl3: [/dev/sdc]}"}, "ctl3, which is not a storage node"),
    ({"roles: [storage]": "roles: [controller]"}, "need 3 nodes with the role storage"),
    ({"roles: [controller],": "roles: [storage],"}, "needs 3 controllers"),
    ({" replication: 10.0.42.21,": ""}, "osd1 has no address in network replication"),
    ({"user: nova": "user: admin"}, "reserved user admin"),
    ({"nodes: [ctl1]": "nodes: [ctl9]"}, "ctl9, which does not exist"),
    ({"devices: [/dev/sdb]": "external: {config: a, keyrings: b}"}, "but Ceph is external"),
])
def test_a_wrong_file_is_refused(build, changes, message):
    with pytest.raises(ClusterFileError) as refusal:
        build(changes)
    assert message in " ".join(each.summary for each in refusal.value.findings)


def test_osds_replicate_on_the_cluster_network_and_across_racks(build):
    text = config(build(), "osd1")
    for line in ("cluster_network = 10.0.42.0/24", "cluster_addr = 10.0.42.21", "public_addr = 192.168.42.21",
                 "crush_location = root=default rack=rack_row_2_3 host=osd1"):
        assert f"{line}\n" in text
    assert "osd_memory_target" not in text


@pytest.mark.parametrize(("old", "new", "mode"), [
    ("", "", "secure"), ("  ceph:\n", "  ceph:\n    secure_mode: false\n", None),
    ("tls: {}", "tls: false", None)])
def test_with_tls_daemons_and_clients_accept_only_the_secure_mode(tmp_path, old, new, mode):
    text = (Path(__file__).parents[3] / "examples" / "cloud.yaml").read_text()
    (tmp_path / "cluster.yaml").write_text(text.replace(old, new))
    blueprint = open_cluster(tmp_path / "cluster.yaml").blueprint_with_placeholders()
    for node in ("ctl1", "cmp1"):
        found = {entry.key: entry.value for entry in ceph_conf.parse(config(blueprint, node))}
        assert {found.get(f"global.ms_{peer}_mode") for peer in ("client", "service", "cluster")} == {mode}


def test_files_and_devices_mix_and_only_nodes_with_devices_get_production_settings(build):
    blueprint = build({"[/dev/sdb]": "[/dev/sdb]\n    node_file_size: {ctl1: 4GiB}"})
    create = blueprint.step(procedures.CREATE_OSDS).do
    assert create["ctl1"][0].argv[-3:-1] == ("--file-size", str(4 << 30))
    assert create["osd1"][0].argv[-1] == "/dev/sdb"
    small = [node for node in (*MONITORS, "osd1") if "osd_memory_target" in config(blueprint, node)]
    assert small == ["ctl1", "ctl3"]


def test_with_two_racks_replicas_are_spread_over_hosts(build):
    blueprint = build({"row 2/3": "r1"})
    assert "crush_location = root=default host=osd1\n" in config(blueprint, "osd1")
    assert blueprint.step(procedures.RULE).do["ctl1"][0].argv[-1] == "host"


def test_requests_for_one_user_are_merged_and_no_key_is_in_a_command_line(build):
    blueprint = build()
    imported = blueprint.step(procedures.USERS).do["ctl1"][0].stdin
    assert ('caps osd = "profile rbd-read-only pool=images, profile rbd pool=vms, profile rbd pool=volumes"'
            in imported)
    assert "unmanaged-snap' with poolname=vms, allow command" in imported
    keyring = files(blueprint, "osd1")["/etc/ceph/ceph.client.nova.keyring"]
    assert (keyring.mode, keyring.owner, keyring.group, keyring.secret) == (0o640, "root", "nova", True)
    keys = [line.split()[-1] for line in imported.splitlines() if "key =" in line]
    assert keyring.content.split()[-1].decode() in keys
    assert {len(base64.b64decode(key)) for key in keys} == {28}
    public = [request.describe() for step in blueprint.steps for each in step.do.values() for request in each]
    public += [each.content.decode() for items in blueprint.files.values() for each in items
               if not each.secret]
    assert not [key for key in keys if key in " ".join(public)]
    assert not [path for path in files(blueprint, "osd1") if "admin" in path or "mon." in path]


def test_verify_accepts_the_capabilities_of_an_earlier_version_and_apply_updates_them(build, monkeypatch):
    has_users = Mock(wraps=health.has_users)
    monkeypatch.setattr(health, "has_users", has_users)
    blueprint = build()
    current, former = has_users.call_args_list[0].args
    step = blueprint.step(procedures.USERS)
    [holds] = (each.holds for each in blueprint.invariants if "its key and capabilities" in each.name)
    clients = {digest.split()[0] for digest in former}
    daemons = [digest for digest in current if digest.split()[0] not in clients]
    blank = dict.fromkeys((field.name for field in dataclasses.fields(health.ClusterState)), ())

    def with_users(*digests):
        state = health.ClusterState(**{**blank, "users": digests})
        return seen(**{name: {health.CLUSTER: state} for name in ("ctl1", "ctl2", "ctl3")})

    earlier = with_users(*daemons, *former)
    assert (holds.evaluate(earlier, "ctl1").truth, step.unless.evaluate(earlier, "ctl1").truth) == (True,
                                                                                                    False)
    assert holds.evaluate(with_users(*daemons), "ctl1").truth is False


def test_a_new_cluster_starts_only_where_every_node_is_known_to_be_empty(build):
    precondition = build().step(procedures.BOOTSTRAP).only_if
    old_osd = {health.DISKS: dataclasses.replace(BLANK, blank=False)}
    assert precondition.evaluate(seen(), "ctl1").truth is True
    assert precondition.evaluate(seen(ctl3={DATA: STORE}), "ctl1").truth is False
    assert precondition.evaluate(seen(osd1=old_osd), "ctl1").truth is False
    assert precondition.evaluate(seen(gone=["ctl2"]), "ctl1").truth is None
    assert precondition.evaluate(seen(osd1={health.DISKS: Absent("timed out")}), "ctl1").truth is None


def test_an_empty_monitor_joins_only_a_running_quorum(build):
    precondition = build().step(procedures.JOIN).only_if
    for state, allowed in (("probing", False), ("leader", True)):
        snapshot = seen(ctl3={DATA: STORE, health.MONITOR: health.Monitor(state, "")})
        assert bool(precondition.evaluate(snapshot, "ctl1").truth) is allowed


def test_a_restart_never_takes_the_quorum_or_the_last_replicas(build):
    blueprint = build()
    monitors = blueprint.step(f"ceph: restart {procedures.MONITORS}").only_if
    serving = {health.MONITOR: health.Monitor("peon", "")}
    assert monitors.evaluate(seen(ctl1=serving, ctl2=serving, ctl3=serving), "ctl1").truth
    assert not monitors.evaluate(seen(ctl1=serving, ctl2=serving), "ctl1").truth
    assert monitors.evaluate(seen(ctl1=serving, ctl2=serving), "ctl3").truth
    osds = blueprint.step(f"ceph: restart {procedures.OSDS}").only_if
    for answer, allowed in ((health.Permission(True, ""), True), (health.Permission(False, "unsafe"), False),
                            (Absent("no quorum"), False)):
        snapshot = seen(osd1={health.OSDS: health.LocalOsds(1, True), health.STOP: answer})
        assert bool(osds.evaluate(snapshot, "osd1").truth) is allowed


def test_nothing_is_written_before_the_check_for_another_cluster(build):
    needs = build().needs
    for step in needs:
        if step.startswith("ceph:") and step != "ceph: check for another cluster":
            assert "ceph: check for another cluster" in graph.ancestors(needs, step)


@pytest.mark.parametrize(("path", "content", "built_in", "external"), [
    ("etc/ceph/ceph.conf", f"[global]\n\tfsid = {FSID}\n", True, True),
    ("etc/ceph/ceph.conf", f"[global]\nfsid={OTHER}\n", False, True),
    ("var/lib/ceph/osd/ceph-3/ceph_fsid", f"{FSID}\n", True, False),
    ("var/lib/ceph/osd/ceph-3/ceph_fsid", f"{OTHER}\n", False, False),
    ("var/lib/ceph/mon/ceph-a/store.db/CURRENT", "", False, False),
    (f"var/lib/ceph/{OTHER}/mon.a/config", "", False, True),
])
def test_data_of_another_cluster_is_found(tmp_path, path, content, built_in, external):
    (tmp_path / path).parent.mkdir(parents=True)
    (tmp_path / path).write_text(content)
    probe = existing_data.probe(["ctl1"], str(tmp_path))
    done = subprocess.run(probe.requests["ctl1"].argv, capture_output=True, text=True, check=True)
    snapshot = seen(ctl1={DATA: probe.parse({"stdout": done.stdout})})
    assert no_other_cluster(FSID).evaluate(snapshot, "ctl1").truth is built_in
    assert no_other_cluster(None).evaluate(snapshot, "ctl1").truth is external


def test_an_external_cluster_needs_its_files_and_gets_no_daemon(build, tmp_path):
    with pytest.raises(SecretsError, match=r"cannot read .*old/ceph\.conf"):
        build(EXTERNAL)
    (tmp_path / "old").mkdir()
    (tmp_path / "old/ceph.conf").write_text("[global]\nmon_host = 192.168.42.200\n")
    (tmp_path / "old/ceph.client.nova.keyring").write_text("[client.cinder]\nkey = one\n")
    with pytest.raises(SecretsError, match=r"does not contain \[client\.nova\]"):
        build(EXTERNAL)
    (tmp_path / "old/ceph.client.nova.keyring").write_text("[client.nova]\nkey = two\n")
    blueprint = build(EXTERNAL)
    assert config(blueprint, "ctl1") == "[global]\nmon_host = 192.168.42.200\n"
    assert files(blueprint, "osd1")["/etc/ceph/ceph.client.nova.keyring"].content.endswith(b"two\n")
    assert not {"ceph-mon", "ceph-osd"} & {name for names in blueprint.packages.values() for name in names}
    assert "/etc/ceph/ceph.conf" not in files(blueprint, "ctl2")


@pytest.mark.parametrize("target_s", [5, 10, 15, 20, 30, 60])
def test_monitors_and_clients_have_recovered_before_an_osd_is_reported(target_s, tmp_path):
    (tmp_path / "cluster.yaml").write_text(FILE.replace("30s", f"{target_s}s"))
    chains = open_cluster(tmp_path / "cluster.yaml").timers.chains
    writes = [chain for chain in chains if chain.path == VOLUME_WRITE]
    assert {chain.limit.timers for chain in writes} == {("ceph.osd_heartbeat_grace",)}


def test_the_file_may_name_a_client_cinder_backup(tmp_path):
    text = (Path(__file__).parents[2] / "lab" / "clusters" / "virtual-machine.yaml").read_text()
    (tmp_path / "cluster.yaml").write_text(text.replace("user: tester", "user: cinder-backup"))
    blueprint = open_cluster(tmp_path / "cluster.yaml").blueprint_with_placeholders()
    [request] = blueprint.step(procedures.USERS).do["ctl1"]
    assert "[client.cinder-backup]" in request.stdin
    assert "[client.cinder]" not in request.stdin
