"""Certificates on the nodes: the secrets behind them, and how a layer installs and reloads them.

Only controllers have a certificate from the cluster's CA, so a program that trusts just that one admits only
them. The other nodes' chassis have a second CA, QEMU has a third, and monitoring a fourth.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile, digest
from fournines.blueprint.predicate import Evaluation, Fact, Predicate
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import FileFacts, Request, WriteFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Gate, On, Step, restart_of
from fournines.cluster.needs import TLS_AUTHORITY, SecretKind, SecretNeed
from fournines.cluster.tls import pem, replacement
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, INTERNAL, PUBLIC, Cluster, Node, Vip
from fournines.layers.common.layer import Site

DIRECTORY = "/etc/fournines/tls"
CA = f"{DIRECTORY}/ca.pem"
"""The cluster's CA, readable by all, on every node."""
STAGE_FILE = f"{DIRECTORY}/stage"
"""The stages of the APIs and of the back ends that were last applied."""
CHASSIS_AUTHORITY, QEMU_AUTHORITY = f"{TLS_AUTHORITY}.chassis", f"{TLS_AUTHORITY}.qemu"
METRICS_AUTHORITY = f"{TLS_AUTHORITY}.metrics"
_HOLDERS = {TLS_AUTHORITY: "node", CHASSIS_AUTHORITY: "chassis", QEMU_AUTHORITY: "qemu",
            METRICS_AUTHORITY: "metrics"}
_LOADED = "/var/lib/fournines/certificates"
_USES_CA = re.compile(rb"/ca\.pem|https://[^/\s]+:\d")
_BACKEND_PORT_OFFSET = 10000


def backend_port(port: int) -> int:
    """Where a controller's HAProxy accepts TLS from the others for its local HTTP service on ``port``."""
    return port + _BACKEND_PORT_OFFSET


def endpoints(cluster: Cluster) -> dict[str, Vip]:
    """The VIPs that serve the APIs, by the name of their setting under ``tls``."""
    if "api" not in cluster.layers or not cluster.vips:
        return {}
    return {INTERNAL: cluster.service_vip, **({PUBLIC: cluster.public_vip} if cluster.public_vip else {})}


def endpoint_path(name: str) -> str:
    """Where the controllers have the certificate and key of one of ``endpoints``."""
    return f"/etc/haproxy/tls/{name}.pem"


def needs(cluster: Cluster) -> Iterator[SecretNeed]:
    """The CAs, and a certificate for each controller, endpoint, other chassis, QEMU and monitored node."""
    if not cluster.tls.apis:
        return
    yield SecretNeed(TLS_AUTHORITY, SecretKind.TLS_AUTHORITY, cluster.name)
    yield from (_need(TLS_AUTHORITY, node, _names(cluster, node)) for node in cluster.controllers)
    if cluster.tls.backends and "ovn" in cluster.layers:
        yield SecretNeed(CHASSIS_AUTHORITY, SecretKind.TLS_AUTHORITY, cluster.name)
        yield from (replace(_need(CHASSIS_AUTHORITY, node, node.names), client_only=True)
                    for node in other_chassis(cluster))
    if cluster.tls.backends and "compute" in cluster.layers:
        yield SecretNeed(QEMU_AUTHORITY, SecretKind.TLS_AUTHORITY, cluster.name)
        yield from (_need(QEMU_AUTHORITY, node, (*node.names, *map(str, node.addresses.values())))
                    for node in cluster.with_role(COMPUTE))
    if cluster.tls.backends and "monitoring" in cluster.layers:
        yield SecretNeed(METRICS_AUTHORITY, SecretKind.TLS_AUTHORITY, cluster.name)
        yield from (_need(METRICS_AUTHORITY, node, (*node.names, str(node.management)))
                    for node in cluster.nodes)
    for name, vip in endpoints(cluster).items():
        own = cluster.tls.own.get(name)
        if own is None:
            sites = cluster.sites.clusters.values() if cluster.sites else (cluster,)
            vips = [endpoints(site).get(name, vip) for site in sites]
            names = dict.fromkeys(text for each in vips for text in (each.host, str(each.address)))
            yield SecretNeed(f"tls.{name}", SecretKind.TLS_CERTIFICATE, vip.host, names=tuple(names),
                             is_public=name == PUBLIC or not cluster.public_vip)
            continue
        for part, path in (("certificate", own.certificate), ("key", own.key), ("ca", own.ca)):
            if path:
                yield SecretNeed(f"tls.{name}.{part}", SecretKind.GIVEN, file=path)


def other_chassis(cluster: Cluster) -> tuple[Node, ...]:
    """The computes and gateways that are no controllers, if they have a certificate for OVN."""
    nodes = cluster.with_role(COMPUTE, GATEWAY) if cluster.tls.backends and "ovn" in cluster.layers else ()
    return tuple(node for node in nodes if not node.has(CONTROLLER))


