"""Cluster files as people write them: valid details are accepted, and a mistake is reported once."""

from __future__ import annotations

import pytest

from fournines.cluster.document import read_document
from fournines.cluster.file import load
from fournines.cluster.rules import advice
from fournines.cluster.rules.refusals import refusals
from fournines.cluster.timers import NAMES, derive
from fournines.cluster.timers.overrides import ALIASES
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

FILE = """\
cluster: t
release: zed
recovery: {recover_within: 30s}
networks: {management: {cidr: 10.0.0.0/24}}
nodes:
  - {name: a, management: 10.0.0.1}
  - {name: b, management: 10.0.0.2}
  - {name: c, management: 10.0.0.3}
layers: {host: {}}
"""


@pytest.fixture
def loaded(tmp_path):
    def read(old, new):
        assert old in FILE
        (tmp_path / "c.yaml").write_text(FILE.replace(old, new), encoding="utf-8")
        return load(tmp_path / "c.yaml", SPECS)

    return read


def only_error(loaded, old, new):
    with pytest.raises(ClusterFileError) as refused:
        loaded(old, new)
    (finding,) = refused.value.findings
    return str(finding)


@pytest.mark.parametrize("rack", ["Zürich-0", "стойка 1", "机架1"])
def test_a_failure_domain_may_use_any_script(loaded, rack):
    assert loaded("name: a,", f"name: a, rack: {rack},").node("a").domains == {"rack": rack}


def test_a_tab_may_precede_a_comment_or_end_a_line(loaded):
    assert loaded("t\nrelease: zed", "t\t\nrelease: zed\t# why").release == "zed"
    assert read_document(b'a: "x\t# y"').data == {"a": "x\t# y"}


def test_an_override_may_use_the_plain_name(loaded):
    assert set(ALIASES.values()) <= set(NAMES)
    cluster = loaded("layers:", "overrides: {synthetic_check.fall: 4}\nlayers:")
    assert derive(cluster).count("errand.fall") == 4
    assert "another name of errand.fall" in only_error(
        loaded, "layers:", "overrides: {synthetic_check.fall: 4, errand.fall: 3}\nlayers:")


def test_a_fraction_as_fencing_parameter_is_one_error(loaded):
    layer = "membership: {fencing: [{agent: fence_apc, parameters: {power_wait: 1.5}}]}"
    assert only_error(loaded, "host: {}", layer).endswith('write it in quotes: "1.5"')


@pytest.mark.parametrize(("layer", "said"), [
    ("images: {brick: /var/lib/glance/images/own}", "where its volume is mounted"),
    ("membership: {fencing: [{agent: fence_ipmilan}]}", "fence_ipmilan has no BMC address for a, b, c")])
def test_settings_that_cannot_work_are_reported(loaded, layer, said):
    cluster = loaded("host: {}", layer)
    (finding,) = (*advice(cluster), *refusals(cluster))
    assert said in finding.summary
