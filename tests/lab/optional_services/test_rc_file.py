"""A shell that reads Horizon's RC file expands nothing in a project's name."""

from __future__ import annotations

import subprocess

import pytest

from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("optional-services")
NAME = "a $HOME $(echo b) `echo c` \"d\" \\ e"
RENDER = f"""
from django.conf import settings
from django.template.loader import render_to_string
print(render_to_string(settings.OPENRC_CUSTOM_TEMPLATE, {{"tenant_name": {NAME!r}}}))
"""


def test_the_projects_name_arrives_unchanged(plane: ControlPlane) -> None:
    release = open_cluster(plane.file).cluster.platform.release
    manage = release.command("horizon.manage", "shell", "-c", RENDER)
    printed = on(plane.lab, "ctl1", "runuser", "-u", "horizon", "--", *manage)
    [line] = (each for each in printed.splitlines() if each.startswith("export OS_PROJECT_NAME="))
    assert subprocess.check_output(["sh", "-c", f'{line}; printf %s "$OS_PROJECT_NAME"'], text=True) == NAME
