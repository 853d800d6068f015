"""Storage choices, zones, company logins, DNS and logs: what is rendered, and what check refuses."""

from __future__ import annotations

import json

import pytest

from fournines.cluster.rules.services import service_refusals
from fournines.engine import graph
from fournines.errors import ClusterFileError
from fournines.operations.context import open_cluster

from .optional import EXAMPLE, content, options

CINDER, NOVA = "/etc/cinder/cinder.conf", "/etc/nova/nova-compute.conf"
BACKUPS = "    volume_backups: {}          # cinder-backup, into Ceph\n"
CEPH = "  ceph:\n    file_size: 10GiB            # lab; real hosts write devices: [/dev/sdb]\n"
LOCAL_DISKS = ("    hypervisor: qemu", "    disks: local\n    hypervisor: qemu")
NO_CEPH = ((CEPH, "  images: {}\n"), ("controller, storage,", "controller,"))
PROVIDER = "openid_connect: {issuer: 'https://login.example.org', client_id: cloud}"
DIRECTORY = "urls: ['ldaps://ldap.example.org'], users: 'ou=people,dc=example,dc=org'"


@pytest.fixture
def opened(tmp_path):
    """Opens the cloud example with further lines in its layer api, and other changes."""
    def open_with(*lines, changes=(), services=""):
        text = EXAMPLE.read_text()
        for old, new in ((BACKUPS, "".join(f"    {line}\n" for line in lines)),
                         ("cinder]", f"cinder{services and ', '}{services}]"), *changes):
            assert old in text
            text = text.replace(old, new)
        (tmp_path / "cloud.yaml").write_text(text)
        return open_cluster(tmp_path / "cloud.yaml")

    return open_with


def desired(blueprint, kind):
    return json.loads(blueprint.step(f"api: create the {kind}").do["ctl1"][0].stdin)["wanted"]


def test_a_cloud_without_ceph_has_no_trace_of_it(opened):
    blueprint = opened("volume_backends: {filer: {nfs: 'filer.example.org:/volumes'}}",
                       "volume_backups: {nfs: 'filer.example.org:/backups'}",
                       changes=(*NO_CEPH, LOCAL_DISKS)).blueprint_with_placeholders()
    assert [each.path for files in blueprint.files.values() for each in files
            if b"rbd_user" in each.content or "/ceph/" in each.path] == []
    cinder = options(blueprint, "ctl1", CINDER)
    assert cinder["filer", "nas_share_path"] == "/volumes"
    assert cinder["DEFAULT", "default_volume_type"] == "filer"
    assert options(blueprint, "cmp1", NOVA)["libvirt", "images_type"] == "qcow2"
    assert "nfs-common" in set(blueprint.packages["cmp1"]) & set(blueprint.packages["ctl1"])


def test_a_driver_without_active_active_runs_under_a_lock_and_outside_the_cluster(opened):
    blueprint = opened("volume_backends: {array: {driver: a.B}, both: {driver: a.C, active_active: true}}"
                       ).blueprint_with_placeholders()
    unit = content(blueprint, "ctl2", "/etc/systemd/system/cinder-volume-single.service")
    assert "OS_DEFAULT__ENABLED_BACKENDS=array OS_DEFAULT__CLUSTER=\n" in unit
    assert "while_locked /usr/bin/etcdctl" in unit
    for node in ("ctl1", "ctl2"):
        cinder = options(blueprint, node, CINDER)
        assert cinder["DEFAULT", "enabled_backends"] == "ceph,both"
        assert cinder["array", "backend_host"] == "cloud-array"


def test_the_default_type_exists_before_a_running_api_names_it(opened):
    blueprint = opened("volume_backends: {fast: {pool: fast}}", services="barbican"
                       ).blueprint_with_placeholders()
    assert [each["name"] for each in desired(blueprint, "volume types")] == ["ceph", "fast", "encrypted"]
    before = graph.ancestors(blueprint.needs, "api: restart cinder-api.service")
    assert "api: create the volume types" in before


def test_a_type_has_the_zone_of_its_back_end(opened):
    blueprint = opened("volume_backends: {fast: {pool: fast, zone: r1}}").blueprint_with_placeholders()
    assert [each["extra_specs"] for each in desired(blueprint, "volume types")] == [
        {"volume_backend_name": "ceph"}, {"volume_backend_name": "fast", "RESKEY:availability_zones": "r1"}]


def test_a_pool_gets_its_class_before_it_holds_data(opened):
    classes = ("  ceph:\n", "  ceph:\n    device_classes: {fast: ssd}\n")
    blueprint = opened("volume_backends: {fast: {pool: fast}}", changes=(classes,)
                       ).blueprint_with_placeholders()
    commands = [" ".join(each.argv) for each in blueprint.step("ceph: create pool fast").do["ctl1"]]
    assert commands.index("ceph osd pool set fast crush_rule replicated_rack_ssd") < commands.index(
        "rbd pool init fast")
    assert "ceph: create the CRUSH rule for class ssd" in blueprint.needs["ceph: create pool fast"]


