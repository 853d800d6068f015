from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied


@pytest.fixture(scope="package")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """examples/production-lab.yaml: containers, and the virtual machines vm1 and vm2."""
    with up_and_applied(tmp_path_factory.mktemp("production"), EXAMPLE.with_name("production-lab.yaml"),
                        {"cluster: production-lab": "cluster: productiontest"}, reapply=False) as made:
        yield made
