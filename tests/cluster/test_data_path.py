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


@pytest.mark.parametrize("target_s", [5, 7.5])
def test_a_target_below_cephs_names_the_smallest_one(cloud, target_s):
    (warning,) = warnings(cloud, target_s)
    assert "a volume write may wait 7.9 s when a node is lost" in warning
    assert "write at least 8s" in warning


def test_every_longer_target_is_kept(cloud):
    assert [target_s for target_s in range(8, 61) if warnings(cloud, target_s)] == []


def test_an_override_that_delays_volumes_is_named(cloud):
    (warning,) = warnings(replace(cloud, overrides={"ceph.osd_heartbeat_grace": "20s"}), 10)
    assert "ceph.osd_heartbeat_grace misses the recovery target" in warning


def test_with_an_external_ceph_only_an_older_neutron_s_bfd_is_a_limit(cloud):
    ceph = CephSpec(external=ExternalCeph("ceph.conf", "keyrings"))
    external = replace(cloud, layers={**cloud.layers, "ceph": ceph})
    assert warnings(external, 4) == []
    (warning,) = warnings(replace(external, release="2025.1"), 4)
    assert "a floating IP may wait 5 s" in warning
