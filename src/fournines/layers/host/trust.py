"""Each controller's certificate, and the roots in each node's system trust store, which API clients use."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Not, Surely
from fournines.blueprint.requests import FileFacts, RemoveFile, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import CONTROLLER, Cluster
from fournines.layers.common import tls
from fournines.layers.common.layer import Site
from fournines.layers.host import expiry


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
        files={node.name: (*(tls.NODE.files(site, node) if node.has(CONTROLLER)
                             else (tls.NODE.ca_file(site),)), *roots, stage) for node in cluster.nodes},
        steps=(update.step(site),), probes=(update.probe(), *expiry.probes(cluster)),
        invariants=tuple(expiry.invariants(cluster)), checks=tuple(expiry.checks(cluster)))


def leftovers(cluster: Cluster) -> Work:
    """Earlier versions gave every node what now only controllers have."""
    nodes = [node.name for node in cluster.nodes if not node.has(CONTROLLER)]
    if not nodes or not cluster.tls.apis or cluster.tls.former_keys:
        return Work()
    paths = (tls.OVN.key, tls.NODE.certificate, tls.NODE.key)
    probe = Probe("host.former_key", dict.fromkeys(nodes, FileFacts(paths)), replies.any_exists)
    return Work((Step("host: remove the key that only controllers need", On.EACH,
                      dict.fromkeys(nodes, tuple(map(RemoveFile, paths))),
                      why="it opens the controllers' back ends", unless=Not(Surely(Fact(probe.name)))),),
                (probe,))
