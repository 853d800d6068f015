"""Unambiguous spellings mean the same as the usual ones, and text stays text."""

from __future__ import annotations

import pytest

from fournines.cluster.document import read_document
from fournines.cluster.file import load
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

FILE = """\
cluster: shop
release: zed
distro: debian12
recovery: {recover_within: 30s}
networks: {management: {cidr: 10.7.0.0/24}}
vips: {internal: 10.7.0.50}
nodes:
  - {name: n1, management: 10.7.0.1, rack: no, power: Süd, roles: [controller]}
  - {name: n2, management: 10.7.0.2, rack: no, power: Süd}
  - {name: n3, management: 10.7.0.3, arbitrator: false}
overrides: {vrrp.advert_int: 500ms}
layers:
  database: {pattern: active-active}
  loadbalancer: {}
  api: {services: [keystone], notifications: true, region: Yes}
"""


@pytest.fixture
def loaded(tmp_path):
    def read(old="", new="", encoding="utf-8"):
        assert old in FILE
        (tmp_path / "c.yaml").write_text(FILE.replace(old, new), encoding=encoding)
        return load(tmp_path / "c.yaml", SPECS)

    return read


@pytest.mark.parametrize(("old", "new"), [
    ("30s", "30 s"), ("30s", "30sec"), ("500ms", "500 msec"), ("zed", "Zed"), ("debian12", "Debian 12"),
    ("active-active", "Active-Active"), ("active-active", "active/active"), ("true", "yes"), ("false", "No"),
    ("[controller]", "[Controller]"), ("keystone", "Keystone"),
    ("rack: no, power: Süd}", "<<: {rack: no, power: Süd, name: other}}")])
def test_another_spelling_gives_the_same_cluster(loaded, old, new):
    cluster = loaded(old, new)
    assert cluster == loaded()
    assert (cluster.node("n1").domains["rack"], cluster.layers["api"].region) == ("no", "Yes")


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_utf_16(loaded, encoding):
    assert loaded("cluster: shop", "\ufeffcluster: shop", encoding) == loaded()


def test_truncated_utf_16_is_refused():
    (problem,) = read_document("a: b".encode("utf-16")[:-1]).problems
    assert "not valid UTF-16" in problem.what


@pytest.mark.parametrize(("old", "new", "line", "said"), [
    ("true", "maybe", 15, "write true or false"),
    ("active-active", "active", 13, "pattern of layer database"),
    ("Yes", r'"East\nWest"', 15, "region of layer api contains a line break"),
    ("loadbalancer: {}", r'images: {brick: "/srv/a\nb"}', 14, "brick of layer images contains a line break"),
    ("arbitrator: false", "<<: text", 10, "can merge only a group")])
def test_what_is_not_clear_is_refused_at_its_line(loaded, old, new, line, said):
    with pytest.raises(ClusterFileError) as refused:
        loaded(old, new)
    assert [finding.where.line for finding in refused.value.findings if said in str(finding)] == [line]


def test_a_tab_is_refused_except_in_a_released_file_for_zed(loaded):
    assert loaded("Yes", r'"East\tWest"').layers["api"].region == "East\tWest"
    newer = FILE.replace("zed\ndistro: debian12", "2025.1").replace("Yes", r'"East\tWest"')
    with pytest.raises(ClusterFileError) as refused:
        loaded(FILE, newer)
    assert any("region of layer api contains a tab" in str(each) for each in refused.value.findings)


def test_a_line_break_in_an_unused_volume_name_stays_valid_on_zed(loaded):
    assert loaded("pattern: active-active", r'volume: "mysql\n"').layers["database"].volume == "mysql\n"


def test_own_keys_win_over_merged_ones_and_earlier_merges_over_later():
    document = read_document(b"a: &a {x: 1, y: 1}\nb: &b {<<: *a, y: 2, z: 2}\nc: {z: 3, <<: [*b, *a]}")
    assert (document.data["c"], document.problems) == ({"x": 1, "y": 2, "z": 3}, ())
    assert document.values["c", "x"][0] == 1


@pytest.mark.parametrize("text", [
    "a: &a {<<: *a}",
    "a0: &a0 {}\n" + "".join(f"a{n + 1}: &a{n + 1} {{<<: [{f'*a{n}, ' * 9}]}}\n" for n in range(15))],
    ids=["cycle", "exponential"])
def test_endless_merges_are_refused(text):
    (problem,) = read_document(text.encode()).problems
    assert "too many values" in problem.what
