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
from oslo_config import cfg
from ruamel.yaml import YAML

from fournines.api import load
from fournines.errors import FourninesError
from fournines.inventory.ansible import read_inventory
from fournines.inventory.writer import Outline
from fournines.operations import initializing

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


@pytest.mark.parametrize("inventory", ["kolla/multinode", "openstack_deploy/openstack_user_config.yml",
                                       "kayobe/inventory", "osism/inventory"])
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
                 "Fournines uses OVN"):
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
    ({"hosts": "[control]\nctl:[1:9999]\n"}, "hosts:2: there are more than 5000 hosts"),
    ({"hosts": "[control]\n" + f"c[1:4000] {' '.join(f'v{n}=1' for n in range(99))}\n" * 2},
     "hosts:3: hosts and their variables are named more than 500,000 times"),
    ({"hosts": "".join(f"[g{n}]\n" for n in range(5001))}, "more than 5000 groups"),
    ({"hosts": "[control]\nc[1:4000]\n[all:vars]\n" + "".join(f"v{n}=1\n" for n in range(3000)),
      "globals.yml": VIP}, "more than 10,000,000 variables"),
    ({"hosts": "#" * (5 << 20)}, "the limit is 4 MiB"),
    ({"hosts": "#!/bin/sh\n"}, "does not run"),
    ({"hosts": CONTROL, "globals.yml": "a: b\nc: [\n"}, "globals.yml:3:1: a bracket is not closed"),
    ({"hosts": CONTROL, "globals.yml": "a: b\nc:\u00a0d\ne: f\n"}, "globals.yml:2:3: YAML does not take"),
    ({"hosts": CONTROL, "globals.yml": "m0: &m0 {a: 1}\n" + "".join(
        f"m{n + 1}: &m{n + 1} {{<<: [{f'*m{n}, ' * 9}]}}\n" for n in range(9))}, "too many values"),
    ({"hosts": CONTROL, "globals.yml": "- a\n"}, "not a mapping"),
    ({"hosts": CONTROL, "globals.yml": "$ANSIBLE_VAULT;1.1;AES256\n"}, "is encrypted"),
    ({"hosts": CONTROL, "globals.yml": "kolla_internal_vip_address: fd00::1\n"}, "not set to an IPv4"),
    ({"hosts.yml": "plugin: netbox\n"}, "is for an inventory plugin"),
    ({"hosts.yml": "control:\n  hosts: [a, b]\n"}, "hosts.yml:2: hosts and children must be mappings"),
    ({"hosts.yml": "cidr_networks: {}\n"}, "no host in shared-infra_hosts"),
    ({"hosts.yml": "a: &a {children: {a: *a}}\n"}, "its aliases nest more than 20 levels"),
    ({"hosts.yml": "a: {children: {a: {}}}\n"}, "nested in itself"),
])
def test_bad_input_is_refused_with_its_place(files, message):
    write(files)
    with pytest.raises(FourninesError, match=re.escape(message)) as caught:
        initializing.from_inventory(Path(next(iter(files))), Path("cluster.yaml"))
    assert caught.value.hint
    assert not Path("cluster.yaml").exists()


COMPUTES = "[compute]\ncmp1 ansible_host=10.20.0.8 spare=1024\ncmp2 ansible_host=10.20.0.9 spare=2048\n"
OSA = ("cidr_networks: {management: 10.30.0.0/24}\nglobal_overrides: {internal_lb_vip_address: 10.30.0.5}\n"
       "os-infra_hosts: &all {i1: {ip: 10.30.0.11}, i2: {ip: 10.30.0.12}, i3: {ip: 10.30.0.13}}\n"
       "network_hosts: *all\ncompute_hosts: {k1: {ip: 10.30.0.21, host_vars: {ansible_port: 2201}}}\n")


def options(owner):
    return {(option.service, option.name): ",".join(option.value.items) for option in owner.config}


def test_ini_values_are_python_literals():
    write({"hosts": "[a]\nh x='1 2' y=7 # c\n[a:vars]\nq = 'two'  # c\nn=22 # c\nt=plain # c\nl=['a']\n"})
    values = {name: each.value for name, each in read_inventory(Path("hosts")).variables()["h"].items()}
    assert [values[name] for name in "xyqntl"] == ["1 2", 7, "two", 22, "plain # c", ["a"]]


