"""The layers of a whole cloud, as examples/cloud.yaml compiles: refusals, wiring and probe parsers."""

import json
import subprocess
from pathlib import Path

import pytest

from fournines.blueprint.snapshot import Absent, Gone, Snapshot, Unreadable
from fournines.errors import ClusterFileError
from fournines.formats import ini
from fournines.layers.common.service_registry import Registered
from fournines.layers.etcd.health import parse_status
from fournines.layers.openstack import cloud
from fournines.layers.openstack import health as api_health
from fournines.layers.openstack.services import nova
from fournines.layers.ovn.health import parse_busiest_gateway, parse_raft
from fournines.operations.context import open_cluster

EXAMPLE = Path(__file__).parents[2] / "examples" / "cloud.yaml"
CONTROLLERS = ("ctl1", "ctl2", "ctl3")


def compiled(folder, *changes):
    text = EXAMPLE.read_text()
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    (folder / "cloud.yaml").write_text(text)
    return open_cluster(folder / "cloud.yaml").blueprint_with_placeholders()


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return compiled(tmp_path_factory.mktemp("cloud"))


def content(blueprint, node, path):
    return next(item.content for item in blueprint.files[node] if item.path == path).decode()


def options(blueprint, node, path):
    document = ini.parse(content(blueprint, node, path), ini.Dialect.OSLO)
    return {(section.name, entry.key): entry.value for section in document.sections
            for entry in section.entries}


@pytest.mark.parametrize(("old", "new", "message"), [
    ("etcd: {}", "etcd: false", "the service cinder needs the layer etcd"),
    ("placement, nova", "nova", "the service nova needs the service placement"),
    (" nova,", "", "the layer compute needs the service nova"),
    ("  etcd: {}\n", "  etcd: {}\n  images: {}\n", "would both store Glance's images"),
    ("172.24.4.100-", "172.24.4.12-", "includes 172.24.4.12, the address of node ctl2"),
    ("-172.24.4.200", "-172.24.5.200", "is not inside the network external"),
    ("172.24.4.100-172.24.4.200", "172.24.4.100", "write two addresses"),
    ("tunnel_network: tunnel", "tunnel_network: management", "take over the network management"),
    ("tunnel_network: tunnel", "tunnel_network: tunel", "there is no such network"),
    (", tunnel: 10.0.53.21", "", "node cmp1 has no address in network tunnel"),
    ("  compute:\n    hypervisor: qemu ", "  compute: false ",
     "has the role compute, which needs layer compute"),
    ("roles: [compute]", "roles: [computer]", "compute"),
    ("release: 2026.2", "release: zed", "layer ovn is not supported on release zed"),
])
def test_an_incomplete_or_harmful_file_is_refused(tmp_path, old, new, message):
    with pytest.raises(ClusterFileError) as refusal:
        compiled(tmp_path, (old, new), ("    standard_flavors: true\n", ""))
    assert any(message in f"{each.summary} {each.remedy}" for each in refusal.value.findings)


def test_a_compute_gets_no_control_plane_and_no_database_password(blueprint):
    assert not {"mariadb-server", "rabbitmq-server", "ovn-central",
                "nova-api"} & {*blueprint.packages["cmp1"]}
    assert not [item.path for item in blueprint.files["cmp1"] if b"mysql+pymysql" in item.content]


def test_a_controller_may_also_be_a_compute(tmp_path):
    both = compiled(tmp_path, ("storage, gateway], rack: r1", "storage, gateway, compute], rack: r1"))
    assert "ctl1" in both.step("compute: start nova-compute.service").do


def test_libvirt_gets_the_secret_that_cinder_names(blueprint):
    uuid = options(blueprint, "ctl1", "/etc/cinder/cinder.conf")["ceph", "rbd_secret_uuid"]
    assert f"{uuid} cinder" in content(blueprint, "cmp1", "/etc/systemd/system/nova-compute.service")


def test_only_public_endpoints_use_the_public_name(blueprint):
    request = blueprint.step("api: record accounts and catalogue").do["ctl1"][0]
    nova = next(each for each in json.loads(request.stdin)["services"] if each["name"] == "nova")
    assert (nova["url"], nova["public_url"]) == ("https://192.168.52.101:8774/v2.1",
                                                 "https://cloud.example.org:8774/v2.1")


def test_kvm_is_required_unless_the_file_asks_for_emulation(tmp_path, blueprint):
    check = "compute: check that KVM is available"
    real = compiled(tmp_path, ("hypervisor: qemu", "hypervisor: kvm"))
    assert check in real.step("compute: start nova-compute.service").needs
    assert check not in blueprint.needs


def test_the_migration_key_matches_its_authorized_key(tmp_path, blueprint):
    serialization = pytest.importorskip("cryptography.hazmat.primitives.serialization")
    key = serialization.load_pem_private_key(
        content(blueprint, "cmp1", "/etc/fournines/nova-ssh/user_key").encode(), None).public_key()
    public = key.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()
    assert public in content(blueprint, "cmp2", "/etc/fournines/nova-ssh/authorized_keys")
    assert public not in content(blueprint, "cmp2", "/etc/fournines/nova-ssh/known_hosts")


