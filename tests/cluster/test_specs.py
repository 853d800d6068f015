"""The typed views of the layers' settings name only what the layers have."""

from __future__ import annotations

import ast
from dataclasses import fields
from pathlib import Path
from typing import get_type_hints

import pytest

from fournines.blueprint.volumes import MirroredVolume, SharedVolume
from fournines.cluster import specs
from fournines.layers import SPECS
from fournines.layers.ceph.spec import ExternalCeph
from fournines.layers.openstack.specs.logins import LdapDomain
from fournines.layers.openstack.specs.offerings import Flavor, Image
from fournines.layers.openstack.specs.volumes import VolumeBackend, VolumeBackups
from fournines.layers.pacemaker.spec import FencingDevice

SOURCE = Path(__file__).parents[2] / "src" / "fournines"


def names_in(kind):
    """The fields and properties of a dataclass."""
    properties = {name for name, value in vars(kind).items() if isinstance(value, property)}
    return {field.name for field in fields(kind)} | properties


@pytest.mark.parametrize(("layer", "view"), vars(specs.Specs({})).items())
def test_a_view_has_only_settings_of_its_layer(layer, view):
    assert names_in(type(view)) <= names_in(SPECS[layer])


@pytest.mark.parametrize(("view", "real"), [
    (specs.Volume, SharedVolume), (specs.DrbdVolume, MirroredVolume), (specs.FenceDevice, FencingDevice),
    (specs.LdapDomain, LdapDomain), (specs.Flavor, Flavor), (specs.PublicImage, Image),
    (specs.VolumeBackend, VolumeBackend), (specs.VolumeBackups, VolumeBackups),
    (specs.ExternalCeph, ExternalCeph)])
def test_a_view_of_an_entry_has_only_its_settings(view, real):
    assert get_type_hints(view).keys() <= names_in(real)


@pytest.mark.parametrize("layer", SPECS)
def test_the_pattern_and_the_vip_of_every_layer_are_read(layer):
    settings = names_in(SPECS[layer])
    recorded = specs.Specs({layer: {"pattern": "active-passive"}})
    assert bool(recorded.pattern(layer)) == ("pattern" in settings)
    assert (layer in recorded.with_vip) == ("vip" in settings)


def test_no_setting_is_read_by_its_name_as_a_string():
    settings = set().union(*map(names_in, SPECS.values()))
    calls = []
    for path in SOURCE.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        if "attr(" not in text:
            continue
        for node in ast.walk(ast.parse(text)):
            match node:
                case ast.Call(func=ast.Name(id="getattr" | "hasattr"), args=[owner, name, *_]):
                    is_setting = isinstance(name, ast.Constant) and name.value in settings
                    if is_setting or "layers" in ast.unparse(owner):
                        calls.append(f"{path.relative_to(SOURCE)}:{node.lineno}")
    assert not calls, "read these through cluster.specs"
