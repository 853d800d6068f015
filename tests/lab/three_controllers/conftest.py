from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.controlplane import EXAMPLE, ControlPlane, on_release, up_and_applied
from tls_cluster import plain_text


@pytest.fixture(scope="package")
def plane(can_host: None, release: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The release's example: booted, applied and healthy. The tests' clients do not speak TLS."""
    source = EXAMPLE.with_name("three-controllers-zed.yaml") if release == "zed" else EXAMPLE
    example = tmp_path_factory.mktemp("example") / source.name
    example.write_text(plain_text(source.read_text()))
    changes = {"cluster: demo": "cluster: controllers"}
    if release != "zed":
        changes["[keystone, glance]"] = "[keystone, glance, placement], workers: 1"
        changes |= on_release(release)
    with up_and_applied(tmp_path_factory.mktemp("plane"), example, changes) as made:
        made.wait_healthy()
        yield made