def test_variables_have_ansibles_precedence():
    write({"hosts": "[a]\nh own=line\n[b]\nh\n[a:vars]\nansible_group_priority=5\nfirst=a\nfile=a\n"
                    "[b:vars]\nfirst=b\n", "group_vars/all/deep/er.yml": "file: all\nown: all\n"})
    values = read_inventory(Path("hosts")).variables()["h"]
    assert [values[name].value for name in ("first", "file", "own")] == ["a", "all", "line"]


def test_a_directory_is_read_in_depth_and_nothing_in_it_is_run():
    write({"inv/10-control": "control:\n  hosts:\n" + "".join(f"    ctl{n}: {{ansible_host: 10.20.0.{n}}}\n"
                                                              for n in (1, 2, 3)),
           "inv/racks/two.ini": COMPUTES, "inv/cloud.py": "#!/bin/sh\ntouch ran\n",
           "inv/netbox.yml": "plugin: netbox\n",
           "inv/host_vars/cmp1/vault": "$ANSIBLE_VAULT;1.1;AES256\n00\n",
           "globals.yml": VIP + "openstack_region_name: \"{{ lookup('pipe', 'touch ran') }}\"\n"})
    Path("inv/cloud.py").chmod(0o755)
    cluster, skipped = translated("inv")
    assert [node.name for node in cluster.nodes] == ["ctl1", "ctl2", "ctl3", "cmp1", "cmp2"]
    for note in ("cloud.py is an inventory script", "netbox.yml is for an inventory plugin",
                 "cmp1/vault: this file is encrypted", "openstack_region_name is a template"):
        assert note in skipped
    assert not Path("ran").exists()


def test_options_are_merged_and_evaluated_for_each_host():
    write({"hosts": CONTROL + COMPUTES + "[control:vars]\nspare=512\n", "globals.yml": VIP,
           "config/global.conf": "[DEFAULT]\ndebug = true\n",
           "config/nova.conf": "[DEFAULT]\nreserved_host_memory_mb = {{ spare }}\ncpu_allocation_ratio = 8\n"
                               "{% if x %}\nram_allocation_ratio = 2\n{% endif %}\n"
                               "max_concurrent_builds = x\n",
           "config/nova/nova-compute.conf": "[DEFAULT]\ncpu_allocation_ratio = 2\n",
           "config/nova/nova-api.conf": "[DEFAULT]\ndebug = false\n"})
    cluster, skipped = translated("hosts")
    assert {name: value for (service, name), value in options(cluster).items() if service == "nova"} == {
        "debug": "true", "reserved_host_memory_mb": "512", "cpu_allocation_ratio": "8"}
    assert options(cluster.node("cmp2")) == {("nova", "reserved_host_memory_mb"): "2048",
                                             ("nova", "cpu_allocation_ratio"): "2"}
    for note in ("nova.conf:4: the Jinja block",
                 "nova.conf:7: [DEFAULT] max_concurrent_builds of nova cannot",
                 "nova-api.conf:2: debug of nova-api differs from config/global.conf:2"):
        assert note in skipped


@pytest.mark.parametrize(("files", "said"), [
    ({"config/heat.conf": "[DEFAULT]\nmax_stacks_per_tenant = 9\n"}, "config is read in its place"),
    ({}, "copy it to config, and import again")])
def test_a_directory_of_another_machine_is_reported(files, said):
    write({"hosts": CONTROL, "globals.yml": VIP + "node_custom_config: /srv/no/such/overrides\n", **files})
    cluster, skipped = translated("hosts")
    assert f"globals.yml:2: node_custom_config is not a directory on this machine: {said}" in skipped
    assert len(cluster.config) == len(files)


def test_refused_options_and_secrets_are_left_out_while_an_address_is_missing():
    write({"hosts": CONTROL + "[compute]\nunknown\n", "group_vars/all.yml": "sql_password: hunter2\n",
           "globals.yml": VIP + "kolla_enable_tls_internal: true\n", "config/nova/policy.yaml": "a: 'and'\n",
           "config/nova.conf": "[pears]\nripe = 1\n[neutron]\npassword = hunter2\n"
                               "[DEFAULT]\ninstance_name_template = {{ sql_password }}\ndebug = true\n"})
    written = initializing.from_inventory(Path("hosts"), Path("cluster.yaml"))
    text = Path("cluster.yaml").read_text()
    assert len(written.errors) == 1
    assert "hunter2" not in text
    Path("cluster.yaml").write_text(text.replace("management: TODO", "management: 10.20.0.9"))
    assert options(load("cluster.yaml").cluster) == {("nova", "debug"): "true"}
    assert {"config/nova.conf:2", "config/nova.conf:4", "config/nova.conf:6", "config/nova/policy.yaml",
            "the internal certificate"} <= {str(note.where) for note in written.skipped}


