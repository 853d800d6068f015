"""A small cloud whose cluster file each test changes."""

from __future__ import annotations

import pytest

from fournines import api
from fournines.errors import ClusterFileError

FILE = """\
cluster: site
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management: {cidr: 10.1.0.0/24}
  tunnel: {cidr: 10.2.0.0/24}
  external: {cidr: 203.0.113.0/24, gateway: 203.0.113.1}
vips:
  internal: 10.1.0.100
nodes:
  - {name: ctl1, roles: [controller, storage, gateway], management: 10.1.0.11, tunnel: 10.2.0.11,
     external: 203.0.113.11}
  - {name: ctl2, roles: [controller, storage, gateway], management: 10.1.0.12, tunnel: 10.2.0.12,
     external: 203.0.113.12}
  - {name: ctl3, roles: [controller, storage, gateway], management: 10.1.0.13, tunnel: 10.2.0.13,
     external: 203.0.113.13}
  - {name: cmp1, roles: [compute], management: 10.1.0.21, tunnel: 10.2.0.21}
  - {name: cmp2, roles: [compute], management: 10.1.0.22, tunnel: 10.2.0.22}
layers:
  host: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph: {devices: [/dev/sdb]}
  ovn: {floating_range: 203.0.113.100-203.0.113.200, tunnel_network: tunnel}
  api: {services: [keystone, glance, placement, nova, neutron, cinder]}
  compute: {}
"""


class Site:
    """Each method takes lines to append to the file, and replacements in it as (old, new)."""

    def __init__(self, folder):
        self.folder, self.file = folder, folder / "cluster.yaml"

    def open(self, more="", *changes):
        text = FILE
        for old, new in changes:
            assert old in text
            text = text.replace(old, new)
        self.file.write_text(text + more + "\n")
        return api.load(self.file)

    def blueprint(self, more="", *changes):
        return self.open(more, *changes).blueprint_with_placeholders()

    def files(self, more="", *changes):
        """The text of each file, by (node, path)."""
        return {(node, file.path): file.content.decode()
                for node, files in self.blueprint(more, *changes).files.items() for file in files}

    def refusal(self, more="", *changes):
        """The only finding."""
        with pytest.raises(ClusterFileError) as refused:
            self.blueprint(more, *changes)
        (finding,) = refused.value.findings
        return finding


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    return Site(tmp_path)
