"""The keys config and policies."""

from __future__ import annotations

import pytest
from ruamel.yaml import YAML

from fournines.cluster.config.policies import is_rule
from fournines.engine.diff import masked_diff
from fournines.errors import SecretsError
from fournines.formats import ini

NOVA, COMPUTE = "/etc/nova/nova.conf", "/etc/nova/nova-compute.conf"
ML2 = "/etc/neutron/plugins/ml2/ml2_conf.ini"


def values(text, section, name):
    return [entry.value for each in ini.parse(text, ini.Dialect.OSLO).sections if each.name == section
            for entry in each.entries if entry.key == name]


def test_an_option_adds_one_line_to_the_files_of_its_service(site):
    before, after = site.files(), site.files("config: {nova: {DEFAULT: {cpu_allocation_ratio: 4.0}}}")
    changed = {key for key in after if after[key] != before[key]}
    assert changed == {*((f"ctl{n}", NOVA) for n in (1, 2, 3)), ("cmp1", COMPUTE), ("cmp2", COMPUTE)}
    assert all(after[key].replace("cpu_allocation_ratio = 4.0\n", "") == before[key] for key in changed)


def test_a_node_replaces_the_value_of_the_cluster(site):
    files = site.files("config: {nova: {DEFAULT: {cpu_allocation_ratio: 4}}}",
                       ("name: cmp2,", "name: cmp2, config: {nova: {default: {cpu_allocation_ratio: 1}}},"))
    assert [values(files[node, COMPUTE], "DEFAULT", "cpu_allocation_ratio") for node in ("cmp1", "cmp2")] == [
        ["4"], ["1"]]


def test_an_option_is_replaced_in_the_file_that_is_read_last(site):
    files = site.files("config: {neutron: {ml2: {extension_drivers: [port_security, qos], path_mtu: 9000}}}")
    assert values(files["ctl1", ML2], "ml2", "extension_drivers") == ["port_security,qos"]
    assert values(files["ctl1", "/etc/neutron/neutron.conf"], "ml2", "path_mtu") == ["9000"]


@pytest.mark.parametrize(("section", "name", "written", "lines"), [
    ("upgrade_levels", "compute", "6.10", ["6.10"]),
    ("DEFAULT", "debug", "True", ["true"]),
    ("DEFAULT", "instance_name_template", "'vm-%08x # $5'", ["vm-%08x # $5"]),
    ("pci", "alias", """['{"name": "a"}', '{"name": "b"}']""", ['{"name": "a"}', '{"name": "b"}']),
    ("libvirt", "cpu_models", "[]", [""]),
    ("libvirt", "inject_password", "false", ["false"]),
    ("cinder", "application_credential_id", "abc", ["abc"]),
    ("my_plugin", "size", "{unchecked: 3}", ["3"]),
])
def test_values_reach_the_service_as_written(site, section, name, written, lines):
    files = site.files(f"config: {{nova: {{{section}: {{{name}: {written}}}}}}}")
    assert values(files["cmp1", COMPUTE], section, name) == lines


def test_a_further_cinder_backend_has_its_own_section(site):
    files = site.files("config: {cinder: {DEFAULT: {enabled_backends: [ceph, Fast]}, Fast: {rbd_pool: ssd}}}")
    assert values(files["ctl1", "/etc/cinder/cinder.conf"], "fast", "rbd_pool") == ["ssd"]


def test_computes_get_no_database_options(site):
    files = site.files("config: {nova: {database: {slave_connection: {secret: replica}}}}")
    assert "SECRET-config.replica" in files["ctl1", NOVA]
    assert "replica" not in files["cmp1", COMPUTE]


@pytest.mark.parametrize(("config", "problem", "remedy"), [
    ("{nova: {DEFAULT: {cpu_alocation_ratio: 4}}}", "has no option", "did you mean cpu_allocation_ratio?"),
    ("{nova: {DEFAULT: {virt_type: kvm}}}", "has no option", "it belongs in [libvirt]"),
    ("{nova: {libvrit: {virt_type: kvm}}}", "has no section", "did you mean libvirt?"),
    ("{nova: {DEFAULT: {rabbit_host: a}}}", "has no option", "transport_url"),
    ("{nova: {pci: {passthrough_whitelist: a}}}", "has no option", "device_spec in [pci]"),
    ("{keystone: {eventlet_server: {public_port: 1}}}", "2025.1 has no section", "unchecked"),
    ("{heat: {DEFAULT: {debug: true}}}", "not a service of layer api", "keystone, glance"),
    ("{nova: {DEFAULT: {debug: }}}", "is empty", '""'),
    ("{nova: {DEFAULT: {debug: {a: b}}}}", "group of settings", "{secret: NAME}"),
    ('{nova: {DEFAULT: {debug: "a\\nb = c"}}}', "line break", "one line"),
    ("{nova: {'a]': {b: {unchecked: 1}}}}", "not the name of an option", "letters"),
    ("{nova: {DEFAULT: {debug: true}, default: {debug: false}}}", "written twice", "once"),
    ("{nova: {DEFAULT: {instances_path: $state_path/vm}}}", "$state_path", "in its place"),
    ("{nova: {database: {connection: x}}}", "cannot be changed", "remove it"),
])
def test_an_option_that_would_not_work_is_refused_at_its_line(site, config, problem, remedy):
    finding = site.refusal(f"config: {config}")
    assert problem in finding.summary
    assert remedy in finding.remedy
    assert finding.where.line == len(site.file.read_text().splitlines())