@pytest.mark.parametrize(("files", "needed", "allowed"), [
    (("none", "none", "none"), True, True),
    (("none", "clustered", "clustered"), False, False),
    (("none", "none", "standalone"), True, False),
    (("none", "none", None), True, False),
])
def test_an_ovn_database_is_created_only_if_no_member_can_have_one(blueprint, files, needed, allowed):
    step = blueprint.step("ovn: create the northbound database")
    known = dict(zip(CONTROLLERS, files, strict=True))
    snapshot = Snapshot({node: {"ovn.northbound_file": kind} for node, kind in known.items() if kind},
                        {node: Gone("off") for node, kind in known.items() if not kind})
    assert (step.unless.evaluate(snapshot, "ctl1").truth is not True) is needed
    assert (step.only_if.evaluate(snapshot, "ctl1").truth is True) is allowed


@pytest.mark.parametrize(("listed", "created"), [("| cell0 |", True), ("| cell1 |", False), (None, False)])
def test_the_cell_is_created_only_if_it_is_known_to_be_missing(tmp_path, blueprint, listed, created):
    tool = tmp_path / "nova-manage"
    answer = f"echo '{listed}'" if listed else "exit 1"
    tool.write_text(f'#!/bin/sh\nif [ "$2" = list_cells ]; then {answer}; else touch created; fi\n')
    tool.chmod(0o755)
    command = blueprint.step("api: migrate the schema of nova_cell0").do["ctl1"][1].argv[-3:]   # sh -c
    subprocess.run(command, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, cwd=tmp_path, check=False)
    assert (tmp_path / "created").exists() is created


RAFT = """e02f
Name: OVN_Northbound
Cluster ID: 5c1a (5c1a0a3e-6a0e-4c38-9d0c-0d5d0b1c2a11)
Address: tcp:10.0.0.1:6643
Status: cluster member
Role: follower
Leader: {leader}

Servers:
    e02f (e02f at tcp:10.0.0.1:6643) (self)
    77aa (77aa at tcp:10.0.0.2:6643) last msg 12 ms ago
"""


def test_raft_status_is_parsed():
    status = parse_raft({"stdout": RAFT.format(leader="77aa")})
    assert (status.status, status.role, status.has_leader, status.servers) == ("cluster member", "follower",
                                                                               True, 2)
    assert not parse_raft({"stdout": RAFT.format(leader="unknown")}).has_leader
    with pytest.raises(Unreadable):
        parse_raft({"stdout": "no such database"})


@pytest.mark.parametrize(("output", "busiest"),
                         [("a\nb\n\na\n\na", True), ("b\nb\n\na\n\na", False), ("a", False)])
def test_the_active_gateway_hosts_most_gateway_ports(output, busiest):
    assert parse_busiest_gateway({"stdout": output}) is busiest


def test_an_etcd_member_without_a_leader_is_not_healthy():
    def status(**fields):
        return parse_status({"stdout": json.dumps([{"Status": {"header": {"cluster_id": 1, "member_id": 7},
                                                               **fields}}])})

    assert (status(leader=7).is_leader, status(leader=8).is_leader, status().has_leader) == (True, False,
                                                                                             False)


def test_nova_fails_a_listing_instead_of_leaving_out_a_cell(blueprint):
    assert options(blueprint, "ctl1", nova.CONFIG)["api", "list_records_by_skipping_down_cells"] == "false"


def test_a_daemon_counts_only_if_its_service_lists_it_as_up():
    rows = [["cinder-volume", "ctl1@ceph", "up"], ["cinder-volume", "ctl2@ceph", "down"]]
    listed = cloud.parse_registry({"stdout": json.dumps({"rows": rows})})
    registered = Registered(CONTROLLERS, "list", "cinder-volume")
    snapshot = Snapshot({"ctl1": {"list": Absent("refused")}, "ctl2": {"list": listed}}, {})
    assert [registered.evaluate(snapshot, node).truth for node in CONTROLLERS] == [True, False, False]
    assert registered.evaluate(Snapshot({}, {}), "ctl1").truth is None


def test_a_controller_that_is_a_compute_has_the_key_for_volumes_without_cinder(tmp_path):
    combined = compiled(tmp_path, ("neutron, cinder]\n    volume_backups: {}", "neutron]"),
                        ("ctl1, roles: [controller,", "ctl1, roles: [compute, controller,"))
    assert "[client.cinder]" in content(combined, "ctl1", "/etc/ceph/ceph.client.cinder.keyring")


@pytest.mark.parametrize(("page", "ready"), [({}, None), ({"api.page.nova-metadata": 200}, True)])
def test_the_metadata_api_is_not_ready_while_it_only_listens(page, ready):
    facts = {f"api.unit.{nova.METADATA_UNIT}": True, "api.port.nova-metadata": True, **page}
    holds = api_health.ready(nova.SERVICE, nova.METADATA_UNIT)
    assert holds.evaluate(Snapshot({"ctl1": facts}, {}), "ctl1").truth is ready
