from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.controlplane import ControlPlane
from lab.rest import KEYSTONE, User, new_member


@pytest.fixture
def tenant(plane: ControlPlane) -> Iterator[User]:
    """A member of a new project. The database must still take their write after the test."""
    with new_member(plane) as member:
        yield member
        member.send("POST", KEYSTONE, f"/v3/users/{member.id}/application_credentials",
                    {"application_credential": {"name": "written-afterwards"}}).ok()
