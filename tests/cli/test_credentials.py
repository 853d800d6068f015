"""``fournines credentials``."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from fournines import cli
from fournines.operations.context import open_cluster
from fournines.operations.credentials import admin_credentials, admin_environment
from tls_cluster import plain_text

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"
AWKWARD = ["it's \"$HOME\" `id` $(id) \\ ; #", "no", "12:30", "two\nlines", "Région 😀", "a b " * 40]


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "cluster.yaml"
    path.write_text(plain_text(EXAMPLE.read_text()))
    return path


@pytest.fixture
def password(file):
    opened = open_cluster(file)
    return opened.secrets(opened.store())["api.admin"]


def run(*argv):
    return cli.run(["credentials", *map(str, argv)])


def sourced(script, **inherited):
    done = subprocess.run(["/bin/sh", "-euc", f"{script}\nenv -0"], capture_output=True, text=True,
                          check=True, env={"PATH": "/usr/bin:/bin", **inherited})
    return dict(entry.split("=", 1) for entry in done.stdout.split("\0") if entry.startswith("OS_"))


def test_before_the_first_apply_it_fails_and_creates_nothing(file, tmp_path, capsys):
    assert run(file, "--out", "clouds.yaml") == 1
    assert f"hint: run fournines apply {file}" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == [file]


def test_a_cluster_without_keystone_has_no_credentials(file, capsys):
    file.write_text(file.read_text().partition("  images:")[0])
    assert run(file) == 1
    assert "has no Keystone" in capsys.readouterr().err


def test_clouds_yaml_goes_to_standard_output(file, password, capsys):
    assert run(file) == 0
    captured = capsys.readouterr()
    assert YAML(typ="safe").load(captured.out) == {"clouds": {"demo": {
        "auth_type": "password", "region_name": "RegionOne", "interface": "public", "identity_api_version": 3,
        "auth": {"auth_url": "http://192.168.42.101:5000/v3", "username": "admin", "password": password,
                 "project_name": "admin", "user_domain_name": "Default", "project_domain_name": "Default"}}}}
    assert "no apply of demo is recorded" in captured.err


def test_openrc_replaces_the_variables_of_another_cloud(file, password, capsys):
    assert run(file, "--format", "openrc") == 0
    found = sourced(capsys.readouterr().out, OS_CLOUD="other", OS_PROJECT_ID="7")
    assert found == admin_environment(open_cluster(file))
    assert found["OS_PASSWORD"] == password


def test_awkward_values_survive_both_formats(file, password):
    plain = admin_credentials(open_cluster(file))
    assert password not in repr(plain)
    for text in AWKWARD:
        credentials = replace(plain, region=text)
        assert sourced(credentials.openrc())["OS_REGION_NAME"] == text
        read = YAML(typ="safe").load("%YAML 1.1\n---\n" + credentials.clouds_yaml())
        assert read["clouds"]["demo"]["region_name"] == text


def test_the_file_is_private_and_can_be_written_again(file, password, tmp_path, capsys):
    out = tmp_path / "openstack" / "clouds.yaml"
    assert run(file, "--out", out) == 0
    out.chmod(0o644)
    assert run(file, "--out", out) == 0
    assert out.stat().st_mode & 0o777 == 0o600
    assert password in out.read_text()
    assert password not in "".join(capsys.readouterr())


def test_other_clouds_and_the_clusters_own_files_are_not_overwritten(file, password, tmp_path):
    others = tmp_path / "clouds.yaml"
    others.write_text("clouds: {prod: {region_name: x}}\n")
    broken = tmp_path / "broken.yaml"
    broken.write_text("clouds: {prod: " + "[" * 5000)
    for path in (others, broken, file, open_cluster(file).secrets_file):
        before = path.read_bytes()
        assert run(file, "--out", path) == 1
        assert path.read_bytes() == before


def test_an_unwritable_path_is_an_error(file, password, capsys):
    assert run(file, "--out", file / "openrc") == 1
    assert "error: cannot write" in capsys.readouterr().err


def test_the_public_endpoint_is_the_default(file):
    file.write_text(EXAMPLE.with_name("cloud.yaml").read_text())
    opened = open_cluster(file)
    opened.secrets(opened.store())
    assert admin_environment(opened)["OS_AUTH_URL"] == "https://cloud.example.org:5000/v3"
    assert admin_environment(opened, "internal")["OS_AUTH_URL"] == "https://192.168.52.101:5000/v3"
