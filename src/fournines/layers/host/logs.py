"""Forward the journals to a syslog server with rsyslog, or to a journal server with systemd's uploader.

Both remember their place in the journal, so they send what they missed while the server was away.
"""

from __future__ import annotations

from collections.abc import Sequence
from urllib.parse import urlsplit

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, OnEvery
from fournines.blueprint.requests import TcpConnect
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Cluster
from fournines.distros import Layout
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.formats.document import notice
from fournines.layers.common.layer import Site
from fournines.layers.common.retired_units import retire
from fournines.layers.host.spec import HostSpec

SYSLOG_UNIT, JOURNAL_UNIT = "rsyslog.service", "systemd-journal-upload.service"
RUNS, REACHES = "host.log_forwarder", "host.log_server"
_PORTS = {"tcp": 514, "tls": 6514, "http": 19532, "https": 19532}


def _server(cluster: Cluster) -> str:
    return (cluster.spec(HostSpec) or HostSpec()).log_server


def _unit(cluster: Cluster) -> str:
    server = _server(cluster)
    return server and (JOURNAL_UNIT if server.startswith("http") else SYSLOG_UNIT)


def packages(cluster: Cluster) -> tuple[str, ...]:
    """The forwarder's, if there is one."""
    has = cluster.platform.distribution.packages
    return {SYSLOG_UNIT: has.syslog_forwarder, JOURNAL_UNIT: has.journal_forwarder}.get(_unit(cluster), ())


def _rsyslog(layout: Layout, scheme: str, host: str, port: int) -> tuple[NodeFile, ...]:
    """It replaces Debian's file, which would write every message to the local disk a second time."""
    encryption = (' StreamDriver="ossl" StreamDriverMode="1" StreamDriverAuthMode="x509/name"\n'
                  f'       StreamDriver.CAFile="{layout.trust_bundle}" StreamDriverPermittedPeers="{host}"')
    return (NodeFile("/etc/rsyslog.conf", f"""{notice()}\
global(workDirectory="/var/spool/rsyslog" maxMessageSize="64k")
module(load="imjournal" StateFile="journal.state" Ratelimit.Interval="0" PersistStateInterval="100")
# systemd hands rsyslog this socket, with copies of the journal's messages.
module(load="imuxsock")
if $inputname == "imuxsock" then stop
include(file="/etc/rsyslog.d/*.conf" mode="optional")
action(type="omfwd" target="{host}" port="{port}" protocol="tcp" KeepAlive="on"
       template="RSYSLOG_SyslogProtocol23Format"{encryption if scheme == "tls" else ""}
       action.resumeRetryCount="-1" action.resumeInterval="10" action.resumeIntervalMax="60"
       queue.type="LinkedList" queue.filename="forward" queue.maxDiskSpace="1g" queue.saveOnShutdown="on")
""".encode()),)


def _uploader(layout: Layout, scheme: str, host: str, port: int) -> tuple[NodeFile, ...]:
    """It exits whenever the server is away. A hyphen means that it presents no certificate."""
    trust = {"ServerKeyFile": "-", "ServerCertificateFile": "-",
             "TrustedCertificateFile": layout.trust_bundle}
    documents = {
        "/etc/systemd/journal-upload.conf.d/fournines.conf": systemd.document(
            {"Upload": {"URL": f"{scheme}://{host}:{port}", **(trust if scheme == "https" else {})}}),
        f"/etc/systemd/system/{JOURNAL_UNIT}.d/fournines.conf": systemd.document(
            {"Unit": {"StartLimitIntervalSec": 0}, "Service": {"Restart": "always", "RestartSec": 10}})}
    return tuple(NodeFile(path, systemd.emit(each).encode()) for path, each in documents.items())


def contribution(site: Site) -> Contribution:
    """A log server that is away never stops an apply."""
    cluster, unit = site.cluster, _unit(site.cluster)
    if not unit:
        return Contribution()
    nodes, url = tuple(node.name for node in cluster.nodes), urlsplit(_server(cluster))
    host, port = url.hostname or "", url.port or _PORTS[url.scheme]
    files = (_rsyslog if unit == SYSLOG_UNIT else _uploader)(site.distribution.layout, url.scheme, host, port)
    reaches = Probe(REACHES, dict.fromkeys(nodes, TcpConnect(host, port, 3.0)), replies.is_open, costly=True)
    # The uploader is not active between its attempts.
    started = Gate(Fact(RUNS) if unit == SYSLOG_UNIT else All(()), 30.0)
    return Contribution(
        packages=dict.fromkeys(nodes, packages(cluster)), files=dict.fromkeys(nodes, files),
        services=(Service(unit, nodes, tuple(each.path for each in files), started),),
        probes=(active(RUNS, unit, nodes), reaches),
        invariants=(Invariant("every node forwards its journal", OnEvery(nodes, Fact(RUNS)),
                              f"check the log server, and read journalctl -u {unit} on that node",
                              Severity.WARNING),
                    Invariant(f"the log server {host}:{port} accepts connections",
                              OnEvery(nodes, Fact(REACHES)),
                              "check that server. The nodes send what it has missed when it is back",
                              Severity.WARNING)))


def after_change(site: Site, former: Sequence[Cluster]) -> Work:
    """Stop a forwarder that the file no longer has."""
    unused = (unit for cluster in former if (unit := _unit(cluster)) not in ("", _unit(site.cluster)))
    return retire("host", unused, tuple(node.name for node in site.cluster.nodes))
