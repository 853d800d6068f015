"""Each node's own certificate, and the roots in its system trust store, which every API client uses."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers import tls
from fournines.layers.layer import Site


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """None without TLS."""
    return tls.NODE.files(site, node) if site.cluster.tls.apis else ()
