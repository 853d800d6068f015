"""OpenStack Zed, from Debian 12's packages. It gets fixes only."""

from __future__ import annotations

from fournines.distros.release import Release
from fournines.distros.services import with_services

RELEASE = with_services(Release(
    name="zed", options="Zed", oslo_messaging=(14, 0), packages={"api": ("python3-memcache",)},
    unsupported_layers=dict.fromkeys(("ceph", "compute", "etcd", "ovn", "swift"),
                                     "new services are added to 2025.1 only"),
    backend_tls=False, purges=False,
))
