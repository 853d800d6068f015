from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.controlplane import ControlPlane, up_and_applied

FILE = """
cluster: virtualtest
release: 2026.1
recovery: {recover_within: 30s}
networks:
  management:  {cidr: 192.168.62.0/24}
  replication: {cidr: 10.0.63.0/24}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.62.11, replication: 10.0.63.11}
  - {name: ctl2, roles: [controller, storage], management: 192.168.62.12, replication: 10.0.63.12}
  - {name: ctl3, roles: [controller], management: 192.168.62.13, replication: 10.0.63.13}
  - {name: vm1, roles: [storage], management: 192.168.62.21, replication: 10.0.63.21,
     interfaces: {management: bond0.10, replication: bond0.20}}
layers:
  host: {}
  ceph:
    file_size: 10GiB
    node_devices: {vm1: [/dev/sdb]}
    clients:
      - {user: tester, pools: [volumes], nodes: [ctl1], group: root}
"""


@pytest.fixture(scope="package")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """Ceph on two containers and the virtual machine vm1, which has a disk and a bond with VLANs."""
    folder = tmp_path_factory.mktemp("virtual")
    (folder / "template.yaml").write_text(FILE)
    with up_and_applied(folder, folder / "template.yaml", {}) as made:
        yield made
