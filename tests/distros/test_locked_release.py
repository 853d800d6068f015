"""The releases from wheels: their locks, what the layers render for them, and the section wheels."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
from tests.golden.rendering import blueprint

from fournines import api
from fournines.cluster.config.renamed import with_former_names
from fournines.distros import DISTROS, platform_of
from fournines.distros.environment import PART, Part, split
from fournines.distros.options import login, options_of, release_bit
from fournines.engine.environment import install
from fournines.errors import ClusterFileError
from fournines.formats import ini
from fournines.lab.image.bare import bare_recipe
from fournines.lab.image.recipe import on_demand_packages, recipe_for
from fournines.layers import nova_compute
from fournines.operations.record.releases import daemons
from layers.test_departure import site_of

EXAMPLES = Path(__file__).parents[2] / "examples"
RELEASE = platform_of("2026.1").release
ENVIRONMENT = RELEASE.environment
HASH = f"sha256:{'a' * 64}"


def written(folder: Path, example: str, more: str = "", release: str = "2026.1") -> Path:
    text = (EXAMPLES / f"{example}.yaml").read_text()
    (folder / "cluster.yaml").write_text(re.sub(r"(?m)^release: .*$", f"release: {release}\n{more}", text))
    return folder / "cluster.yaml"


@pytest.fixture(scope="module", params=["2026.1", "2026.2"])
def locked(request: pytest.FixtureRequest):
    return platform_of(request.param).release


@pytest.fixture(scope="module")
def everything(locked, tmp_path_factory: pytest.TempPathFactory):
    return blueprint(written(tmp_path_factory.mktemp("everything"), "everything", release=locked.name))


def test_it_has_all_that_the_release_before_has(locked):
    [before] = (platform_of(name).release for name in locked.upgrades_from)
    for table in ("services", "packages", "wsgi", "paths"):
        assert getattr(locked, table).keys() >= getattr(before, table).keys()


def test_the_lock_has_every_part_and_nothing_else(locked):
    environment = locked.environment
    named = split(name for names in (locked.services | locked.packages).values() for name in names)
    assert set(named[1]) == environment.parts.keys()
    wheels = environment.wheels(environment.parts)
    assert all(re.fullmatch("[0-9a-f]{64}", each.sha256) for each in wheels)
    assert {each.name for each in wheels} == environment.locked.keys()


def test_a_node_gets_only_what_its_services_need(everything):
    sent = {node: {each.name for each in requests[0].wheels}
            for node, requests in everything.step(install.STEP).do.items()}
    assert {"nova", "neutron", "ceilometer"} <= sent["cmp1"] < sent["ctl1"]
    assert sent["cmp1"].isdisjoint({"keystone", "cinder", "horizon"})
    assert not [name for names in everything.packages.values() for name in names if name.startswith(PART)]


def test_every_unit_of_openstack_names_the_environment(locked, everything, tmp_path):
    roots = locked.environment.service_roots.values()
    for daemon in daemons(api.load(written(tmp_path, "everything")).cluster):
        for node in daemon.nodes:
            [unit] = [each for each in everything.files[node] if each.path.endswith(f"/{daemon.unit}")]
            assert any(f"{root}/bin:" in unit.content.decode() for root in roots)
    assert not [item.path for items in everything.files.values() for item in items
                if locked.environment.root.encode() in item.content]


@pytest.mark.parametrize(("pin", "services"), [
    ("keystone: 29.1.9", {"keystone"}), ("heat-dashboard: 15.0.9", {"horizon"}),
    ("os-vif: 4.3.9", {"nova", "neutron"})])
def test_a_pin_changes_only_the_files_of_the_services_that_run_it(tmp_path, pin, services):
    everything = blueprint(written(tmp_path, "everything"))
    pinned = blueprint(written(tmp_path, "everything", f"wheels: {{pins: {{{pin} {HASH}}}}}"))
    # The backup's files hold the cluster file, and the work watchdog runs the Pythons of several services.
    changed = {item for node, items in pinned.files.items() for item in {*items} - {*everything.files[node]}
               if not item.path.startswith(("/etc/fournines/backup", "/etc/fournines/work-watchdog"))}
    named = {name for item in changed for name in re.findall(rb"/2026\.1-([a-z]+)-", item.content)}
    assert named == {name.encode() for name in services}
    assert all(any(name in item.path.replace("openstack-dashboard", "horizon") for name in services)
               for item in changed)


def test_glance_runs_under_uwsgi_once_it_has_no_server_of_its_own(locked, everything):
    files = {item.path: item.content.decode() for item in everything.files["ctl1"]}
    has_server = locked.name == "2026.1"
    assert ("/bin/glance-api " in files["/etc/systemd/system/glance-api.service"]) == has_server
    assert ("glance.wsgi.api" not in files.get("/etc/glance/fournines-uwsgi.ini", "")) == has_server


def test_a_further_part_changes_no_other_service():
    more = replace(ENVIRONMENT, parts={**ENVIRONMENT.parts, "new": Part(("pbr",), "new")})
    assert more.root != ENVIRONMENT.root
    assert more.service_roots.items() > ENVIRONMENT.service_roots.items()


def test_every_rendered_option_exists(locked, everything):
    unknown, bit = set(), release_bit(locked.options)
    for item in {each.path: each for files in everything.files.values() for each in files}.values():
        found = re.fullmatch(r"/etc/(\w+)/(?!fournines).*\.(conf|ini)", item.path)
        if not found or found[1] == "swift" or found[1] not in ENVIRONMENT.parts:
            continue
        options = options_of(found[1], locked.options)
        for section in ini.parse(item.content.decode(), ini.Dialect.OSLO).sections:
            # A store's section has a name of ours.
            own = options.known.get(section.name)
            tables = [own] if own else options.known.values()
            unknown |= {f"{found[1]} [{section.name}] {entry.key}" for entry in section.entries
                        if entry.key not in {*login(), "auth_type"}
                        and not any(table.get(entry.key, 0) & bit for table in tables)}
    assert sorted(unknown) == []


def test_a_labs_image_has_the_parts_and_a_bare_one_does_not(tmp_path):
    cluster = api.load(written(tmp_path, "everything")).cluster
    recipe = recipe_for(cluster.platform.distro, (), cluster.layers, on_demand_packages(cluster))
    assert (set(recipe.parts), recipe.environment) == (ENVIRONMENT.parts.keys(), ENVIRONMENT.root)
    assert "environment" not in bare_recipe(recipe, cluster.platform.distro).as_json()
    assert "environment" not in recipe_for(DISTROS["debian13"], ()).as_json()


def test_a_pin_gives_another_environment_and_the_index_reaches_pip(tmp_path):
    more = f"wheels: {{index: 'https://mirror.example.org/simple', pins: {{keystone: 29.1.1 {HASH}}}}}"
    send, unpack = blueprint(written(tmp_path, "three-controllers", more)).step(install.STEP).do["ctl1"]
    assert f"keystone==29.1.1 --hash={HASH}" in map(str, send.wheels)
    assert "--index-url=https://mirror.example.org/simple" in send.pip_options
    assert ENVIRONMENT.root not in unpack.env["FOURNINES_ENVIRONMENT"]


def test_an_option_has_its_former_name_under_the_release_before(tmp_path):
    more = "config: {keystone: {cache: {socket_timeout: 1, enabled: true}}}"
    cluster = api.load(written(tmp_path, "three-controllers", more)).cluster
    former = with_former_names(cluster, replace(cluster, release="2025.1"))
    assert [each.name for each in former.config] == ["memcache_socket_timeout", "enabled"]


@pytest.mark.parametrize(("more", "release", "message"), [
    ("wheels: {index: 'https://a.example'}", "2025.1", "is installed from Debian's packages"),
    ("wheels: {index: 'https://me:pw@a.example'}", "2026.1", "has a login"),
    ("wheels: {pins: {nova: 33.0.3}}", "2026.1", "64 digits"),
    (f"wheels: {{pins: {{nova: 34.0.0 {HASH}}}}}", "2026.1", "does not belong to release 2026.1"),
    (f"wheels: {{pins: {{oslo.db: 18.0.1 {HASH}}}}}", "2026.1", "oslo-db"),
    (f"wheels: {{pins: {{ovs: 3.7.0 {HASH}}}}}", "2026.1", "cannot be pinned"),
    ("config: {neutron: {ovn: {ovn_emit_need_to_frag: true}}}", "2026.1", "remove it; it exists in"),
    ("config: {keystone: {cache: {memcache_socket_timeout: 1}}}", "2026.1", "its new name, socket_timeout")])
def test_what_is_refused(tmp_path, more, release, message):
    with pytest.raises(ClusterFileError) as refused:
        api.load(written(tmp_path, "cloud", more, release))
    assert message in " ".join(f"{each.summary} {each.remedy}" for each in refused.value.findings)


def test_a_joining_compute_looks_up_its_identity_with_the_environments_libraries(tmp_path):
    site = site_of(api.load(written(tmp_path, "cloud")), "cmp1")
    [step] = (each for each in nova_compute.LAYER.contribute(site).steps if "identity" in each.name)
    assert f"PATH={ENVIRONMENT.link}/bin:/usr/sbin:/usr/bin" in step.do["cmp1"][-1].argv