def test_kollas_whole_directory_may_be_named():
    write({"kolla/multinode": CONTROL, "kolla/globals.yml": VIP,
           "kolla/config/nova.conf": "[compute]\na=b\n"})
    assert len(translated("kolla")[0].nodes) == 3


def test_services_are_deployed_or_listed_first():
    switches = "".join(f"enable_{name}: 'yes'\n" for name in (
        "neutron_provider_networks", "octavia", "aodh", "barbican", "designate", "magnum"))
    write({"hosts": CONTROL + COMPUTES,
           "globals.yml": "docker_registry: r\nx: 1\n" + VIP + switches + "enable_heat: 'no'\n"})
    cluster, skipped = translated("hosts")
    assert cluster.layers["api"].services[5:] == ("barbican", "designate", "octavia", "horizon")
    assert (cluster.layers["compute"].disks, "ceph" in cluster.layers) == ("local", False)
    lines = skipped.splitlines()
    assert [re.search(r"service (\w+)", line)[1] for line in lines[:2]] == ["magnum", "aodh"]
    assert lines[-2:] == ["globals.yml:2: x", "globals.yml:1: docker_registry"]
    assert cluster.layers["ovn"].external_instances


def test_conf_d_is_merged_key_by_key():
    write({"openstack_user_config.yml": OSA + "dashboard_hosts: *all\nmetrics_hosts: *all\n",
           "conf.d/racks/b.yaml": "compute_hosts:\n  k1: {ip: 10.30.0.31}\n  k2: {ip: 10.30.0.22}\n"
                                  "global_overrides: {management_bridge: br0}\nmetrics_hosts: {}\n"})
    cluster, skipped = translated(".")
    assert [(node.name, str(node.management), node.reach.port) for node in cluster.nodes[3:]] == [
        ("k1", "10.30.0.31", 2201), ("k2", "10.30.0.22", 0)]
    assert (str(cluster.service_vip.address), cluster.networks["management"].interface) == ("10.30.0.5",
                                                                                            "br0")
    assert "b.yaml:5: this empties metrics_hosts" in skipped
    assert "gnocchi" not in cluster.layers["api"].services


def test_openstack_ansibles_variable_files_apply_below_the_user_variables():
    write({"openstack_user_config.yml": OSA, "user_site.yml": "service_region: user\n",
           "group_vars/all.yml": "service_region: group\nansible_user: deploy\n",
           "group_vars/nova_all.yml": "nova_nova_conf_overrides: {DEFAULT: {debug: true}}\n",
           "host_vars/k1.yml": "nova_nova_conf_overrides: {libvirt: {cpu_mode: none}}\n",
           "host_vars/gone.yml": "a: 1\n", "env.d/nova.yml": "container_skel: {}\n"})
    cluster, skipped = translated(".")
    assert (cluster.layers["api"].region, cluster.node("k1").reach.user) == ("user", "deploy")
    assert (options(cluster.node("i2")), options(cluster.node("k1"))) == (
        {("nova", "debug"): "True"}, {("nova", "cpu_mode"): "none"})
    assert "all.yml:1: service_region is overridden" in skipped
    assert "host_vars/gone.yml: not read" in skipped
    assert "env.d: its groups" in skipped


@pytest.mark.parametrize(("cidr", "address", "listed"), [
    ("10.30.0.0/24", "10.30.0.5", ""), ("10.30.0.5/32", "10.30.0.5", ""),
    ("10.30.0.6/24", "10.30.0.6", "internal_lb_vip_address 10.30.0.5"),
    ("10.31.0.0/24", "10.30.0.5", "haproxy_keepalived_internal_vip_cidr")])
def test_keepaliveds_cidr_replaces_the_vip_only_with_a_host_address(cidr, address, listed):
    write({"openstack_user_config.yml": OSA, "user_a.yml": f"haproxy_keepalived_internal_vip_cidr: {cidr}\n"})
    cluster, skipped = translated(".")
    assert str(cluster.service_vip.address) == address
    assert listed in skipped if listed else "vip" not in skipped


