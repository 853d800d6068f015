"""Each node's own certificate, and the roots in its system trust store, which every API client uses."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import On
from fournines.layers import tls
from fournines.layers.host import expiry
from fournines.layers.layer import Site


def contribution(site: Site) -> Contribution:
    """Nothing without TLS."""
    cluster = site.cluster
    if not cluster.tls.apis:
        return Contribution()
    nodes, layout = tuple(node.name for node in cluster.nodes), site.distribution.layout
    roots = tuple(NodeFile(f"{layout.trusted_roots}/fournines-{name}.crt", text.encode())
                  for name, text in tls.trusted(cluster, site.secrets).items())
    update = tls.Reload("host", "ca-certificates", None, nodes,
                        dict.fromkeys(nodes, (Run((layout.update_trust,), timeout_s=120.0),)),
                        others=roots, on=On.EACH)
    stage = NodeFile(tls.STAGE_FILE, f"{cluster.tls.apis.name} {cluster.tls.backends.name}\n".encode())
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.trust_store),
        files={node.name: (*tls.NODE.files(site, node), *roots, stage) for node in cluster.nodes},
        steps=(update.step(site),), probes=(update.probe(), *expiry.probes(cluster)),
        invariants=tuple(expiry.invariants(cluster)), checks=tuple(expiry.checks(cluster)))
