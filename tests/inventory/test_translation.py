"""Inventories become cluster files. No test uses the system's resolver."""

from __future__ import annotations

import re
import shutil
import subprocess
from ipaddress import IPv4Address
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from ruamel.yaml import YAML

from fournines.api import initializing, load
from fournines.errors import FourninesError
from fournines.inventory.ansible import read_inventory
from fournines.inventory.writer import Outline

HERE = Path(__file__).parent
DNS = {f"ctl{number}.example.org": IPv4Address(f"10.20.1.{number}") for number in (1, 2, 3)}
CONTROL = "[control]\n" + "".join(f"ctl{number} ansible_host=10.20.0.{number}\n" for number in (1, 2, 3))
VIP = "kolla_internal_vip_address: 10.20.0.250\n"


@pytest.fixture(autouse=True)
def isolated(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(initializing, "resolve", DNS.get)
    monkeypatch.setattr("fournines.inventory.kolla.SYSTEM_GLOBALS", tmp_path / "etc" / "globals.yml")


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def translated(inventory):
    written = initializing.from_inventory(Path(inventory), Path("cluster.yaml"))
    assert not written.errors
    return load("cluster.yaml").cluster, "\n".join(map(str, written.skipped))


@pytest.mark.parametrize("inventory", ["kolla/multinode", "openstack_deploy/openstack_user_config.yml"])
def test_the_whole_file(inventory, as_recorded):
    directory = Path(inventory).parent
    shutil.copytree(HERE / directory, directory)
    translated(inventory)
    as_recorded(HERE / f"{directory}.yaml", Path("cluster.yaml").read_text())


def test_host_names_are_resolved_and_widen_the_network():
    write({"hosts": "[control]\nctl[1:3].example.org\n", "globals.yml": VIP})
    cluster, skipped = translated("hosts")
    assert {node.fqdn: node.management for node in cluster.nodes} == DNS
    assert cluster.node("ctl1").reach.host == "ctl1.example.org"
    assert str(cluster.networks["management"].cidr) == "10.20.0.0/23"
    assert "service nova lacks" in skipped


def test_a_yaml_inventory_directory_with_variable_files():
    write({"inventory/hosts.yml": "all:\n  vars: {ansible_user: all}\n  children:\n    control:\n"
                                  "      hosts:\n        ctl[1:3]:\n",
           "inventory/group_vars/control/ssh.yml": "ansible_user: control\nansible_port: 22\n",
           **{f"inventory/host_vars/ctl{n}": f"ansible_host: 10.20.0.{n}\n" for n in (1, 2)},
           "inventory/host_vars/ctl3.yml": "ansible_host: 10.20.0.3\nansible_user: own\nansible_port: 23\n",
           "globals.yml": "kolla_internal_vip_address: 10.9.9.9\n" + VIP,
           "globals.d/ssh.yml": "ansible_port: 24\n"})
    cluster, _ = translated("inventory")
    assert [(node.reach.user, node.reach.port) for node in cluster.nodes] == [
        ("control", 24), ("control", 24), ("own", 24)]
    assert str(cluster.vips["internal"].address) == "10.20.0.250"


def test_ranges_ports_and_group_precedence():
    write({"hosts": "[a]\nn[08:12:2]\nr[a:b]:2222\n[z:children]\na\n[z:vars]\nx=parent\n[a:vars]\nx = 'a'\n"})
    hosts = read_inventory(Path("hosts")).variables()
    assert list(hosts) == ["n08", "n10", "n12", "ra", "rb"]
    assert (hosts["rb"]["ansible_port"].value, hosts["rb"]["x"].value) == ("2222", "a")


def test_refused_encrypted_and_templated_values_are_listed():
    write({"hosts": CONTROL + "[compute]\ncmp1 ansible_host=10.20.0.9 ansible_port=ssh\n",
           "globals.yml": VIP + "nova_compute_virt_type: vmware\nopenstack_region_name: '{{ loop }}'\n"
                                "loop: 'x{{ loop }}'\ntoken: !vault |\n  0123\n"})
    cluster, skipped = translated("hosts")
    assert (cluster.layers["compute"].hypervisor, cluster.layers["api"].region) == ("kvm", "RegionOne")
    assert cluster.node("cmp1").reach.port == 0
    for note in ("vmware", "port", "globals.yml:3: openstack_region_name is a template", "token is encrypted",
                 "Nova and Cinder need Ceph", "Fournines uses OVN"):
        assert note in skipped


def test_computes_in_other_subnets_are_routed():
    write({"hosts": CONTROL + "[compute]\ncmp1 ansible_host=10.21.4.9\n", "globals.yml": VIP})
    assert list(map(str, translated("hosts")[0].networks["management"].routed)) == ["10.21.4.0/24"]


@pytest.mark.parametrize(("public", "vip"), [("kolla_external_vip_address: 10.20.0.251\n", "public"),
                                             ("", "internal")])
def test_kollas_combined_certificate_is_used(public, vip):
    write({"hosts": CONTROL, "globals.yml": VIP + public + "kolla_external_fqdn: cloud.example.org\n"
                                                           "kolla_enable_tls_external: yes\n"})
    Path("certificates").mkdir()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-subj", "/CN=cloud", "-addext", "subjectAltName=DNS:cloud.example.org",
                    "-keyout", "key", "-out", "certificate"], check=True, capture_output=True)
    Path("certificates/haproxy.pem").write_text(Path("certificate").read_text() + Path("key").read_text())
    cluster, _ = translated("hosts")
    assert cluster.vips[vip].fqdn == "cloud.example.org"
    assert cluster.tls.own[vip].certificate == cluster.tls.own[vip].key == "certificates/haproxy.pem"


