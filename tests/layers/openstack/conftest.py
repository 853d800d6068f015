"""Fixtures for the API layer: a cluster with all layers, and a minimal one."""

from __future__ import annotations

import pytest

from fournines.layers.common.layer import Site
from fournines.layers.openstack.spec import ApiSpec

from .sites import make_cluster, make_site


@pytest.fixture
def site() -> Site:
    return make_site(make_cluster())


@pytest.fixture
def keystone_only() -> Site:
    return make_site(make_cluster(ApiSpec(services=("keystone",)), ("database", "loadbalancer")))
