"""The layouts that exist are read the same way packed and unpacked, and every file is accounted for."""

from __future__ import annotations

import hashlib
import shutil
from pathlib import Path

import pytest

from fournines.audit.collect import collect
from fournines.audit.evaluate import evaluate
from fournines.audit.rules import corosync
from fournines.audit.views.findings_view import summary
from fournines.findings import Severity

from .deployments import kolla_ansible, openstack_ansible
from .faults import FAULTS
from .planting import unmarked

TOTEM = "totem {\n cluster_name: a\n}\n"
UNFENCED = ('<cib><configuration><crm_config><cluster_property_set id="a">'
            '<nvpair id="b" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>'
            '</configuration></cib>')
SPLIT = "[mysqld]\nwsrep_provider_options = pc.ignore_sb=true\n"
UNCHECKED = "global\n daemon\nlisten a\n bind :80\n server a 10.0.0.1:80\n server b 10.0.0.2:80\n"
REPORT = "sosreport-n1-2026-01-02-abcdefg"
GENERATED = "n1/var/lib/config-data/puppet-generated"


def tree(folder: Path, files) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return folder


def packed(folder: Path) -> Path:
    return Path(shutil.make_archive(str(folder), "gztar", folder))


@pytest.fixture(params=["unpacked", "packed"])
def read(request, tmp_path):
    def read(files):
        folder = tree(tmp_path / "input", files)
        return collect([packed(folder) if request.param == "packed" else folder])

    return read


def found(cloud, rule):
    return [verdict for verdict in evaluate(cloud).open if verdict.rule.id == rule]


@pytest.mark.parametrize(("files", "nodes", "kinds"), [
    (kolla_ansible(), 3, {"haproxy", "keepalived", "proxysql-yaml", "my-cnf", "rabbitmq", "oslo"}),
    (openstack_ansible(), 12, {"haproxy", "keepalived", "my-cnf", "rabbitmq", "oslo"}),
], ids=["kolla-ansible", "openstack-ansible"])
def test_default_deployments_have_no_error(read, files, nodes, kinds):
    cloud = read(files)
    assert len(cloud.nodes) == nodes
    assert kinds <= {file.kind for file in cloud.files}
    assert [str(each.finding) for each in evaluate(cloud).open if each.severity is Severity.ERROR] == []


@pytest.mark.parametrize("saved", [
    {"crm_report/n1/cib.xml": UNFENCED, "crm_report/n1/sysinfo.txt": "", "crm_configure_show": "node n1\n"},
    {"crm_configure_show": "node 1: n1\nproperty cib-bootstrap-options: \\\n\tstonith-enabled=false\n"},
    {"pcs_config": "Cluster Name: a\nCluster Properties:\n stonith-enabled: false\n",
     "crm_configure_show": "timeout: failed to run command\n"},
], ids=["cib", "crm", "pcs"])
def test_the_cib_of_a_sosreport_is_read_once(read, saved):
    cloud = read({f"{REPORT}/etc/corosync/corosync.conf": TOTEM,
                  f"{REPORT}/usr/share/factory/etc/haproxy/haproxy.cfg": UNCHECKED,
                  **{f"{REPORT}/sos_commands/pacemaker/{name}": text for name, text in saved.items()}})
    assert (cloud.nodes, len(cloud.files), len(found(cloud, "PCM001"))) == (("n1",), 2, 1)


def test_the_reports_inside_an_archive_of_sos_collect(tmp_path):
    for node in ("n1", "n2"):
        name = REPORT.replace("n1", node)
        folder = tree(tmp_path / "all" / name, {f"{name}/etc/haproxy/haproxy.cfg": UNCHECKED})
        packed(folder)
        shutil.rmtree(folder)
    assert sorted(collect([packed(tmp_path / "all")]).nodes) == ["n1", "n2"]


@pytest.mark.parametrize("pack", [False, True])
def test_a_crm_report_that_links_to_common_files(tmp_path, pack):
    folder = tree(tmp_path / "input", {"report/corosync.conf": TOTEM, "report/cib.xml": UNFENCED,
                                       "report/n1/sysinfo.txt": "", "report/n2/sysinfo.txt": ""})
    for path in ("n1/cib.xml", "n1/corosync.conf", "n2/cib.xml", "n2/corosync.conf"):
        (folder / "report" / path).symlink_to(f"../{path[3:]}")
    cloud = collect([packed(folder) if pack else folder / "report"])
    assert (sorted(cloud.nodes), len(cloud.files)) == (["n1", "n2"], 4)


