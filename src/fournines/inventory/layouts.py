"""Find out which tool a path belongs to, and read it."""

from __future__ import annotations

import os
from pathlib import Path

from fournines.errors import FourninesError
from fournines.inventory.deployment import Deployment
from fournines.inventory.kayobe import is_kayobe, read_kayobe
from fournines.inventory.kolla import read_kolla
from fournines.inventory.osa import is_user_config, read_osa
from fournines.inventory.osism import is_osism, read_osism


def read_deployment(path: Path, globals_file: Path | None) -> Deployment:
    """Raises ``FourninesError`` if the input cannot be read. No host is contacted, and nothing is run."""
    above = [Path(os.path.normpath(path / ".."))] if Path(os.path.abspath(path)).name == "inventory" else []
    candidates = (
        ("OpenStack-Ansible", is_user_config, read_osa, [path, path / "openstack_user_config.yml"]),
        ("OSISM", is_osism, read_osism, [path, *above]),
        ("Kayobe", is_kayobe, read_kayobe, [path, path / "etc" / "kayobe", *above]))
    for tool, is_layout, read, paths in candidates:
        for found in filter(is_layout, paths):
            if globals_file is None:
                return read(found)
            if found not in above:   # else the inventory is meant as kolla-ansible's
                raise FourninesError(f"{path} is for {tool}, which has no globals.yml",
                                     hint="remove --globals")
    return read_kolla(path, globals_file)
