from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.distros import DISTROS
from fournines.lab.events import Event
from fournines.lab.image.apt_sources import Archive
from fournines.lab.image.builder import ensure, prune, root_of
from fournines.lab.image.recipe import REMOTE, REMOTE_HOOK, Recipe, image_path, on_demand_packages, recipe_for
from fournines.operations.context import open_cluster

EXAMPLES = sorted((Path(__file__).parents[3] / "examples").glob("*.yaml"))
# An essential package, and dependencies of ca-certificates and of the fence agents.
COME_ALONG = {"util-linux", "openssl", "fence-agents-common"}
ONLY_ON_REAL_HOSTS = {"fence-agents-apc"}   # a lab has no PDU
ARCHIVES = (Archive("http://mirror.example/debian", "bookworm", ("main",)),)


def recipe() -> Recipe:
    return recipe_for(DISTROS["debian12"], ARCHIVES)


def make_image(images: Path, name: str, used_s: float) -> Path:
    image = images / name
    root_of(image).mkdir(parents=True)
    os.utime(image, (used_s, used_s))
    return image


def test_every_input_changes_the_key() -> None:
    debian = DISTROS["debian12"]
    others = [replace(recipe(), packages=("bash",)), replace(recipe(), files=(("etc/x", "y"),)),
              replace(recipe(), dpkg_options=()), replace(recipe(), format=99),
              recipe_for(debian, ARCHIVES, on_demand=("heat-api",)),
              recipe_for(debian, (replace(ARCHIVES[0], uri="http://elsewhere.example/debian"),))]

    assert recipe().key == recipe_for(debian, ARCHIVES).key
    assert len({recipe().key, *(other.key for other in others)}) == 1 + len(others)


def test_a_cached_image_is_reused_and_marked_as_used(tmp_path: Path) -> None:
    image = make_image(tmp_path, recipe().key, used_s=1000.0)
    told: list[Event] = []

    assert ensure(tmp_path, recipe(), told.append) == image == image_path(tmp_path, recipe())
    assert told == []
    assert image.stat().st_mtime > 1000.0


def test_old_images_are_removed_but_not_the_newest_nor_those_in_use(tmp_path: Path) -> None:
    for age, name in enumerate(["newest", "newer", "older", "oldest"]):
        make_image(tmp_path, name, used_s=1000.0 - age)
    (tmp_path / ".building-unfinished").mkdir()

    assert prune(tmp_path, {"oldest"}, keep=2) == ("older",)
    assert {entry.name for entry in tmp_path.iterdir()} == {
        "newest", "newer", "oldest", ".building-unfinished"}


def test_new_images_of_one_platform_do_not_evict_another_platform(tmp_path: Path) -> None:
    for age, distro in enumerate(["debian13", "debian13", "debian13", "debian12"]):
        image = make_image(tmp_path, f"image{age}", used_s=0.0)
        (image / "recipe.json").write_text(recipe_for(DISTROS[distro], ARCHIVES).as_json())
        os.utime(image, (1000.0 - age, 1000.0 - age))

    assert prune(tmp_path, (), keep=2) == ("image2",)


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_the_image_has_every_package_that_the_layers_install(example: Path) -> None:
    """A lab node cannot reach a mirror."""
    opened = open_cluster(example)
    desired = {name for names in opened.blueprint_with_placeholders().packages.values() for name in names}
    assert desired
    image = recipe_for(opened.cluster.platform.distro, ARCHIVES, opened.cluster.layers,
                       on_demand_packages(opened.cluster))
    by_hook = {REMOTE} if REMOTE_HOOK in image.hooks else set()
    assert not desired - {*image.packages} - by_hook - COME_ALONG - ONLY_ON_REAL_HOSTS
