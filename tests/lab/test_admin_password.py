"""examples/cloud.yaml after the administrator's password was changed with the client."""

from __future__ import annotations

import json
import re
import secrets
from collections import Counter

import pytest

from lab.cloud import openstack
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")


def succeed(plane: ControlPlane, *argv: str) -> str:
    said = plane.run(*argv, plane.file)
    assert said.code == 0, said.out + said.err
    return said.out


def logs_in(plane: ControlPlane, *options: str) -> bool:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", *options, "token", "issue")
    assert said.code == 0 or "HTTP 401" in said.err, said.err
    return said.code == 0


def running(plane: ControlPlane, *options: str) -> Counter[str]:
    """The number of running instances on each compute."""
    return Counter(openstack(plane, *options, "server", "list", "--all-projects", "--long",
                             "--no-name-lookup", "--status=ACTIVE", "-fvalue", "-cHost").split())


def test_fournines_does_not_need_the_administrators_password(plane: ControlPlane) -> None:
    password = secrets.token_hex(12)
    changed = f"--os-password={password}"
    before = running(plane)
    compute = min(before, key=before.get, default="cmp1")
    openstack(plane, "user", "set", "--password", password, "admin")
    try:
        checked = json.loads(succeed(plane, "verify", "--json", "--wait=2m"))
        assert [each["holds"] for each in checked if "its own account" in each["invariant"]] == [True]
        succeed(plane, "node", "drain", compute)
        after = running(plane, changed)
        succeed(plane, "node", "resume", compute)
        assert (after[compute], after.total()) == (0, before.total())

        # This makes the apply bootstrap Keystone, as a new VIP would.
        users = openstack(plane, changed, "user", "list", "--long", "-fvalue", "-cName", "-cEnabled")
        (own,) = re.findall(r"^(fournines\S*) True$", users, re.MULTILINE)
        openstack(plane, changed, "user", "set", "--password", password, own)
        assert "api: bootstrap Keystone" in succeed(plane, "apply", "--json")
        assert (logs_in(plane), logs_in(plane, changed)) == (False, True)
    except BaseException:
        openstack(plane, changed, "user", "set", "--password", plane.secrets()["api.admin"], "admin")
        raise

    succeed(plane, "rotate", "admin", "--yes")
    assert (logs_in(plane), logs_in(plane, changed)) == (True, False)
