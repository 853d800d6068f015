from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied


@pytest.fixture(scope="package")
def plane(can_host: None, release: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The example on one release: booted, applied and healthy."""
    (line,) = re.findall(r"^release: .*", EXAMPLE.read_text(), flags=re.MULTILINE)
    changes = {"cluster: demo": "cluster: controllers", line: f"release: {release}"}
    if release != "zed":
        changes["[keystone, glance]"] = "[keystone, glance, placement], workers: 1"
    with up_and_applied(tmp_path_factory.mktemp("plane"), EXAMPLE, changes) as made:
        made.become_whole()
        yield made