def test_disks_are_never_guessed():
    shutil.copy(HERE / "openstack_deploy" / "openstack_user_config.yml", ".")
    written = initializing.from_inventory(Path(), Path("cluster.yaml"))
    assert "devices: [TODO]" in Path("cluster.yaml").read_text()
    assert written.errors


@pytest.mark.parametrize(("files", "message"), [
    ({"hosts": CONTROL}, "there is no globals.yml"),
    ({"hosts": "[web]\nweb1\n"}, "no host in the group control"),
    ({"hosts": "[control]\nctl1 oops\n"}, "hosts:2: expected NAME=VALUE"),
    ({"hosts": "[control]\nctl1 a='b\n"}, "hosts:2: a quote is not closed"),
    ({"hosts": "[control:kids]\n"}, "hosts:1: unknown kind"),
    ({"hosts": "[control]\nctl[3:1]\n"}, "not a host or a range"),
    ({"hosts": "[control]\nctl[1:99999999]\n"}, "more than 5000 hosts"),
    ({"hosts": "#!/bin/sh\n"}, "does not run"),
    ({"hosts": CONTROL, "globals.yml": "a: b\nc: [\n"}, "globals.yml:3: invalid YAML"),
    ({"hosts": CONTROL, "globals.yml": "- a\n"}, "not a mapping"),
    ({"hosts": CONTROL, "globals.yml": "$ANSIBLE_VAULT;1.1;AES256\n"}, "is encrypted"),
    ({"hosts": CONTROL, "globals.yml": "kolla_internal_vip_address: fd00::1\n"}, "not set to an IPv4"),
    ({"hosts.yml": "cidr_networks: {}\n"}, "no host in shared-infra_hosts"),
    ({"hosts.yml": "a: &a {children: {a: *a}}\n"}, "nested in itself"),
])
def test_bad_input_is_refused_with_its_place(files, message):
    write(files)
    with pytest.raises(FourninesError, match=re.escape(message)) as caught:
        initializing.from_inventory(Path(next(iter(files))), Path("cluster.yaml"))
    assert caught.value.hint
    assert not Path("cluster.yaml").exists()


@settings(derandomize=True, max_examples=100)
@given(st.text(max_size=20) | st.sampled_from(["no", "1.5", "a: b", "x #y", "1.2.3.4", "null", "a\nb: c"]))
def test_any_text_stays_text(text):
    outline = Outline("heading")
    outline.put(("a", text), [text], text)
    assert YAML(typ="safe", pure=True).load("\n".join(line for _, line in outline.lines())) == {
        "a": {text: [text]}}
