"""The recovery target covers volumes and floating IPs."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from fournines.cluster.timers import derive
from fournines.cluster.topology import Recovery
from fournines.layers.ceph.spec import CephSpec, ExternalCeph
from fournines.operations.context import open_cluster


@pytest.fixture(scope="module")
def cloud():
    return open_cluster(Path(__file__).parents[2] / "examples" / "cloud.yaml").cluster


def warnings(cluster, target_s):
    return [str(finding) for finding in derive(replace(cluster, recovery=Recovery(target_s))).warnings]


@pytest.mark.parametrize("target_s", [5, 13.5])
def test_a_target_below_cephs_names_the_smallest_one(cloud, target_s):
    (warning,) = warnings(cloud, target_s)
    assert "a volume write may wait 14 s for Ceph" in warning
    assert "write at least 14s" in warning


def test_every_longer_target_is_kept(cloud):
    assert [target_s for target_s in range(14, 61) if warnings(cloud, target_s)] == []


def test_with_an_external_ceph_ovn_is_the_limit(cloud):
    ceph = CephSpec(external=ExternalCeph("ceph.conf", "keyrings"))
    (warning,) = warnings(replace(cloud, layers={**cloud.layers, "ceph": ceph}), 4)
    assert "a floating IP may wait 5 s for OVN" in warning
