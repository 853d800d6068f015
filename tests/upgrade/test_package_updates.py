"""Reading apt's simulation, and the settings that stop automatic upgrades."""

from __future__ import annotations

import json
import os
import subprocess

import pytest

from fournines.blueprint import replies
from fournines.layers.host import unattended, updates
from fournines.layers.host.updates import Update
from fournines.on_node.host import package_updates

SIMULATION = """Reading package lists...
The following NEW packages will be installed:
  linux-image-6.12.57+deb13-amd64
The following packages have been kept back:
  keystone python3-keystone
  vim
The following packages will be upgraded:
  libssl3t64 openssh-server
Inst libssl3t64 [3.5.9-1~deb13u1] (3.5.10-1~deb13u1 Debian-Security:13/stable-security [amd64]) []
Conf libssl3t64 (3.5.10-1~deb13u1 Debian-Security:13/stable-security [amd64])
Inst linux-image-6.12.57+deb13-amd64 (6.12.57-1 Debian:13.2/stable [amd64])
Inst openssh-server [1:10.0p1-7] (1:10.0p1-8 Debian:13.2/stable [amd64])
Conf haproxy (3.0.11-1+deb13u6 localhost [amd64])
Conf linux-image-6.12.57+deb13-amd64 (6.12.57-1 Debian:13.2/stable [amd64])
"""
LISTING = ("installed\thaproxy\t\tinit-system-helpers (>= 1.54~),libssl3 (>= 3.0) | other, python3:any\n"
           "installed\tlibssl3t64\tlibssl3 (= 3.5.9)\t,libc6\n"
           "config-files\tother\t\t,openssh-server\n"
           "installed\tmemcached\t\t,libc6\n")


def listed() -> updates.Updates:
    said = package_updates.report(SIMULATION, LISTING, {"loadbalancer": ["haproxy"], "cache": ["memcached"]})
    return updates.parse_updates({"stdout": json.dumps(said)})


def test_updates_name_the_layers_that_depend_on_them():
    assert [(str(each), each.layers, each.needs_reboot) for each in listed().packages] == [
        ("haproxy 3.0.11-1+deb13u6 (unfinished)", ("loadbalancer",), False),
        ("libssl3t64 3.5.9-1~deb13u1 -> 3.5.10-1~deb13u1", ("loadbalancer",), False),
        ("linux-image-6.12.57+deb13-amd64 6.12.57-1 (new)", (), True),
        ("openssh-server 1:10.0p1-7 -> 1:10.0p1-8", (), False)]
    assert listed().kept == ("keystone", "python3-keystone", "vim")


@pytest.mark.parametrize(("package", "code"), [("openssh-server", 0), ("haproxy", 101), ("", 101)])
def test_only_packages_that_no_layer_uses_may_restart_services(package, code):
    environment = {**updates.install(listed().packages).env, "DPKG_MAINTSCRIPT_PACKAGE": package}
    assert subprocess.run(["/bin/sh", "-c", package_updates.POLICY_TEXT], env=environment,
                          check=False).returncode == code


@pytest.mark.parametrize("before", [None, package_updates.POLICY_TEXT, "#!/bin/sh\nexit 0\n"])
def test_only_the_operators_own_policy_outlives_an_installation(tmp_path, monkeypatch, before):
    policy = tmp_path / "policy-rc.d"
    monkeypatch.setattr(package_updates, "POLICY", policy)
    if before:
        policy.write_text(before)
    with package_updates.policy():
        assert policy.read_text() == (before or package_updates.POLICY_TEXT)
    assert policy.exists() == (before not in (None, package_updates.POLICY_TEXT))


@pytest.mark.parametrize(("name", "old", "new", "changes"), [
    ("base-files", "13.8+deb13u1", "13.8+deb13u2", False), ("base-files", "12.4+deb12u11", "13.8", True),
    ("keystone", "2:27.0.0-3", "2:27.0.1-1", False), ("keystone", "2:27.0.0-3", "2:28.0.0-1~bpo13+1", True),
    ("mariadb-server", "1:11.8.3-1", "1:11.8.9+ds-0", False), ("rabbitmq-server", "4.0.5-6", "4.1.0-1", True),
    ("vim", "2:9.1", "2:10.0", False)])
def test_a_new_release_series_is_recognised(name, old, new, changes):
    assert Update(name, old, new).changes_series is changes


@pytest.mark.tool("apt-config", "apt")
def test_apt_reads_our_setting_after_debians(tool, tmp_path):
    (tmp_path / "parts").mkdir()
    (tmp_path / "parts" / "20auto-upgrades").write_text('APT::Periodic::Unattended-Upgrade "1";\n')
    (tmp_path / "apt.conf").write_text(f'Dir::Etc::Parts "{tmp_path}/parts";\n')
    (tmp_path / "unattended-upgrade").touch(0o755)

    def enabled() -> tuple[str, ...]:
        environment = {"APT_CONFIG": str(tmp_path / "apt.conf"), "PATH": f"{tmp_path}:{os.defpath}"}
        done = subprocess.run(unattended.probe(("a",)).requests["a"].argv, env=environment, check=True,
                              capture_output=True, text=True)
        return replies.words({"stdout": done.stdout})

    assert enabled() == ("unattended-upgrades",)
    setting = unattended.step(("a",)).do["a"][0]
    (tmp_path / "parts" / setting.path.rpartition("/")[2]).write_bytes(setting.content)
    assert enabled() == ()
