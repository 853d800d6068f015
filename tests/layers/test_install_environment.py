"""The node's installer refuses an altered wheel, and removes only the environments that nothing uses."""

from __future__ import annotations

import hashlib

import pytest

from fournines.on_node.openstack import install_environment as script


def test_a_wheel_that_changed_on_its_way_is_refused(tmp_path):
    sha256 = hashlib.sha256(b"as locked").hexdigest()
    wheel = tmp_path / sha256 / "sample-1.0-py3-none-any.whl"
    wheel.parent.mkdir()
    wheel.write_bytes(b"as locked")
    assert script.verified(tmp_path, sha256) == wheel

    wheel.write_bytes(b"altered")
    with pytest.raises(SystemExit, match="no wheel with that hash"):
        script.verified(tmp_path, sha256)


def test_an_environment_stays_while_a_unit_or_a_link_names_it(tmp_path, monkeypatch):
    home, units = tmp_path / "openstack", tmp_path / "units"
    for name in ("2026.1-aa", "2026.1-aab", "2026.1-cc"):
        (home / name / "parts").mkdir(parents=True)
    (home / "2026.1").symlink_to("2026.1-cc")
    units.mkdir()
    (units / "keystone.service").write_text(f"ExecSearchPath={home}/2026.1-aab/bin:/usr/bin\n")
    monkeypatch.setattr(script, "UNITS", units)

    script.remove_unused(home)

    assert sorted(path.name for path in home.iterdir()) == ["2026.1", "2026.1-aab", "2026.1-cc"]


def test_a_services_link_keeps_its_environment(tmp_path, monkeypatch):
    home, units = tmp_path / "openstack", tmp_path / "units"
    links = {"2026.1": "2026.1-cc", "2026.1-nova-11": "2026.1-aa", "2026.1-nova-22": "2026.1-bb",
             "2026.1-glance-33": "2026.1-dd"}
    for name, target in links.items():
        (home / target / "parts").mkdir(parents=True)
        (home / name).symlink_to(target)
    units.mkdir()
    (units / "nova.service").write_text(f"ExecSearchPath={home}/2026.1-nova-11/bin:/usr/bin\n")
    monkeypatch.setattr(script, "UNITS", units)

    script.remove_unused(home, [f"{home}/2026.1-glance-33"])

    removed = {*links, *links.values()} - {path.name for path in home.iterdir()}
    assert removed == {"2026.1-nova-22", "2026.1-bb"}


def test_a_link_keeps_its_target_and_a_further_part_is_added_there(tmp_path, monkeypatch):
    def linked(root: str, *parts: str) -> None:
        desired = {"root": f"{tmp_path}/{root}", "site": f"{tmp_path}/{root}/site", "wheels": ["a", "b", "c"],
                   "parts": dict.fromkeys(parts)}
        script.link_service(desired, link, list(parts), [0, 2])

    link, built = tmp_path / "2026.1-horizon-11", []
    monkeypatch.setattr(script, "build", built.append)
    (tmp_path / "2026.1-aa" / "parts").mkdir(parents=True)
    (tmp_path / "2026.1-aa" / "parts" / "horizon").touch()

    linked("2026.1-aa", "horizon")
    linked("2026.1-bb", "horizon")
    assert built == []
    linked("2026.1-bb", "horizon", "heat-dashboard")

    assert link.readlink().name == "2026.1-aa"
    assert [(each["site"], each["wheels"]) for each in built] == [(f"{tmp_path}/2026.1-aa/site", ["a", "c"])]


def test_only_the_named_system_packages_are_linked_without_their_entry_points(tmp_path, monkeypatch):
    system, site = tmp_path / "system", tmp_path / "site"
    for path in (site, system / "libvirt_python-11.egg-info", system / "libvirtaio", system / "nova"):
        path.mkdir(parents=True)
    monkeypatch.setattr(script, "SYSTEM", system)

    for _ in range(2):
        script.borrow(site, ["libvirt*"])

    assert [path.readlink() for path in site.iterdir()] == [system / "libvirtaio"]
