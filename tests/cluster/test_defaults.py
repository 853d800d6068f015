"""What a file gets without naming it, and what it must name. operations/record has deployed clusters."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator
from ruamel.yaml import YAML

from fournines import api, cli
from fournines.cluster.schema import schema
from fournines.cluster.tls.settings import Stage
from fournines.errors import ClusterFileError
from fournines.layers import SPECS, nftables
from fournines.layers.openstack.specs.limits import Quotas, Scratch
from fournines.operations import checking
from opt_outs import keep_as_it_is, make_older

EXAMPLES = Path(__file__).parents[2] / "examples"
SMALLEST = (EXAMPLES / "smallest.yaml").read_text()
OPENID = ("cinder]", "cinder], openid_connect: {issuer: 'https://login.example.org', client_id: openstack}")
ALL_OFF = (("cinder]", "cinder], quotas: false, scratch: false"),
           ("layers:", "tls: false\nlayers:\n  host: false\n  firewall: false\n  cache: false"))


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)


def opened(*changes: tuple[str, str], text: str = SMALLEST) -> api.Opened:
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    Path("cluster.yaml").write_text(text)
    return api.load("cluster.yaml")


def errors(made: api.Opened) -> dict[str, str]:
    with pytest.raises(ClusterFileError) as refused:
        checking.check(made)
    return {str(each.where): each.remedy for each in refused.value.findings}


def test_the_smallest_cloud_has_every_safe_default() -> None:
    assert len(SMALLEST.splitlines()) <= 25
    made = opened()
    assert checking.check(made) == []
    cluster, files = made.cluster, made.blueprint_with_placeholders().files
    assert cluster.layers.keys() >= {"host", "firewall", "database", "messaging", "cache", "loadbalancer",
                                     "etcd", "compute"}
    assert (cluster.tls.apis, cluster.tls.backends) == (Stage.REQUIRE, Stage.REQUIRE)
    assert (cluster.layers["api"].quotas, cluster.layers["api"].scratch) == (Quotas(), Scratch())
    assert all(nftables.RULESET in {each.path for each in own} for own in files.values())
    rendered = b"\n".join(each.content for each in files["ctl1"])
    assert b"glance 50G disk" in rendered
    assert b"cinder 50G disk" in rendered
    assert b"ptcp:" not in rendered


def test_false_turns_each_off_and_editors_accept_it() -> None:
    made = opened(*ALL_OFF)
    checking.check(made)
    cluster = made.cluster
    assert not cluster.layers.keys() & {"host", "firewall", "cache"}
    assert not any((cluster.tls.apis, cluster.layers["api"].quotas, cluster.layers["api"].scratch))
    Draft202012Validator(schema(SPECS)).validate(YAML(typ="safe").load(made.file))


@pytest.mark.parametrize("word", ["true", "off"])
def test_another_word_for_a_switch_is_explained(word: str) -> None:
    with pytest.raises(ClusterFileError) as refused:
        opened(("layers:", f"tls: {word}\nlayers:"))
    assert refused.value.findings[0].remedy == "write {} for its defaults, or false to turn it off"


def test_a_needed_layer_cannot_be_turned_off() -> None:
    assert "layers.api" in errors(opened(("layers:", "layers:\n  database: false")))


def test_a_group_has_hardware_without_the_layer_being_named() -> None:
    made = opened(("cmp1, roles: [compute]", "cmp1, groups: [big]"),
                  ("layers:", "groups: {big: {roles: [compute], hardware: {dedicated_cpus: 2-3}}}\nlayers:"))
    assert made.cluster.layers["compute"].hardware_of("cmp1").dedicated_cpus == "2-3"


def test_apis_that_cannot_have_tls_must_say_so() -> None:
    text = (EXAMPLES / "three-node-active-passive.yaml").read_text()
    assert errors(opened(("tls: false", ""), text=text))["tls"].endswith("tls: false")


def test_an_active_passive_database_leaves_tls_to_the_apis() -> None:
    text = (EXAMPLES / "three-node-shared-disk.yaml").read_text()
    made = opened(("vips:\n", "vips:\n  internal: 192.168.42.110\n"),
                  ("  host: {}\n", "  api: {services: [keystone]}\n"), text=text)
    assert (made.cluster.tls.apis, made.cluster.tls.backends) == (Stage.REQUIRE, Stage.OFF)


def test_an_older_cluster_is_read_as_it_was_deployed_until_its_file_decides() -> None:
    former = opened(OPENID, ("layers:", "tls: {}\nlayers:\n  host: {}"))
    make_older(former.file)
    made = api.load(former.file)
    assert not made.cluster.layers.keys() & {"firewall", "cache"}
    assert made.cluster.layers["api"].openid_connect.membership_days == 7
    found = errors(made)
    assert [*found] == ["layers.firewall", "layers.cache", "layers.api.quotas", "layers.api.scratch",
                        "layers.api.openid_connect.membership_days", "layers.backup"]
    assert "membership_days: 7 to keep" in found["layers.api.openid_connect.membership_days"]

    made.store().put({})   # writing the store does not make the cluster a new one
    assert errors(api.load(made.file)) == found


def test_the_opt_outs_leave_an_older_cluster_as_it_is() -> None:
    released = Path(__file__).with_name("released") / "three-controllers.yaml"
    make_older(opened(text=released.read_text()).file)
    before = api.load("cluster.yaml")
    assert "tls" in errors(before)
    keep_as_it_is(before.file)
    after = api.load(before.file)
    checking.check(after)
    assert after.cluster == before.cluster


def test_check_needs_no_identity(capsys) -> None:
    opened().store().put({})
    Path(".config/fournines/identity.txt").unlink()
    assert cli.run(["check", "cluster.yaml", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)[-1]["severity"] == "info"


@pytest.mark.parametrize(("risk", "changes"), [
    ("plain-ldap", [("cinder]", "cinder], ldap_domains: {corp: {urls: ['ldap://a'], users: dc=a}}")]),
    ("lvm-volumes", [("cinder]", "cinder], volume_backends: "
                                 "{a: {driver: cinder.volume.drivers.lvm.LVMVolumeDriver}}")]),
    ("open-spice", [("layers:", "layers:\n  firewall: false\n  compute: {consoles: [spice]}")]),
    ("wide-clients", [("layers:", "layers:\n  firewall: {backend_clients: [0.0.0.0/0]}")]),
])
def test_a_risk_stops_check_plan_and_apply_until_it_is_accepted(risk: str, changes, capsys) -> None:
    made = opened(*changes)
    for refusing in (checking.check, api.plan, api.apply):
        with pytest.raises(ClusterFileError) as refused:
            refusing(made)
        assert refused.value.findings[0].remedy.endswith(f"accept_risks: [{risk}]")
    assert cli.run(["render", "cluster.yaml", "--node", "cmp1"]) == 0
    checking.check(opened(*changes, ("nodes:", f"accept_risks: [{risk}]\nnodes:")))
