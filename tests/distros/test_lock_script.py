"""scripts/openstack_lock widens the constraints to series, and refuses what an index on loopback yanked."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from distros.test_locked_release import ENVIRONMENT
from engine.test_wheels import WHEEL, _only_loopback, index  # noqa: F401 - fixtures

SCRIPT = runpy.run_path(str(Path(__file__).parents[2] / "scripts" / "openstack_lock"))


def test_constraints_are_widened_to_series():
    constraints = ("oslo.messaging===17.3.0\nkeystonemiddleware===12.0.0\npytz===2025.2.post1\n"
                   "numpy===2.2.6;python_version=='3.10'\nnova==33.0.2 --hash=sha256:ab  # needs a\nsix<2\n")
    assert SCRIPT["widened"](constraints, ENVIRONMENT).splitlines() == [
        "oslo-messaging==17.3.*", "keystonemiddleware==12.*", "pytz==2025.2.*",
        "numpy==2.2.*;python_version=='3.10'", "six<2"]


def test_a_yanked_wheel_is_refused(index, monkeypatch):  # noqa: F811
    monkeypatch.setenv("PIP_INDEX_URL", f"http://127.0.0.1:{index.server_port}/simple")
    assert SCRIPT["hashes"](ENVIRONMENT, {"sample": "1.0"}) == {"sample": WHEEL.sha256}
    index.attributes = ' data-yanked="buggy"'
    with pytest.raises(SystemExit, match=r"yanked: sample 1\.0"):
        SCRIPT["hashes"](ENVIRONMENT, {"sample": "1.0"})