def _need(issuer: str, node: Node, names: tuple[str, ...]) -> SecretNeed:
    """OVN takes the subject as the name of the chassis."""
    return SecretNeed(_secret(issuer, node), SecretKind.TLS_CERTIFICATE, node.name, names=names,
                      issuer=issuer)


def _secret(issuer: str, node: Node) -> str:
    return f"tls.{_HOLDERS[issuer]}.{node.name}"


def node_secret(node: Node) -> str:
    """The name of its certificate from the cluster's CA. The store has one for a node that is no controller
    if an earlier version has issued it, until that CA is replaced."""
    return _secret(TLS_AUTHORITY, node)


def _names(cluster: Cluster, node: Node) -> tuple[str, ...]:
    """HAProxy passes SQL, AMQP and memcached through, so clients expect a controller to name the VIP."""
    vips = [vip.address for vip in cluster.vips.values() if vip is not cluster.public_vip]
    return (*node.names, "localhost", *map(str, (*node.addresses.values(), *vips)), "127.0.0.1")


def authority(secrets: Mapping[str, str], name: str = TLS_AUTHORITY) -> str:
    """The certificate of a CA, as PEM. While it is replaced, both, in a fixed order."""
    stored = secrets[name]
    return "".join(sorted(pem.each_certificate(stored))) or pem.certificates(stored)


def node_pem(secrets: Mapping[str, str], node: Node) -> str:
    """A controller's certificate and key, for a client that the operator runs."""
    issued = secrets[node_secret(node)]
    return _combined(issued, issued).decode()


def trusted(cluster: Cluster, secrets: Mapping[str, str]) -> dict[str, str]:
    """The roots that a client of the APIs needs besides its system's, as PEM by name."""
    if not cluster.tls.apis:
        return {}
    return {"cluster": authority(secrets), **{name: pem.certificates(secrets[f"tls.{name}.ca"])
                                              for name, own in cluster.tls.own.items() if own.ca}}


def endpoint_root(cluster: Cluster, interface: str, stored: Callable[[str], str | None]) -> str | None:
    """The root behind the ``public`` or ``internal`` endpoints, as PEM. Empty if systems already trust it,
    and None if it is not stored yet."""
    name = interface if interface in endpoints(cluster) else INTERNAL
    own = cluster.tls.own.get(name)
    if own and not own.ca:
        return ""
    text = stored(f"tls.{name}.ca" if own else TLS_AUTHORITY)
    return text and pem.certificates(text)


def endpoint_pem(site: Site, name: str) -> bytes:
    """The certificate, chain and key of one of ``endpoints``."""
    if name not in site.cluster.tls.own:
        return _combined(site.secret(f"tls.{name}"), site.secret(f"tls.{name}"))
    return _combined(site.secret(f"tls.{name}.certificate"), site.secret(f"tls.{name}.key"))


def _combined(certificates: str, key: str) -> bytes:
    return (pem.certificates(certificates) + pem.key(key)).encode()


@dataclass(frozen=True, slots=True)
class Identity:
    """A copy of one of the node's certificates, its key and the CAs to trust, for one program."""

    directory: str
    group: str = "root"
    """The group that may read the key."""
    owner: str = "root"
    combined: bool = False
    """Keep certificate and key in one file, so that a program that watches it never sees a mismatch."""
    certificate_name: str = "node.pem"
    key_name: str = "node.key"
    ca_name: str = "ca.pem"
    issuer: str = TLS_AUTHORITY
    also_trusts: tuple[str, ...] = ()
    """Further CAs, besides the cluster's."""

    @property
    def certificate(self) -> str:
        """The path of the certificate."""
        return f"{self.directory}/{self.certificate_name}"

    @property
    def key(self) -> str:
        """The path of the private key."""
        return self.certificate if self.combined else f"{self.directory}/{self.key_name}"

    @property
    def ca(self) -> str:
        """The path of the CA's certificate."""
        return f"{self.directory}/{self.ca_name}"

    @property
    def paths(self) -> tuple[str, ...]:
        """The paths of ``files``."""
        return tuple(dict.fromkeys((self.ca, self.certificate, self.key)))

    def ca_file(self, site: Site) -> NodeFile:
        """The first of ``files``."""
        names = (TLS_AUTHORITY, *self.also_trusts)
        return NodeFile(self.ca, "".join(authority(site.secrets, name) for name in names).encode())

    def files(self, site: Site, node: Node) -> tuple[NodeFile, ...]:
        """The files on one node."""
        issued = site.secret(_secret(self.issuer, node))
        private = _combined(issued, issued) if self.combined else pem.key(issued).encode()
        public = () if self.combined else (NodeFile(self.certificate, pem.certificates(issued).encode()),)
        return (self.ca_file(site), *public,
                NodeFile(self.key, private, 0o600 if self.group == "root" else 0o640, self.owner, self.group,
                         secret=True))