def test_tripleo_containers_replace_the_hosts_defaults(read):
    cloud = read({"n1/etc/haproxy/haproxy.cfg": UNCHECKED, "n1/etc/my.cnf": "[mysqld]\nport = 1\n",
                  f"{GENERATED}/haproxy/etc/haproxy/haproxy.cfg": "global\n daemon\n",
                  f"{GENERATED}/mysql/etc/my.cnf": "!includedir /etc/my.cnf.d\n",
                  f"{GENERATED}/mysql/etc/my.cnf.d/galera.cnf": SPLIT,
                  f"{GENERATED}/nova/etc/my.cnf.d/tripleo.cnf": "[tripleo]\nbind-address = 10.0.0.1\n",
                  f"{GENERATED}/nova/etc/libvirt/libvirtd.conf": "listen_tls = 0\n"})
    assert len(found(cloud, "GAL006")) == 1
    assert found(cloud, "HAP001") == found(cloud, "AUD002") == []
    assert [each.shown.endswith("n1/etc/haproxy/haproxy.cfg") for each in cloud.skipped] == [True]


def test_only_the_newest_revision_of_a_snap(read):
    cloud = read({"n1/var/snap/lb/9/etc/haproxy/haproxy.cfg": "old\n",
                  "n1/var/snap/lb/10/etc/haproxy/haproxy.cfg": UNCHECKED,
                  "n1/var/snap/db/common/etc/mysql/my.cnf": SPLIT})
    assert (len(found(cloud, "HAP001")), len(found(cloud, "GAL006")), len(cloud.skipped)) == (2, 1, 1)


def test_files_of_other_programs_are_not_errors(read):
    cloud = read({"n1/etc/nova/nova.conf": "[DEFAULT]\n", "n1/etc/nova/ssh.conf": "Host *\n",
                  "n1/etc/tmpfiles.d/nova-run.conf": "d /run/nova 0770 nova nova\n",
                  "n1/etc/modprobe.d/drbd.conf": "options drbd minor_count=8\n",
                  "n1/etc/somewhere/corosync.conf": "weekly\n"})
    assert [file.path for file in cloud.files] == ["/etc/nova/nova.conf"]
    assert (len(cloud.skipped), len(cloud.other_files), evaluate(cloud).verdicts) == (2, 2, ())


def test_a_template_is_reported_and_not_audited(read):
    cloud = read({"n1/etc/haproxy/haproxy.cfg": "global\n{% for a in b %}\n maxconn {{ a }}\n{% endfor %}\n"})
    assert [verdict.fix for verdict in evaluate(cloud).open] == ["audit the rendered file"]
    assert evaluate(cloud).fails(Severity.ERROR)


def test_a_published_authkey_is_found_by_the_digest_of_its_bytes(read, monkeypatch):
    key = bytes(range(256)) + b"\n"
    monkeypatch.setitem(corosync.PUBLISHED_KEYS, hashlib.sha256(key).hexdigest(), "a test")
    cloud = read({"n1/etc/corosync/authkey": key, "n2/etc/corosync/authkey": key.replace(b"\xfe", b"\xff")})
    assert [verdict.place.file[-23:] for verdict in found(cloud, "COR050")] == ["n1/etc/corosync/authkey"]
    assert [file.text for file in cloud.files] == [None, None]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize(("text", "kind"), [
    (UNCHECKED, "haproxy"), (UNCHECKED.replace("\n", "\r\n"), "haproxy"), (TOTEM, "corosync"),
    (UNFENCED, "cib"), (SPLIT, "my-cnf"), ("node 1: n1\n", "crm"), ("vrrp_instance a {\n}\n", "keepalived"),
    ("global {\n usage-count no;\n}\n", "drbd"), ("mysql_servers =\n(\n)\n", "proxysql"),
    ("cluster_partition_handling = ignore\n", "rabbitmq"), ("[{rabbit, []}].\n", "rabbitmq-erlang"),
    ("[DEFAULT]\ntransport_url = rabbit://a/\n", "oslo"), ("[global]\n mon host = a\n", "ceph"),
    ("OPENSTACK_HOST = 'a'\n", "horizon"), ("ETCD_NAME=a\n", "etcd"), ("SBD_DEVICE=/dev/a\n", "sbd"),
])
def test_a_named_file_is_recognised_by_its_content(tmp_path, text, kind, encoding):
    tree(tmp_path, {"prod.txt": text.encode(encoding)})
    assert [(file.kind, file.problems) for file in collect([tmp_path / "prod.txt"]).files] == [(kind, ())]


def test_content_never_overrules_a_name_that_is_right(tmp_path):
    names = {"haproxy": "haproxy.cfg", "keepalived": "keepalived.conf", "corosync": "corosync.conf",
             "crm": "a.crm", "drbd": "a.res", "rabbitmq": "rabbitmq.conf"}
    for fault in FAULTS:
        for kind, text in unmarked(fault.right).items():
            if kind in names:
                tree(tmp_path, {names[kind]: text})
                assert [file.kind for file in collect([tmp_path / names[kind]]).files] == [kind], text


@pytest.mark.parametrize("names", [("a/haproxy.cfg", "b/haproxy.cfg"), ("haproxy-a.cfg", "haproxy-b.cfg"),
                                   ("a/x/etc/haproxy/haproxy.cfg", "b/x/etc/haproxy/haproxy.cfg")])
