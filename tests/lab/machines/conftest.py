from __future__ import annotations

import os
from collections.abc import Iterator

import pytest

from fournines.lab.lab import Lab
from lab_cluster import small_cluster


@pytest.fixture(scope="package")
def lab(can_host: None, release: str) -> Iterator[Lab]:
    made = Lab(small_cluster(f"test-{os.getpid()}", release=release))
    try:
        made.up()
        yield made
    finally:
        made.down()
