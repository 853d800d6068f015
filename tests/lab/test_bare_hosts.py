"""The first thing that a user does: apply over SSH to hosts that have only a base system."""

from __future__ import annotations

from lab.conftest import on
from lab.controlplane import only_machines

FILE = """
cluster: test-bare
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.42.0/24}
vips:
  internal: 192.168.42.101
tls: false
nodes:
  - {name: ctl1, management: 192.168.42.11}
  - {name: ctl2, management: 192.168.42.12}
  - {name: ctl3, management: 192.168.42.13}
layers:
  host: {}
  firewall: false
  backup: false
  database: {}
  cache: {}
  loadbalancer: {}
  api: {services: [keystone], workers: 1, quotas: false}
"""
PACKAGES = {"haproxy", "keepalived", "keystone", "mariadb-server", "memcached"}


def installed(plane, node):
    return PACKAGES & set(on(plane.lab, node, "dpkg-query", "--show", "--showformat=${Package} ").split())


def test_apply_installs_the_packages_and_the_cluster_is_healthy(can_host, tmp_path):
    with only_machines(tmp_path, FILE, "--bare") as plane:
        assert installed(plane, "ctl1") == set()

        applied = plane.run("apply", *plane.over_ssh)

        assert applied.code == 0, applied.out + applied.err
        assert [installed(plane, node) for node in ("ctl1", "ctl2", "ctl3")] == [PACKAGES] * 3
        plan = plane.run("plan", *plane.over_ssh)
        assert plan.code == 0, plan.out + plan.err