def test_two_main_files_are_two_nodes(tmp_path, names):
    tree(tmp_path, dict.fromkeys(names, UNCHECKED))
    for cloud in (collect([tmp_path / name for name in names]), collect([tmp_path])):
        assert (len(cloud.nodes), found(cloud, "HAP009")) == (2, [])


def test_fragments_inherit_the_defaults_of_the_main_file(read):
    cloud = read({"n1/etc/haproxy/conf.d/a.cfg": UNCHECKED.partition("daemon\n")[2],
                  "n1/etc/haproxy/haproxy.cfg": "global\n daemon\ndefaults\n default-server check\n"})
    assert found(cloud, "HAP001") == []


@pytest.mark.parametrize(("packages", "severity"), [
    ("", Severity.WARNING), ("haproxy-2.4.22-3.el9.x86_64  Mon\n", Severity.INFO),
    ("haproxy-3.0.5-4.el10.x86_64  Mon\n", Severity.ERROR)])
def test_a_removed_keyword_is_an_error_only_on_a_version_that_refuses_it(read, packages, severity):
    cloud = read({"n1/etc/haproxy/haproxy.cfg": "global\n nbproc 2\n", "n1/installed-rpms": packages})
    assert [verdict.severity for verdict in found(cloud, "AUD002")] == [severity]


@pytest.mark.parametrize("beside", [
    {"n1/cib.xml": UNFENCED, "n1/corosync.conf": TOTEM}, {"n1/etc/corosync/corosync.conf": TOTEM},
    {"cib.xml": UNFENCED, "corosync.conf": TOTEM}, {"etc/corosync/corosync.conf": TOTEM}])
@pytest.mark.parametrize("name", ["r0.res", "saved/r0.res", "n2/etc/drbd.d/r0.res"])
def test_a_file_is_read_whatever_lies_beside_it(read, beside, name):
    cloud = read({**beside, name: "resource r0 {\n protocol A;\n}\n"})
    assert len(found(cloud, "DRB001")) == 1
    assert len(cloud.files) == len(beside) + 1


@pytest.mark.parametrize(("path", "kind"), [
    ("etc/ceph/backup.conf", "ceph"), ("etc/kolla/nova-compute/ceph.conf", "ceph"),
    ("etc/default/sbd", "sbd"),
    ("etc/sysconfig/sbd", "sbd"), ("etc/default/etcd", "etcd"), ("etc/etcd/etcd.conf.yml", "etcd"),
    ("etc/default/ovn-central", "ovn"), ("etc/systemd/system/ovn-northd.service.d/a.conf", "ovn"),
    ("sos_commands/openvswitch/ovs-vsctl_-t_5_list_Open_vSwitch", "ovn"), ("etc/swift/swift.conf", "swift"),
    ("etc/openstack-dashboard/local_settings", "horizon"),
    ("etc/kolla/horizon/custom_local_settings", "horizon"),
    ("etc/kolla/horizon/_9998-kolla-settings.py", "horizon"),
    ("etc/horizon/local_settings.d/_1.py", "horizon")])
def test_the_rest_of_a_cloud_is_read(read, path, kind):
    cloud = read({f"n1/{path}": "a = 1\n", f"n1/{path}.rpmsave": "a = 1\n"})
    assert [(file.kind, file.problems) for file in cloud.files] == [(kind, ())]


def test_the_input_of_the_sample_generator_is_skipped(read):
    cloud = read({"n1/etc/nova/nova-config-generator.conf": "[DEFAULT]\nwrap_width = 80\nnamespace = "
                                                            "oslo.log\n"})
    assert (cloud.files,
            [each.why for each in cloud.skipped]) == ((), ["it is input for oslo-config-generator"])


def test_skipped_files_that_look_like_configuration_are_named(read):
    others = {f"n1/etc/{name}": ""
              for name in ("passwd", "motd", "issue", "host.conf", "redis/sentinel.conf")}
    named = summary(evaluate(read({"n1/etc/fstab": "", **others}))).splitlines()[2:-2]
    assert [line.rpartition("/etc/")[2] for line in named] == [
        "redis/sentinel.conf: not an audited format", "host.conf: not an audited format"]


@pytest.mark.parametrize(("crontab", "expected"), [
    ("keystone", [Severity.ERROR]), ("crontabs/keystone", [Severity.ERROR]), ("tabs/root", [Severity.ERROR]),
    ("crontabs/tmp.Xy12ab", []), ("atjobs/a0000101", []),
])
def test_a_rotation_in_a_users_crontab_counts(read, crontab, expected):
    cloud = read({"n1/etc/keystone/keystone.conf": "[token]\nexpiration = 43200\n",
                  f"n1/var/spool/cron/{crontab}": "0 */4 * * * /usr/bin/fernet-rotate.sh\n"})
    assert [verdict.severity for verdict in found(cloud, "KEY002")] == expected
