"""The tool image: a minimal system with the platform's own Tempest package."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from fournines.distros import Distro
from fournines.lab.events import Progress
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.recipe import recipe_for
from fournines.lab.paths import Places

PACKAGES = ("ca-certificates", "iputils-ping", "netbase", "openssh-client", "python3-openstacksdk",
            "python3-stestr", "tempest")


def ensure_tempest_image(distro: Distro, progress: Progress, places: Places) -> Path:
    """Return the root directory of the image, building it unless it is cached."""
    recipe = replace(recipe_for(distro, archives(distro.codename)), packages=PACKAGES, unwanted=(), files=())
    return builder.root_of(builder.ensure(places.tools, recipe, progress))
