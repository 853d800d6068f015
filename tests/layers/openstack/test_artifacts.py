"""The API layer's files: their content and permissions."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from urllib.parse import parse_qsl, quote, urlsplit

import pytest

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import RunInUnit
from fournines.formats import ini, systemd
from fournines.layers.common.layer import Site
from fournines.layers.openstack import LAYER, procedures
from fournines.layers.openstack.services import chosen, glance, keystone

from .sites import FERNET

GOLDEN = Path(__file__).parent / "golden"


def files_of(site: Site, node: str = "ctl2") -> dict[str, NodeFile]:
    return {item.path: item for item in LAYER.contribute(site).files[node]}


def setting(item: NodeFile, section: str, key: str) -> str | None:
    document = ini.parse(item.content.decode(), ini.Dialect.OSLO)
    found = [entry.value for part in document.sections if part.name == section
             for entry in part.entries if entry.key == key]
    assert len(found) == 1, f"{section}.{key} is there {len(found)} times"
    return found[0]


@pytest.mark.parametrize("path", [
    keystone.CONFIG, keystone.UWSGI, "/etc/systemd/system/keystone.service",
    glance.CONFIG, "/etc/systemd/system/glance-api.service"])
def test_files_match_the_golden_files(
        site: Site, path: str, as_recorded: Callable[[Path, str], None]) -> None:
    as_recorded(GOLDEN / Path(path).name, files_of(site)[path].content.decode())


def test_only_the_service_reads_its_secrets(site: Site) -> None:
    values = [*FERNET, *(value for name, value in site.secrets.items() if not name.endswith("-keys"))]
    spellings = {spelling for value in values
                 for spelling in (value, quote(value, safe=""), value.replace("$", "\\$"))}
    holding = [item for item in files_of(site).values()
               if any(spelling in item.content.decode() for spelling in spellings)]
    assert {item.path for item in holding} >= {keystone.CONFIG, glance.CONFIG, "/etc/keystone/fernet-keys/0"}
    assert [item.path for item in holding if not item.secret or item.mode & 0o027
            or (item.mode & 0o040 and item.group not in ("keystone", "glance"))] == []


def test_fernet_keys_keep_their_numbers(site: Site) -> None:
    files = files_of(site)
    for number, key in enumerate(FERNET):
        item = files[f"/etc/keystone/fernet-keys/{number}"]
        assert item.content.decode() == key
        assert (item.mode, item.owner, item.group) == (0o600, "keystone", "keystone")
    assert setting(files[keystone.CONFIG], "fernet_tokens", "max_active_keys") == "3"


def test_a_key_rotation_restarts_nothing(site: Site) -> None:
    restarting = {path for service in LAYER.contribute(site).services for path in service.files}
    assert not {path for path in restarting if "-keys/" in path}


def test_each_member_binds_its_own_address(site: Site) -> None:
    for number, node in enumerate(site.controllers, 1):
        files = files_of(site, node)
        address = f"192.168.42.1{number}"
        assert f"http-socket = {address}:5000" in files[keystone.UWSGI].content.decode()
        assert setting(files[glance.CONFIG], "DEFAULT", "bind_host") == address


def test_a_password_survives_the_connection_url(site: Site) -> None:
    url = setting(files_of(site)[keystone.CONFIG], "database", "connection")
    assert url is not None
    login, _, place = url.partition("?")[0].rpartition("@")
    assert login == "mysql+pymysql://keystone:p%40%24%25%2Fapi.keystone.database"
    assert place == "192.168.42.101:3306/keystone"


def brokers_of(site: Site) -> list[str]:
    url = setting(files_of(site)[glance.CONFIG], "DEFAULT", "transport_url") or ""
    return [part.rsplit("@", 1)[1].rstrip("/") for part in url.removeprefix("rabbit://").split(",")]


def test_services_reach_the_broker_through_the_vip_or_a_list(site: Site) -> None:
    assert brokers_of(site) == ["192.168.42.101:5672"]
    assert setting(files_of(site)[glance.CONFIG], "oslo_messaging_rabbit", "rabbit_quorum_queue") == "true"
    layers = {name: spec for name, spec in site.cluster.layers.items() if name != "loadbalancer"}
    alone = replace(site, cluster=replace(site.cluster, layers=layers))
    assert brokers_of(alone) == ["192.168.42.11:5672", "192.168.42.12:5672", "192.168.42.13:5672"]


def test_all_services_use_one_memcached_through_the_vip(site: Site) -> None:
    files = files_of(site)
    assert setting(files[keystone.CONFIG], "cache", "backend") == "oslo_cache.memcache_pool"
    assert setting(files[keystone.CONFIG], "cache", "memcache_socket_timeout") == "3"
    assert setting(files[keystone.CONFIG], "cache", "memcache_servers") == "192.168.42.101:11211"
    assert setting(files[glance.CONFIG], "keystone_authtoken", "memcached_servers") == "192.168.42.101:11211"


def test_a_migration_goes_to_the_members_own_database_and_shows_no_password(site: Site) -> None:
    """A VIP move must not interrupt a migration."""
    step = next(step for step in procedures.steps(site) if step.name == "api: migrate the schema of keystone")
    for node, (request,) in step.do.items():
        assert isinstance(request, RunInUnit)
        address = site.cluster.node(node).management
        assert f"@{address}:3306/keystone?" in request.env["OS_DATABASE__CONNECTION"]
        assert "@" not in request.describe() + repr(request)


def test_services_have_a_statement_timeout_and_migrations_have_none(site: Site) -> None:
    """Altering a large table takes longer than any request may."""
    url = setting(files_of(site)[glance.CONFIG], "database", "connection") or ""
    assert {"read_timeout", "write_timeout"} <= set(dict(parse_qsl(urlsplit(url).query)))
    migrations = [request for step in procedures.steps(site) if "migrate" in step.name
                  for requests in step.do.values() for request in requests if isinstance(request, RunInUnit)]
    assert migrations
    for request in migrations:
        query = urlsplit(request.env["OS_DATABASE__CONNECTION"]).query
        assert set(dict(parse_qsl(query))) == {"charset", "connect_timeout"}


def test_settings_for_missing_layers_are_omitted(keystone_only: Site) -> None:
    config = files_of(keystone_only)[keystone.CONFIG]
    assert setting(config, "cache", "enabled") == "false"
    assert b"transport_url" not in config.content
    assert glance.CONFIG not in files_of(keystone_only)


def test_glance_waits_for_the_shared_image_volume(site: Site) -> None:
    unit = systemd.parse(files_of(site)["/etc/systemd/system/glance-api.service"].content.decode())
    check = systemd.Entry("ExecStartPre", f"/usr/bin/mountpoint -q {glance.IMAGES}")
    assert check in unit.sections[1].entries


def test_files_belong_to_root_or_the_services_group(site: Site) -> None:
    for service in chosen(site.cluster):
        for item in (*service.files(site, site.cluster.controllers[0]), *service.directories):
            assert item.group in ("root", service.name)
