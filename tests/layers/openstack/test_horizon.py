"""Horizon: its settings, its ports on the VIPs, and the drills' session."""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import replace

import pytest

from fournines.cluster.masking import Mask
from fournines.cluster.timers import derive
from fournines.cluster.tls.settings import Stage, Tls
from fournines.drills.clients.endpoints import clients_of
from fournines.drills.clients.workloads.dashboard import DashboardWorkload
from fournines.drills.clients.workloads.paths import workloads
from fournines.engine.compile import exchange
from fournines.errors import ClusterFileError
from fournines.formats import settings_file
from fournines.lab.image.recipe import on_demand_packages
from fournines.layers import LAYERS
from fournines.layers.openstack.services import horizon, packages_of

from .optional import cloud, content, listener

NO_TLS = ("tls: {}", "tls: false")


@pytest.fixture(scope="module")
def opened(tmp_path_factory):
    return cloud(tmp_path_factory.mktemp("horizon"), "horizon")


@pytest.fixture(scope="module")
def blueprint(opened):
    return opened.blueprint_with_placeholders()


def executed(text):
    names = {}
    exec(text, names)  # noqa: S102 - as Django does
    return names


def binds(lines):
    return {words[1]: "ssl" in words for words in map(str.split, lines) if words[0] == "bind"}


def test_all_controllers_share_the_sessions_and_their_key(blueprint):
    first, second = (executed(content(blueprint, node, horizon.CONFIG)) for node in ("ctl1", "ctl2"))
    assert first["SESSION_ENGINE"] == "django.contrib.sessions.backends.db"
    assert first["SECRET_KEY"] == second["SECRET_KEY"]
    assert first["DATABASES"]["default"] == second["DATABASES"]["default"]
    assert second["DATABASES"]["own_member"]["HOST"] == "192.168.52.12"
    assert {"cloud.example.org", "localhost", "horizon", "192.168.52.12"} <= set(second["ALLOWED_HOSTS"])


def test_debians_upgrade_finds_no_line_to_rewrite(blueprint):
    assert not re.search(r"^[# \t]*ALLOWED_HOSTS[\t ]*=", content(blueprint, "ctl1", horizon.CONFIG), re.M)


@pytest.mark.parametrize("secret", ['a"b\\c', "it's", "x\n# y", "é€😀", "{a}%s"])
def test_a_secret_stays_text_and_can_be_masked(secret):
    text = settings_file.emit({"DATABASES": {"default": {"PASSWORD": secret}}})
    assert executed(text)["DATABASES"]["default"]["PASSWORD"] == secret
    assert Mask([secret])(text) == Mask(["other"])(
        settings_file.emit({"DATABASES": {"default": {"PASSWORD": "other"}}}))


def test_with_tls_port_80_only_redirects(blueprint):
    lines = listener(blueprint, "horizon")
    assert binds(lines) == {"192.168.52.101:80": False, "192.168.52.101:443": True,
                            "198.51.100.10:80": False, "198.51.100.10:443": True}
    assert "http-request redirect scheme https unless { ssl_fc }" in lines
    assert executed(content(blueprint, "ctl1", horizon.CONFIG))["SESSION_COOKIE_SECURE"]


def test_while_tls_is_being_turned_on_both_ports_serve(opened):
    cluster = replace(opened.cluster, tls=Tls(Stage.ACCEPT, Stage.ACCEPT))
    staged = replace(opened, cluster=cluster).blueprint_with_placeholders()
    lines = listener(staged, "horizon")
    assert binds(lines)["198.51.100.10:443"]
    assert not [line for line in lines if "redirect" in line]
    assert not executed(content(staged, "ctl1", horizon.CONFIG))["SESSION_COOKIE_SECURE"]


def test_without_tls_a_client_cannot_claim_https(tmp_path):
    plain = cloud(tmp_path, "horizon", NO_TLS).blueprint_with_placeholders()
    assert binds(listener(plain, "horizon")) == {"192.168.52.101:80": False, "198.51.100.10:80": False}
    assert executed(content(plain, "ctl1", horizon.CONFIG))["SECURE_PROXY_SSL_HEADER"] is None


def test_the_firewall_opens_the_web_ports_and_no_others(opened):
    ports = [port for port in exchange(opened.cluster, opened.timers, LAYERS).ports
             if port.purpose.startswith("horizon")]
    assert {port.number for port in ports if port.at == opened.cluster.public_vip} == {80, 443}
    assert [port.sources for port in ports if port.number == horizon.PORT] == [()]


def test_only_labs_that_name_it_get_its_packages_and_plugins(opened, tmp_path):
    assert "part:horizon" not in packages_of("2026.1", cloud=True)
    assert set(on_demand_packages(opened.cluster)) == {"part:horizon", "python3-mysqldb"}
    assert "part:heat-dashboard" in on_demand_packages(cloud(tmp_path, "horizon, heat").cluster)


@pytest.mark.parametrize(("added", "message"), [
    ("config: {horizon: {DEFAULT: {debug: {unchecked: true}}}}", "whose settings are Python"),
    ("policies: {horizon: policy.yaml}", "policies names horizon, which is not an API"),
])
def test_settings_that_it_would_ignore_are_refused(tmp_path, added, message):
    with pytest.raises(ClusterFileError) as refused:
        cloud(tmp_path, "horizon", ("tls: {}", f"tls: {{}}\n{added}\n"))
    assert message in refused.value.findings[0].summary


def test_drills_use_a_session_on_the_web_port(tmp_path):
    cluster = cloud(tmp_path, "horizon", NO_TLS).cluster
    settings = clients_of(cluster, derive(cluster), defaultdict(str))("run_1")
    (found,) = [each for each in workloads(settings, lambda event: None) if each.path == "Horizon list"]
    assert isinstance(found, DashboardWorkload)
    assert found.url == "http://192.168.52.101/api/keystone/svc-catalog/"


def test_uploads_are_limited_and_stay_off_the_disk(tmp_path):
    limit = ("    workers: 1", "    dashboard_upload_mib: 2\n    workers: 1")
    limited = cloud(tmp_path, "horizon", limit).blueprint_with_placeholders()
    assert re.search(r"limit-post ?= ?2097152\n", content(limited, "ctl1", horizon.UWSGI))
    assert "TemporaryFileSystem=/var/tmp:size=2M," in content(limited, "ctl1",
                                                              f"/etc/systemd/system/{horizon.UNIT}")
    with pytest.raises(ClusterFileError) as refused:
        cloud(tmp_path, "heat", limit)
    assert "without the service horizon" in refused.value.findings[0].summary