def test_a_failure_domain_gives_the_zones_of_computes_and_gateways(opened):
    blueprint = opened("availability_zones: rack").blueprint_with_placeholders()
    assert desired(blueprint, "availability zones") == {"r1": ["cmp1"], "r2": ["cmp2"]}
    chassis = json.loads(content(blueprint, "ctl3", "/etc/fournines/ovn-chassis.json"))
    assert chassis["external_ids"]["ovn-cms-options"] == "enable-chassis-as-gw,availability-zones=r3"


def test_keystone_does_not_take_a_provider_s_user_for_a_local_one(opened):
    keystone = options(opened(PROVIDER).blueprint_with_placeholders(), "ctl1", "/etc/keystone/keystone.conf")
    assert "external" not in keystone["auth", "methods"].split(",")
    assert keystone["federation", "assertion_prefix"] == "OIDC-"


def test_the_name_servers_start_once_their_catalog_zone_exists(opened):
    blueprint = opened(services="designate").blueprint_with_placeholders()
    assert "api: create the name server pool" in graph.ancestors(blueprint.needs, "api: start named.service")
    (pool,) = json.loads(content(blueprint, "ctl1", "/etc/designate/pools.yaml").partition("\n")[2])
    assert pool["ns_records"] == [{"hostname": "cloud.example.org.", "priority": 1}]


@pytest.mark.parametrize(("url", "path", "text"), [
    ("tcp://logs.example.org", "/etc/rsyslog.conf", 'target="logs.example.org" port="514"'),
    ("tls://192.0.2.1:7000", "/etc/rsyslog.conf", 'StreamDriverPermittedPeers="192.0.2.1"'),
    ("https://logs.example.org", "/etc/systemd/journal-upload.conf.d/fournines.conf",
     "URL=https://logs.example.org:19532"),
])
def test_the_url_of_the_log_server_selects_the_forwarder(opened, url, path, text):
    change = ("host: {}", f"host: {{log_server: '{url}'}}")
    blueprint = opened(changes=(change,)).blueprint_with_placeholders()
    assert text in content(blueprint, "cmp2", path)


@pytest.mark.parametrize(("lines", "changes", "words"), [
    ((), NO_CEPH, "or write disks: local"),
    (("volume_backups: {}",), (*NO_CEPH, LOCAL_DISKS), "the pool backups needs the layer ceph"),
    (("volume_backups: {pool: volumes}",), (), "share the pool volumes"),
    (("volume_backups: {swift: true}",), (), "add swift to services"),
    (("volume_backends: {a: {pool: a, nfs: 'b:/c'}}",), (), "exactly one of pool, nfs and driver"),
    (("volume_backends: {a: {nfs: 'b:/c d'}}",), (), "has nfs"),
    (("volume_backends: {database: {pool: a}}",), (), "already has a section"),
    (("availability_zones: room",), (), "no such failure domain"),
    (("s3: true",), (), "s3 without the service swift"),
    ((f"ldap_domains: {{default: {{{DIRECTORY}}}}}",), (), "another domain named default"),
    ((f"ldap_domains: {{a: {{{DIRECTORY}, options: {{password: b}}}}}}",), (), "import-secrets"),
    ((f"ldap_domains: {{a: {{{DIRECTORY}, options: {{user_filer: b}}}}}}",), (), "user_filter"),
    ((PROVIDER.replace("https", "http"),), (), "has issuer"),
    ((PROVIDER.replace("cloud}", "'a\\nInclude /etc'}"),), (), "has client_id"),
    ((), (("cinder]", "cinder, designate]"), (", fqdn: cloud.example.org", "")), "write name_servers"),
    ((), (("  ceph:\n", "  ceph:\n    device_classes: {volume: ssd}\n"),), "which is no pool"),
    ((), (("  ovn:\n", "  ovn:\n    distributed_floating_ips: true\n"),), "cmp1"),
    ((), (("host: {}", "host: {log_server: 'udp://a'}"),), "tls://HOST"),
])
def test_what_cannot_work_is_refused_with_a_remedy(opened, lines, changes, words):
    with pytest.raises(ClusterFileError) as refused:
        opened(*lines, changes=changes).blueprint_with_placeholders()
    assert words in " ".join(f"{each} {each.remedy}" for each in refused.value.findings)


def test_check_refuses_plain_ldap(opened):
    cluster = opened(f"ldap_domains: {{a: {{{DIRECTORY.replace('ldaps', 'ldap')}}}}}").cluster
    assert [each.path[-1] for each in service_refusals(cluster)] == ["urls"]


def test_check_refuses_recovery_with_local_disks(tmp_path):
    text = EXAMPLE.with_name("everything.yaml").read_text()
    (tmp_path / "cloud.yaml").write_text(text.replace("{consoles", "{disks: local, consoles"))
    cluster = open_cluster(tmp_path / "cloud.yaml").cluster
    assert [each.path[-1] for each in service_refusals(cluster)] == ["disks"]
