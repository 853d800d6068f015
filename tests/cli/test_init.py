"""``fournines init``: examples, options and existing files. tests/inventory has the translation."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from fournines import cli
from fournines.api import load
from fournines.lab.substitutes import is_written_for_a_lab

ROOT = Path(__file__).parents[2]
KOLLA = ROOT / "tests" / "inventory" / "kolla" / "multinode"
OSA = ROOT / "tests" / "inventory" / "openstack_deploy"
PLAIN = (ROOT / "tests" / "cluster" / "released" / "three-controllers.yaml").read_text()
EXAMPLES = sorted(path.stem for path in (ROOT / "examples").glob("*.yaml"))


@pytest.fixture(autouse=True)
def in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def init(*argv):
    return cli.run(["init", *map(str, argv)])


@pytest.mark.parametrize("name", EXAMPLES)
def test_every_example_passes_check_with_the_firewall_and_tls(name, capsys):
    assert init("--example", name) == 0
    cluster = load("cluster.yaml").cluster
    assert "firewall" in cluster.layers
    assert not cluster.specs.firewall.backend_clients
    assert not is_written_for_a_lab(cluster)
    assert cluster.specs.membership.fencing != "lab"
    assert set(cluster.choices.off) <= {("tls",)}
    assert bool(cluster.tls.apis) != ("TLS needs" in capsys.readouterr().out)
    assert cluster.tls.apis or "membership" in cluster.layers
    assert f"examples/{name}.yaml" not in Path("cluster.yaml").read_text()


def test_an_example_brings_its_policy_and_says_that_the_certificate_is_missing(capsys, monkeypatch):
    site = Path("package/examples/sites").absolute()
    (site / "policy").mkdir(parents=True)
    (site / "policy" / "glance.yaml").write_text("publicize_image: role:admin\n")
    (site / "production.yaml").write_text(
        f"{PLAIN}policies:\n  glance: policy/glance.yaml\n"
        "tls: {internal: {certificate: certs/cloud.pem, key: certs/cloud.key}}\n")
    monkeypatch.setattr("fournines.operations.initializing._PACKAGE", site.parents[1])
    assert init("--example", "production") == 2
    assert "cannot read certs/cloud.pem" in capsys.readouterr().out
    assert "publicize_image" in Path("policy/glance.yaml").read_text()
    Path("policy/glance.yaml").write_text("{}")
    assert init("second.yaml", "--example", "production") == 2
    assert Path("policy/glance.yaml").read_text() == "{}"


def test_the_values_of_a_site_are_marked(capsys):
    assert init("--example", "cloud", "--json") == 0
    lines = Path("cluster.yaml").read_text().splitlines()
    todo = json.loads(capsys.readouterr().out)["todo"]
    marked = [lines[int(each["where"].partition(":")[2])] for each in todo]
    assert [line.strip().partition(":")[0] for line in marked] == [
        "networks", "vips", "nodes", "devices", "floating_range", "monitoring"]


def test_without_options_it_writes_three_controllers(tmp_path):
    assert init() == 0
    assert len(load("cluster.yaml").cluster.controllers) == 3
    assert [path.name for path in tmp_path.iterdir()] == ["cluster.yaml"]


def test_the_list_describes_each_example(tmp_path, capsys):
    assert init("--list", "--json") == 0
    listed = json.loads(capsys.readouterr().out)
    assert {*listed} >= {*EXAMPLES}
    assert all(listed.values())
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("options", [(), ("--from-inventory", KOLLA)])
def test_neither_a_file_nor_a_link_is_overwritten(options, capsys):
    Path("cluster.yaml").write_text("mine")
    Path("link.yaml").symlink_to("missing.yaml")
    assert init(*options) == init("link.yaml", *options) == 1
    assert "cluster.yaml exists" in capsys.readouterr().err
    assert Path("cluster.yaml").read_text() == "mine"
    assert not Path("missing.yaml").exists()


@pytest.mark.parametrize(("argv", "message"), [
    (("--example", "clod"), "did you mean cloud?"),
    (("--example", "../examples/cloud"), "there is no example"),
    (("--example", "cloud", "--from-inventory", KOLLA), "exclude one another"),
    (("--globals", "globals.yml"), "--globals needs an inventory"),
    (("--from-inventory", OSA, "--globals", "globals.yml"), "has no globals.yml"),
    (("--from-inventory", "missing"), "missing: No such file"),
    (("--from-inventory", "x" * 300), "File name too long"),
    (("missing/cluster.yaml",), "missing/cluster.yaml: No such file"),
])
def test_bad_options_write_nothing(argv, message, tmp_path, capsys):
    assert init(*argv) == 1
    assert message in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_an_inventory_gives_a_file_that_passes_check_and_lists_the_rest(capsys):
    assert init("--from-inventory", KOLLA, "--json") == 0
    output = capsys.readouterr().out
    result, lines = json.loads(output), Path("cluster.yaml").read_text().splitlines()
    assert {f"cluster.yaml:{number}" for number, line in enumerate(lines, 1) if "# TODO" in line} == {
        entry["where"] for entry in result["todo"]}
    assert f"{KOLLA}:31" in [entry["where"] for entry in result["not_translated"]]
    assert "not-for-the-output" not in output + "".join(lines)
    assert cli.run(["check", "cluster.yaml"]) == 0


def test_a_long_list_is_short_on_the_terminal_and_whole_in_the_file(capsys):
    Path("hosts").write_text("[control]\n" + "".join(f"c{n} ansible_host=10.0.0.{n}\n" for n in (1, 2, 3)))
    Path("globals.yml").write_text("".join(f"site_{n}: 1\ndocker_{n}: 1\n" for n in range(150))
                                   + "kolla_internal_vip_address: 10.0.0.9\nenable_magnum: true\n")
    assert init("--from-inventory", "hosts") == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) < 30
    assert "service magnum" in lines[1]
    assert "  and 145 more" in lines
    assert all(f": {name}_149\n" in Path("cluster.yaml").read_text() for name in ("site", "docker"))


def test_a_file_that_needs_editing_gives_exit_code_2(capsys):
    Path("hosts").write_text("[control]\nctl1 ansible_host=172.16.0.11\n")
    Path("globals.yml").write_text("kolla_internal_vip_address: 10.0.0.9\n")
    assert init("--from-inventory", "hosts") == 2
    assert "to correct before check passes:\n  cluster.yaml:" in capsys.readouterr().out
    assert "management: TODO" in Path("cluster.yaml").read_text()
