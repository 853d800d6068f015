"""OpenStack Zed, from Debian 12's packages. It gets fixes only."""

from __future__ import annotations

from fournines.distros.distribution import Patch
from fournines.distros.release import Release, wsgi_files

RELEASE = Release(
    name="zed", options="Zed", oslo_messaging=(14, 0),
    services={
        "keystone": ("keystone",),
        "glance": ("glance-api",),
        "cinder": ("cinder-api",),
        "neutron": ("neutron-api", "neutron-rpc-server"),
        "ceilometer-central": ("ceilometer-agent-central",),
    },
    packages={
        "api": ("python3-memcache",),
        "images": ("glance-common",),   # creates the user
        "network": ("neutron-linuxbridge-agent", "neutron-l3-agent", "neutron-dhcp-agent",
                    "neutron-metadata-agent"),
    },
    wsgi=wsgi_files({"keystone-api": "/usr/bin/keystone-wsgi-public", "cinder-api": "/usr/bin/cinder-wsgi",
                     "neutron-api": "/usr/bin/neutron-api"}),
    paths={"glance.metadefs": "/usr/share/glance-common/metadefs"},
    unsupported_layers=dict.fromkeys(("ceph", "compute", "etcd", "ovn", "swift"),
                                     "new services are added to 2025.1 only"),
    backend_tls=False, purges=False, patches=frozenset((Patch.GLANCE, Patch.KEYSTONE)),
)
