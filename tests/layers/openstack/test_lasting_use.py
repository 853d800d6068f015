"""Settings that matter only after a while: an expired token, the eleventh zone, a replaced controller."""

from __future__ import annotations

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.engine import graph
from fournines.layers.openstack.services.cinder import user_id
from fournines.on_node.openstack.api_records import reverse_zone_quota

from .optional import cloud, content, options
from .test_limits import everything
from .test_site_features import desired

KEYSTONE = "/etc/keystone/keystone.conf"


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return everything(
        tmp_path_factory.mktemp("cloud"),
        r"ldap_domains: {corp: {urls: ['ldaps://ldap'], users: 'ou=$a\$b%s', "
        "options: {randomize_urls: true}}}",
        "openid_connect: {issuer: 'https://login', client_id: cloud, membership_days: 2}",
    ).blueprint_with_placeholders()


def test_keystone_expands_nothing_in_a_domain_s_settings(blueprint):
    assert desired(blueprint, "LDAP domains")["corp"]["ldap"]["user_tree_dn"] == r"ou=$$a\\$b%%s"


def test_keystone_allows_a_domain_s_options_before_it_gets_them(blueprint):
    allowed = options(blueprint, "ctl1", KEYSTONE)["domain_config", "additional_whitelisted_options"]
    names = set(allowed.removeprefix("ldap:").strip("[]").split(","))
    assert desired(blueprint, "LDAP domains")["corp"]["ldap"].keys() <= names
    assert "password" not in names
    assert "api: restart keystone.service" in graph.ancestors(blueprint.needs, "api: create the LDAP domains")


@pytest.mark.parametrize(("setting", "minutes"), [("", "1440"), (", membership_days: 0", "0")])
def test_a_removed_user_keeps_roles_for_at_most_a_day_unless_the_file_says_more(tmp_path, setting, minutes):
    provider = f"openid_connect: {{issuer: 'https://login', client_id: cloud{setting}}}"
    blueprint = everything(tmp_path, provider).blueprint_with_placeholders()
    assert options(blueprint, "ctl1", KEYSTONE)["federation", "default_authorization_ttl"] == minutes


def test_groups_and_stacks_outlive_a_login(blueprint):
    assert options(blueprint, "ctl1", KEYSTONE)["federation", "default_authorization_ttl"] == "2880"
    heat = options(blueprint, "ctl1", "/etc/heat/heat.conf")
    assert heat["DEFAULT", "reauthentication_auth_method"] == "trusts"
    assert ("DEFAULT", "allow_trusts_redelegation") in heat


@pytest.mark.parametrize(("unit", "text"), [
    ("designate-producer", "ExecStart=/usr/lib/fournines/while_locked"),
    ("cinder-volume", "Environment=MALLOC_ARENA_MAX=")])
def test_a_daemon_has_its_bound(blueprint, unit, text):
    assert text in content(blueprint, "ctl1", f"/etc/systemd/system/{unit}.service")


@pytest.mark.parametrize(("before", "after"), [(10, 100), (500, 500), (-1, -1)])
def test_the_quota_of_reverse_zones_is_only_raised(before, after):
    quotas = {"zones": before}

    def api(method, path, body=None, *, keystone=False):
        quotas.update(body or {})
        return {"projects": [{"id": "1"}]} if keystone else quotas

    for _, remove in reverse_zone_quota(api, 100):
        remove()
    assert quotas == {"zones": after}


@pytest.mark.parametrize(("other", "holds"), [("uid=990(cinder) gid=990(cinder) groups=6(disk)", True),
                                              ("uid=990(cinder) gid=989(cinder) groups=989(cinder)", False)])
def test_cinder_s_ids_are_compared(other, holds):
    printed = {"ctl1": "uid=990(cinder) gid=990(cinder) groups=990(cinder)", "ctl2": other}
    values = {node: {user_id.IDS: user_id.parse_ids({"stdout": text})}
              for node, text in printed.items()}
    assert user_id.SameIds().evaluate(Snapshot(values, {}), "").truth is holds


@pytest.mark.parametrize(("line", "warning"), [
    ("availability_zones: rack", "has one compute"), ("availability_zones: rack", "has one gateway")])
def test_check_warns_about_what_cannot_move(tmp_path, line, warning):
    assert any(warning in finding.summary for finding in everything(tmp_path, line).warnings)


def test_the_redo_log_has_a_setting(tmp_path):
    opened = cloud(tmp_path, "heat", ("database: {}", "database: {redo_log_mib: 1024}"))
    files = opened.blueprint_with_placeholders().files["ctl1"]
    assert any(b"innodb_log_file_size = 1024M" in file.content for file in files)


@pytest.mark.parametrize(("node", "path", "text"), [
    ("ctl1", "/etc/swift/proxy-server.conf", "url_base = https://\n"),
    ("ctl1", "/etc/openstack-dashboard/local_settings.py", "enable_backup"),
    ("ctl1", "/etc/openstack-dashboard/local_settings.d/_1700_fournines.py", "enable_user_pass"),
    ("cmp1", "/etc/nova/nova-compute.conf", "instance_usage_audit_period = hour")])
def test_the_optional_services_have_what_members_need(blueprint, node, path, text):
    assert text in content(blueprint, node, path)


@pytest.mark.parametrize(("release", "last"), [("2026.1", "application_credential"),
                                               ("2026.2", "ec2credential")])
def test_openid_connect_keeps_the_release_s_login_methods(tmp_path, release, last):
    provider = "    openid_connect: {issuer: 'https://login', client_id: cloud}\n    workers:"
    opened = cloud(tmp_path, "heat", ("release: 2026.2", f"release: {release}"), ("    workers:", provider))
    assert options(opened.blueprint_with_placeholders(), "ctl1", KEYSTONE)["auth", "methods"].endswith(last)