NODE = Identity(DIRECTORY)
"""For root's scripts and probes. The host layer installs it on every controller."""
OVN = Identity("/etc/ovn/tls", combined=True)
"""For OVN on a controller. Its daemons load it again when it changes."""
QEMU_DIRECTORY = "/etc/pki/qemu"
"""libvirt's default."""


def of_chassis(node: Node) -> Identity:
    """What the node's ovn-controller and metadata agent present."""
    own = replace(OVN, certificate_name="chassis.pem", issuer=CHASSIS_AUTHORITY)
    return OVN if node.has(CONTROLLER) else own


@dataclass(frozen=True, slots=True)
class Reload:
    """Makes a running program load a renewed ``identity``, one node at a time and once per certificate.

    The identity's files must belong to no service, so that they are written without a restart."""

    layer: str
    program: str
    identity: Identity | None
    nodes: tuple[str, ...]
    requests: Mapping[str, tuple[Request, ...]]
    needs: tuple[str, ...] = ()
    only_if: Predicate | None = None
    until: Gate | None = None
    others: tuple[NodeFile, ...] = ()
    """Further certificate files that it loads, the same on every node."""
    on: On = On.ROLLING

    @property
    def _probe(self) -> str:
        return f"{self.layer}.{self.program}_certificate"

    @property
    def _stamp(self) -> str:
        return f"{_LOADED}/{self.program}"

    def _files(self, site: Site, node: str) -> tuple[NodeFile, ...]:
        return (*(self.identity.files(site, site.cluster.node(node)) if self.identity else ()), *self.others)

    def probe(self) -> Probe:
        """Which certificate each node has loaded."""
        return Probe(self._probe, dict.fromkeys(self.nodes, FileFacts((self._stamp,))), replies.digest)

    def step(self, site: Site) -> Step:
        """The reload."""
        stamps = {name: "".join(f"{item.sha256}\n" for item in self._files(site, name)).encode()
                  for name in self.nodes}
        return Step(f"{self.layer}: load the certificate into {self.program}", self.on,
                    {name: (*self.requests[name], WriteFile(self._stamp, stamps[name], 0o600))
                     for name in self.nodes},
                    why="it keeps the certificates that it has loaded until it is told to read them again",
                    unless=_Loaded(self.layer, self._probe,
                                   {name: digest(stamp) for name, stamp in stamps.items()}),
                    only_if=self.only_if, refusal="bring the other members back first (fournines status)",
                    until=self.until, needs=self.needs)


def reload_steps(steps: Iterable[Step]) -> list[Step]:
    """Those that ``Reload`` made."""
    return [step for step in steps if isinstance(step.unless, _Loaded)]


def restarts_before(reload: Step) -> list[str]:
    """The step that restarts the program of one of ``reload_steps``, if it is a service."""
    assert isinstance(reload.unless, _Loaded)
    return [name for name in reload.needs if name.startswith(restart_of(reload.unless.layer, ""))]


def trust_file(unit: str) -> str:
    """The path of the file that ``with_trust_files`` gives a service."""
    return f"{DIRECTORY}/trusted-by-{unit}"


def with_trust_files(site: Site, part: Contribution) -> Contribution:
    """Give each service whose files name the CA or an HTTPS endpoint one more, which changes with the CAs.

    It is then restarted as for any other change. Many programs read the CA only at their start, and others
    never forget one. A cluster that still has only its first CA gets no such files."""
    if replacement.is_first(site.secrets.get(TLS_AUTHORITY, "")):
        return part
    content, files, services = f"{digest(authority(site.secrets).encode())}\n".encode(), {**part.files}, []
    for service in part.services:
        path = trust_file(service.unit)
        is_reader = any(item.path in service.files and _USES_CA.search(item.content)
                        for node in service.nodes for item in part.files.get(node, ()))
        files |= {node: (*files[node], NodeFile(path, content)) for node in service.nodes if is_reader}
        services.append(replace(service, files=(*service.files, path)) if is_reader else service)
    return replace(part, files=files, services=tuple(services))


@dataclass(frozen=True, slots=True)
class _Loaded:
    layer: str
    probe: str
    desired: Mapping[str, str]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        inner = Fact(self.probe, desired=self.desired[node]).evaluate(snapshot, node)
        if inner.truth is None:
            return inner
        what = "is loaded" if inner.truth else "is new"
        return Evaluation(inner.truth, about(node, f"the certificate {what}"), inner.consulted)

    def __str__(self) -> str:
        return "the certificate is loaded"
