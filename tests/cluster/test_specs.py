"""The typed views of the layers' settings name only what the layers have."""

from __future__ import annotations

from dataclasses import fields
from typing import get_type_hints

import pytest

from fournines.blueprint.volumes import MirroredVolume, SharedVolume
from fournines.cluster import specs
from fournines.layers import SPECS
from fournines.layers.membership.spec import FencingDevice


@pytest.mark.parametrize(("layer", "view"), vars(specs.Specs({})).items())
def test_a_view_has_only_settings_of_its_layer(layer, view):
    assert {field.name for field in fields(view)} <= {field.name for field in fields(SPECS[layer])}


@pytest.mark.parametrize(("view", "real"), [(specs.Volume, SharedVolume), (specs.DrbdVolume, MirroredVolume),
                                            (specs.FenceDevice, FencingDevice)])
def test_a_view_of_an_entry_has_only_its_settings(view, real):
    assert get_type_hints(view).keys() <= {field.name for field in fields(real)}