def test_a_kayobe_environment_adds_to_its_base():
    shutil.copytree(HERE / "kayobe", "etc/kayobe")
    write({"etc/kayobe/environments/test/inventory/hosts": "[compute]\nhv2 ansible_host=10.41.1.10\n",
           "etc/kayobe/environments/test/kolla.yml": "kolla_enable_heat: true\n",
           "etc/kayobe/environments/test/kolla/globals.yml": "{% if x %}\na: b\n{% endif %}\n"})
    cluster, skipped = translated("etc/kayobe/environments/test")
    assert [node.name for node in cluster.nodes[3:]] == ["hv1", "hv2"]
    assert "heat" in cluster.layers["api"].services
    assert "so none of its variables is translated" in skipped


@settings(derandomize=True, max_examples=100)
@given(st.text(max_size=20) | st.sampled_from(["no", "1.5", "a: b", "x #y", "1.2.3.4", "null", "a\nb: c"]))
def test_any_text_stays_text(text):
    outline = Outline("heading")
    outline.put(("a", text), [text], text)
    assert YAML(typ="safe", pure=True).load("\n".join(line for _, line in outline.lines())) == {
        "a": {text: [text]}}


def append(path, text):
    Path(path).write_text(Path(path).read_text() + text)


def test_an_ldap_domain_is_translated_without_its_password():
    write({"hosts": CONTROL, "globals.yml": VIP, "config/keystone/domains/keystone.Staff.conf": (
        "[identity]\ndriver = ldap\n[ldap]\nurl = ldap://a.test/,ldap://b.test\nsuffix = dc=test\n"
        "user = cn=reader,dc=test\npassword = made-up\nuse_tls = True\n")})
    cluster, skipped = translated("hosts")
    domain = cluster.layers["api"].ldap_domains["staff"]
    assert (domain.urls, domain.users) == (("ldap://a.test", "ldap://b.test"), "ou=Users,dc=test")
    assert domain.is_encrypted
    assert "ldap.staff" in skipped
    assert "made-up" not in Path("cluster.yaml").read_text()


def test_the_cpu_settings_and_ldap_of_openstack_ansible():
    shutil.copytree(HERE / "openstack_deploy", "site")
    append("site/user_variables.yml", "nova_cpu_mode: host-passthrough\n"
           "keystone_ldap: {staff: {url: 'ldaps://a.test', user_tree_dn: 'dc=test'}}\n")
    cluster, _ = translated("site/openstack_user_config.yml")
    assert {option.name: option.value.items for option in cluster.config}["cpu_mode"] == ("host-passthrough",)
    assert cluster.layers["api"].ldap_domains["staff"].users == "dc=test"


def test_the_db_devices_and_storage_network_of_osism():
    shutil.copytree(HERE / "osism", "site")
    append("site/environments/configuration.yml", "public_network: 10.77.0.0/24\n"
           "ceph_osd_devices: {sdb: {db_pv: nvme0n1}, sdc: {db_pv: nvme0n1}}\n")
    ceph = translated("site/inventory")[0].layers["ceph"]
    assert (ceph.db_devices, ceph.public_network) == (("/dev/nvme0n1",), "storage")


def test_a_second_external_network_of_kayobe():
    shutil.copytree(HERE / "kayobe", "site")
    append("site/networks.yml", "external_net_names: [first, campus]\nfirst_interface: eno8\n"
           "campus_interface: eno9\ncampus_cidr: 10.77.0.0/24\ncampus_gateway: 10.77.0.1\n"
           "campus_neutron_allocation_pool_start: 10.77.0.5\ncampus_neutron_allocation_pool_end: 10.77.0.9\n")
    ovn = translated("site/inventory")[0].layers["ovn"]
    assert ovn.external_networks["physnet2"].floating_range == "10.77.0.5-10.77.0.9"
    assert ovn.provider_networks["physnet2"].interface == "eno9"


def test_too_many_hosts_in_a_directory_are_not_a_skipped_file():
    write({"inv/a": CONTROL, "inv/b": "[compute]\nc[1:4999]\n", "globals.yml": VIP})
    with pytest.raises(FourninesError, match="more than 5000 hosts"):
        read_inventory(Path("inv"))


def test_other_bytes_than_utf_8_are_refused_outside_comments():
    Path("hosts").write_bytes(b"# caf\xe9\n[control]\nc1 room=caf\xe9\n")
    with pytest.raises(FourninesError, match="not UTF-8") as caught:
        read_inventory(Path("hosts"))
    assert "line 3" in caught.value.hint


