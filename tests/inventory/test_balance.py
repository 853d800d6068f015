"""Every file and setting of a site is translated or listed.

The importer's account is not trusted: an input counts as translated only if changing it changes the result.
"""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from fournines.errors import FourninesError
from fournines.inventory.layouts import read_deployment
from fournines.inventory.translate import translate

SITES = {"kolla": "kolla/multinode", "openstack_deploy": "openstack_deploy", "kayobe": "kayobe",
         "osism": "osism"}
VALUE = re.compile(r"(?:\w: +|\w ?= ?)[\[\"']?(\w[\w./-]*)")
OPPOSITES = {"yes": "no", "no": "yes", "true": "false", "false": "true"}


@pytest.fixture(params=SITES)
def site(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return Path(shutil.copytree(Path(__file__).parent / request.param, request.param))


def result(site):
    """The cluster file, and the places in its list."""
    try:
        outline = translate(read_deployment(Path(SITES[site.name]), None), lambda name: None, Path())
    except FourninesError as problem:
        return problem.message, set()
    return outline.lines(), {str(note.where) for note in outline.skipped}


def unlisted_files(site, listed):
    files = [path for path in sorted(site.rglob("*")) if path.is_file()]
    return [path for path in files if not listed & set(map(str, (path, *path.parents)))]


def changed(value):
    if value.lower() in OPPOSITES:
        return OPPOSITES[value.lower()]
    return re.sub(r"\d+$", lambda number: str(int(number[0]) + 1),
                  value) if value[-1].isdigit() else f"{value}x"


def test_each_file_is_listed_or_changes_the_result(site):
    before, listed = result(site)
    files, lost = unlisted_files(site, listed), []
    for path in files:
        content = path.read_bytes()
        path.unlink()
        lost += [path] if result(site)[0] == before else []
        path.write_bytes(content)
    assert len(files) > 2
    assert not lost


def test_each_setting_is_listed_or_changes_the_result(site):
    before, listed = result(site)
    tried, lost = 0, []
    for path in (path
                 for path in unlisted_files(site, listed) if path.name not in ("ceph.conf", "policy.yaml")):
        text = path.read_text()   # the cluster file names those two, and has none of their content
        for value in VALUE.finditer(text):
            line = text.count("\n", 0, value.start())
            place = f"{path}:{line + 1}"
            if place not in listed and not text.splitlines()[line].startswith("#"):
                path.write_text(text[:value.start(1)] + changed(value[1]) + text[value.end(1):])
                tried, lost = tried + 1, lost + ([f"{place} {value[1]}"] if result(site)[0] == before else [])
        path.write_text(text)
    assert tried > 15
    assert not lost


def test_a_new_file_in_any_directory_is_listed(site):
    strays = [directory / "stray.txt" for directory in (site, *filter(Path.is_dir, site.rglob("*")))]
    for path in strays:
        path.write_text("a: b\n")
    assert not set(strays) & set(unlisted_files(site, result(site)[1]))
