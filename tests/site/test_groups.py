"""Groups of nodes."""

from __future__ import annotations

import pytest

from fournines import layers
from fournines.cluster.changes.compare import compare
from fournines.cluster.file import version_of
from fournines.operations.checking import check, with_lines

COMPUTES = ("roles: [compute]", "groups: [a]")
RATIO = "config: {nova: {DEFAULT: {cpu_allocation_ratio: %s}}}"


def test_a_group_renders_like_its_settings_on_each_node(site):
    settings = f"roles: [compute], interfaces: {{management: eno1}}, {RATIO % '1.10'}"
    grouped = site.files(f"groups: {{a: {{{settings}}}}}", COMPUTES)
    assert grouped == site.files("", ("roles: [compute]", settings))
    assert "cpu_allocation_ratio = 1.10\n" in grouped["cmp2", "/etc/nova/nova-compute.conf"]


def test_roles_add_up_and_later_settings_win(site):
    cluster = site.open(
        f"groups:\n  a: {{roles: [compute], interfaces: {{management: a0, tunnel: a1}}, {RATIO % 1}}}\n"
        f"  b: {{roles: [storage], interfaces: {{tunnel: b1}}, ceph_devices: [/dev/sdx], {RATIO % 2}}}",
        ("cmp1, roles: [compute]", "cmp1, groups: [a, b]"),
        ("cmp2, roles: [compute]",
         f"cmp2.example.org, groups: [a, b], interfaces: {{tunnel: own}}, {RATIO % 3}"),
        ("devices: [/dev/sdb]", "devices: [/dev/sdb], node_devices: {cmp2: [/dev/sdy]}")).cluster
    assert [(node.roles, node.interfaces, [option.value.items for option in node.config],
             cluster.layers["ceph"].devices_of(node.name)) for node in cluster.nodes[3:]] == [
        (("compute", "storage"), {"management": "a0", "tunnel": "b1"}, [("2",)], ("/dev/sdx",)),
        (("compute", "storage"), {"management": "a0", "tunnel": "own"}, [("3",)], ("/dev/sdy",))]


def test_groups_may_name_all_disks(site):
    opened = site.open("groups: {a: {ceph_devices: [/dev/sdc]}}", ("name: ctl", "groups: [a], name: ctl"),
                       ("{devices: [/dev/sdb]}", ""))
    assert opened.cluster.layers["ceph"].devices_of("ctl3") == ("/dev/sdc",)


@pytest.mark.parametrize(("group", "problem"), [
    ("roles: [compute, computer]", 'an entry of roles of group a is "computer"'),
    ("roles: [compute], rack: r1", 'group a has no setting "rack"'),
    ("roles: [compute], swift_devices: [/dev/sdc]", "needs the layer swift"),
    ("roles: [compute], config: {nova: {DEFAULT: {debugg: true}}}", "has no option debugg")])
def test_a_mistake_is_reported_once_at_the_group(site, group, problem):
    finding = site.refusal(f"groups: {{a: {{{group}}}}}", COMPUTES)
    assert problem in finding.summary
    assert site.file.read_text().splitlines()[finding.where.line - 1].startswith("groups:")


def test_a_warning_is_reported_once_at_the_group(site):
    opened = site.open(f"groups: {{a: {{roles: [compute], {RATIO % 'many'}}}}}", COMPUTES)
    (warning,) = (each for each in with_lines(site.file, check(opened)) if "many" in each.summary)
    assert warning.where.line == len(site.file.read_text().splitlines())


def test_unknown_and_empty_groups(site):
    finding = site.refusal("groups: {gpus: {}}", ("name: cmp1,", "name: cmp1, groups: [gpu],"))
    assert (finding.summary, finding.remedy) == ("node cmp1 is in group gpu, and there is no such group",
                                                 "did you mean gpus?")
    warnings = site.open("groups: {gpus: {}}").warnings
    assert any("no node is in group gpus" in each.summary for each in warnings)


def test_a_network_may_still_be_named_groups(site):
    cluster = site.open("", ("tunnel", "groups"), ("groups_network", "tunnel_network")).cluster
    assert str(cluster.node("cmp1").addresses["groups"]) == "10.2.0.21"


def test_an_edit_of_a_group_counts_as_an_edit_of_its_nodes(site):
    def version(*arguments):
        site.open(*arguments)
        return version_of(site.file.read_bytes(), layers.SPECS)

    plain = version("", ("roles: [compute]", "roles: [compute, storage]"))
    grouped = version("groups: {a: {roles: [compute, storage]}}", COMPUTES)
    assert compare(plain, grouped) == ()
    changes = compare(grouped, version("groups: {a: {roles: [compute]}}", COMPUTES))
    assert [change.key for change in changes] == ["nodes.cmp1.roles", "nodes.cmp2.roles"]
