"""The tool image: a minimal system with the platform's own Tempest package."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from fournines.distros import Distro
from fournines.lab.events import Progress
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.recipe import recipe_for
from fournines.lab.paths import Paths

PACKAGES = ("ca-certificates", "iputils-ping", "netbase", "openssh-client", "python3-openstacksdk",
            "python3-stestr", "tempest")
PLUGINS = {"gnocchi": "telemetry-tempest-plugin", "heat": "heat-tempest-plugin",
           "octavia": "octavia-tempest-plugin"}


def ensure_tempest_image(distro: Distro, progress: Progress, paths: Paths,
                         services: Collection[str] = ()) -> Path:
    """Return the root directory of the image with the plugins of ``services``, built unless it is cached."""
    packages = (*PACKAGES, *(plugin for service, plugin in PLUGINS.items() if service in services))
    recipe = replace(recipe_for(distro, archives(distro.codename)), distro=distro.name, packages=packages,
                     unwanted=(), files=(), environment="", parts=())
    return builder.root_of(builder.ensure(paths.tools, recipe, progress))