def test_a_service_that_does_not_run_on_the_node_is_refused(site):
    finding = site.refusal("", ("name: cmp2,", "name: cmp2, config: {glance: {DEFAULT: {debug: true}}},"))
    assert finding.summary == "glance does not run on node cmp2"


@pytest.mark.parametrize("option", ["password: Hunter2", "url: 'ldap://u:Hunter2@h'",
                                    "password: {secret: Hunter2}", "password: {unchecked: Hunter2}"])
def test_a_secret_in_the_file_is_refused_and_not_shown(site, option):
    finding = site.refusal(f"config: {{keystone: {{ldap: {{{option}}}}}}}")
    assert "secret" in finding.summary
    assert "hunter2" not in finding.as_lines().lower()


def test_a_secret_value_comes_from_the_store_and_is_hidden(site, monkeypatch):
    opened = site.open("config: {keystone: {ldap: {password: {secret: ldap}}}}")
    with pytest.raises(SecretsError, match=r"config\.ldap"):
        opened.blueprint(opened.store())
    monkeypatch.setenv("FOURNINES_SECRET_CONFIG_LDAP", "Hunter2")
    store = opened.store()
    (file,) = (each for each in opened.blueprint(store).files["ctl1"] if each.path.endswith("keystone.conf"))
    assert values(file.content.decode(), "ldap", "password") == ["Hunter2"]
    assert file.secret
    assert "Hunter2" not in masked_diff(file.path, b"", file.content, store.mask)


@pytest.mark.parametrize(("section", "option", "said"), [
    ("oslo_messaging_rabbit", "heartbeat_timeout_threshold: 60", "it is 60 s, and recover_within gives 9 s"),
    ("oslo_messaging_rabbit", "heartbeat_timeout_threshold: 0", "without heartbeats"),
    ("oslo_messaging_rabbit", "heartbeat_timeout_threshold: 8", ""),
    ("oslo_messaging_rabbit", "rabbit_quorum_queue: false", "classic queues"),
    ("api_database", "max_retries: 3", "gives up"),
    ("cache", "memcache_servers: 10.1.0.11:11211", "replaces an address"),
    ("DEFAULT", "debug: true", ""),
])
def test_an_option_that_defeats_the_recovery_target_is_a_warning(site, section, option, said):
    warnings = [each.summary for each in site.open(f"config: {{nova: {{{section}: {{{option}}}}}}}").warnings
                if str(each.where).startswith("config.nova.")]
    assert [said in each for each in warnings] == [True] * bool(said)


def test_a_policy_file_is_read_after_the_defaults(site):
    rules = {"os_compute_api:servers:create": "role:member and project_id:%(project_id)s", "open": ""}
    YAML().dump(rules, site.folder / "nova.yaml")
    files = site.files("policies: {nova: nova.yaml, keystone: nova.yaml}")
    assert YAML(typ="safe").load(files["ctl3", "/etc/nova/fournines-policy.d/policy.yaml"]) == rules
    assert values(files["ctl3", NOVA], "oslo_policy", "policy_dirs") == [
        "policy.d", "/etc/nova/fournines-policy.d"]
    assert values(files["ctl3", "/etc/keystone/keystone.conf"], "oslo_policy", "policy_dirs") == [
        "/etc/keystone/policy.d", "/etc/keystone/fournines-policy.d"]
    assert not any("policy" in path for node, path in files if node == "cmp1")


@pytest.mark.parametrize(("text", "problem"), [
    (None, "p.yaml cannot be read"), ("[a]", "has no policy rules"), ("a: '@'\nb: [", "p.yaml:2"),
    ("a: '@'\nb: role:a role:b", "p.yaml:2: oslo.policy cannot parse the rule b")])
def test_a_wrong_policy_file_is_refused(site, text, problem):
    if text:
        (site.folder / "p.yaml").write_text(text)
    assert problem in site.refusal("policies: {nova: p.yaml}").summary


def test_the_grammar_of_rules():
    assert all(map(is_rule, ("", "!", "(role:a OR not (rule:b)) and 'x':%(target.name)s")))
    assert not any(map(is_rule, (" ", "admin", "role:a and", "(role:a", "role:a)", "role:a not role:b")))
