"""The section second_site: how it is read, what it is refused for, and what each site gets."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from fournines.cluster.changes.compare import compare
from fournines.cluster.file import version_of
from fournines.errors import ClusterFileError, FourninesError
from fournines.layers import SPECS
from fournines.operations.checking import check
from fournines.operations.context import open_cluster
from two_sites import CLOUD, ROOT, SECTION, two_sites

PROMOTED = ("primary: first", "primary: second")


def files(opened, node: str) -> dict[str, bytes]:
    return {each.path: each.content for each in opened.blueprint_with_placeholders().files[node]}


def test_the_file_opens_the_primary_and_a_suffix_any_site(tmp_path):
    opened = two_sites(tmp_path, PROMOTED)
    assert (opened.cluster.controllers[0].name, opened.cluster.is_standby) == ("dr1", False)
    for suffix in ("standby", "first"):
        standby = open_cluster(Path(f"{opened.file}:{suffix}"))
        assert (standby.cluster.controllers[0].name, standby.file) == ("ctl1", opened.file)
        assert set(standby.cluster.layers) == {"host", "firewall", "ceph"}
        assert open_cluster(standby.site_path).cluster == standby.cluster


def test_a_file_with_one_site_has_no_standby():
    with pytest.raises(FourninesError, match="has no second site"):
        open_cluster(ROOT / "examples" / "cloud.yaml:standby")


def test_the_manuals_section_replaces_and_removes_a_setting(tmp_path):
    page = (ROOT / "docs" / "how-to" / "second-site.md").read_text()
    section = re.search(r"```yaml\n(.*?)```", page, re.DOTALL)[1]
    opened = two_sites(tmp_path, text=CLOUD + section)
    assert opened.cluster.specs.ceph.devices == ()
    assert opened.at_site("standby").cluster.specs.ceph.devices == ("/dev/sdc",)


@pytest.mark.parametrize(("old", "new", "problem"), [
    ("name: dr4", "name: cmp1", "both sites have a node cmp1"),
    ("external: 172.24.4.21", "external: 172.24.4.11", "ctl1 has 172.24.4.11 too"),
    ("tunnel: 10.0.63.21", "tunnel: 10.9.9.9", "10.9.9.9"),
    ("max_lag: 1m", "max_lag: 5s", "is 5s"),
    ("gateway: 172.24.4.1}   # the same", "gateway: 172.24.4.2}   # the same", "floating IPs keep"),
    ("{backend_clients: [192.168.62.254]}", "{backend_client: []}", "backend_client")])
def test_a_mistake_is_reported_at_its_line(tmp_path, old, new, problem):
    with pytest.raises(ClusterFileError) as refused:
        two_sites(tmp_path, (old, new))
    (finding,) = refused.value.findings
    assert problem in finding.summary
    assert new in (tmp_path / "cluster.yaml").read_text().splitlines()[finding.where.line - 1]


def test_it_needs_backups(tmp_path):
    with pytest.raises(ClusterFileError) as refused:
        two_sites(tmp_path, ("  etcd: {}\n", "  etcd: {}\n  backup: false\n"))
    assert [each.summary for each in refused.value.findings] == ["a second site needs the layer backup"]


def test_check_names_the_data_that_are_never_copied(tmp_path):
    opened = two_sites(tmp_path, ("    hypervisor: qemu", "    disks: local\n    hypervisor: qemu"))
    said = [each.summary for each in check(opened)]
    assert "the standby gets no copy of the local disks of instances" in said


def test_a_standby_installs_everything_and_starts_only_ceph(tmp_path):
    opened = two_sites(tmp_path)
    standby = opened.at_site("second").blueprint_with_placeholders()
    promoted = opened.at_site("second", primary="second").blueprint_with_placeholders()
    assert {node: set(names) for node, names in standby.packages.items()} == {
        node: set(names) for node, names in promoted.packages.items()}
    assert {step.name.partition(":")[0] for step in standby.steps} == {"packages", "firewall", "host", "ceph"}
    (install,) = standby.step("packages: install").do["dr1"]
    assert "mariadb.service" in repr(install)
    for pool in ("images", "volumes", "vms", "backups", "standby"):
        assert standby.step(f"ceph: create pool {pool}")


def test_neither_a_second_site_nor_a_promotion_restarts_ceph(tmp_path):
    opened, config = two_sites(tmp_path), "/etc/ceph/ceph.conf"
    first, second = files(opened, "ctl1"), files(opened.at_site("second"), "dr1")
    assert first[config] == files(open_cluster(ROOT / "examples" / "cloud.yaml"), "ctl1")[config]
    assert second[config] == files(opened.at_site("second", primary="second"), "dr1")[config]
    fsids = [re.search(rb"fsid = (.*)", text)[1]
             for text in (first[config], second["/etc/ceph/first.conf"], second[config],
                          first["/etc/ceph/second.conf"])]
    assert fsids[0] == fsids[1] != fsids[2] == fsids[3]


def test_what_serves_waits_for_the_gate_and_ceph_does_not(tmp_path):
    gated = {path.split("/")[-2].removesuffix(".d") for path in files(two_sites(tmp_path), "ctl1")
             if path.endswith("/site.conf")}
    assert {"mariadb.service", "keepalived.service", "ovn-ovsdb-server-sb.service", "nova-conductor.service",
            "fournines-galera-health.service"} <= gated
    assert not [unit for unit in gated if "ceph" in unit or "openvswitch" in unit]


def test_both_sites_leave_the_secret_store_as_it_is(tmp_path):
    opened = two_sites(tmp_path)
    store = opened.store()
    opened.secrets(store)
    serial = store.contents.serial
    for site in (opened.at_site("second"), opened.at_site("second", primary="second"), opened):
        site.secrets(store)
    assert store.contents.serial == serial


def test_the_second_site_cannot_be_removed_while_it_is_the_primary():
    def removal(section: str) -> list[bool]:
        old, new = (version_of(text.encode(), SPECS) for text in (CLOUD + section, CLOUD))
        return [change.is_refused for change in compare(old, new)]

    assert removal(SECTION) == [False]
    assert removal(SECTION.replace(*PROMOTED)) == [True]