@pytest.mark.parametrize("written", ["^a{2}$$", r"5 \$ or 6 $", r"\\$x", "$$$$name", "$1"])
def test_a_service_reads_the_same_value_as_before(written):
    def as_read(file):
        config = cfg.ConfigOpts()
        config.register_opt(cfg.StrOpt("password_regex_description"), "security_compliance")
        config(["--config-file", file])
        return config.security_compliance.password_regex_description

    write({"hosts": CONTROL, "globals.yml": VIP,
           "config/keystone.conf": f"[security_compliance]\npassword_regex_description = {written}\n"})
    translated("hosts")
    files = load("cluster.yaml").blueprint_with_placeholders().files["ctl1"]
    Path("new.conf").write_bytes(next(each.content for each in files if each.path.endswith("/keystone.conf")))
    assert as_read("new.conf") == as_read("config/keystone.conf")


def test_an_option_that_refers_to_another_is_listed():
    write({"hosts": CONTROL + COMPUTES, "globals.yml": VIP,
           "config/nova.conf": "[DEFAULT]\ninstances_path = $state_path/vms\ntempdir = ${state_path}/tmp\n"})
    cluster, skipped = translated("hosts")
    assert not cluster.config
    assert skipped.count("refers to another option") == 2


def test_the_mtu_goes_to_the_layer_that_derives_it():
    write({"hosts": CONTROL + COMPUTES, "globals.yml": VIP,
           "config/neutron.conf": "[default]\nglobal_physnet_mtu = 8950\n"})
    cluster, _ = translated("hosts")
    assert (cluster.specs.ovn.mtu, cluster.config) == (8950, ())


def test_the_pools_and_users_of_an_external_ceph_keep_their_names():
    write({"hosts": CONTROL + COMPUTES, "globals.yml": VIP + (
        "enable_cinder: true\nnova_backend_ceph: true\nceph_glance_pool_name: images\n"
        "ceph_nova_pool_name: ssd\nceph_cinder_user: os\nceph_nova_user: '{{ ceph_cinder_user }}'\n"
        "ceph_cinder_backup_pool_name: cold\nceph_cinder_backup_user: saver\n")})
    cluster, skipped = translated("hosts")
    external = cluster.layers["ceph"].external
    assert (external.pools, external.users) == (
        {"vms": "ssd"}, {"cinder": "os", "nova": "os", "cinder-backup": "saver"})
    assert cluster.layers["api"].volume_backups.pool == "cold"
    assert "keyring there for glance, os, saver" in Path("cluster.yaml").read_text()
    assert "ceph_" not in skipped


@pytest.mark.parametrize("interfaces", [
    "network_interfaces:\n- {device: lo, method: loopback}\n" + "".join(
        f"- {{device: v{n}, address: '10.{n}.0.{{{{ id }}}}', netmask: 255.255.254.0}}\n" for n in (1, 2, 3)),
    "network_vlans:\n" + "".join(
        f"  v{n}: {{addresses: ['fd00::1/64', '10.{n}.0.{{{{ id }}}}/23']}}\n" for n in (1, 2, 3))],
    ids=["interfaces", "netplan"])
def test_osism_has_the_addresses_of_the_interfaces(interfaces):
    hosts = "".join(f"n{n} id={n + 40} ansible_host=192.0.2.{n}\n" for n in (1, 2, 3))
    write({"site/inventory/20-roles": f"[control]\n{hosts}[compute]\nn3\n",
           "site/inventory/group_vars/all.yml": interfaces,
           "site/environments/kolla/configuration.yml":
           "api_interface: v1\nkolla_external_vip_interface: v2\ntunnel_interface: v3\n"
           "kolla_internal_vip_address: 10.1.1.9\nkolla_external_vip_address: 10.2.1.9\n"
           "kolla_enable_tls_external: false\nneutron_external_interface: eth3\n"})
    cluster, _ = translated("site")
    assert {name: str(address) for name, address in cluster.node("n2").addresses.items()} == {
        "management": "10.1.0.42", "public": "10.2.0.42", "tunnel": "10.3.0.42"}
    assert {cluster.networks[name].cidr.prefixlen for name in ("management", "public", "tunnel")} == {23}
    assert cluster.node("n2").reach.host == "192.0.2.2"
