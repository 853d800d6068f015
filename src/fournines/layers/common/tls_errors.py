"""The files that load ``on_node/openstack/fournines_tls_errors.py`` into a service's Python."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster

_MODULE = "fournines_tls_errors"


def files(cluster: Cluster, service: str) -> tuple[NodeFile, ...]:
    """None without TLS, or for a release that the distribution packages."""
    release = cluster.platform.release
    if not (release.environment and cluster.tls.backends and service in release.projects):
        return ()
    path = f"{release.environment.site_of(service)}/{_MODULE}"
    return (script("openstack", f"{path}.py", 0o644),
            NodeFile(f"{path}.pth", f"import {_MODULE}; {_MODULE}.install()\n".encode()))
