"""The exporters. They listen on loopback, and one proxy on each node serves them to the controllers."""

from __future__ import annotations

import re
from collections.abc import Iterator

from fournines.blueprint.contribution import MetricsEndpoint
from fournines.cluster.topology import COMPUTE, Cluster, Node
from fournines.formats.document import notice
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.monitoring.daemon import Daemon, as_yaml, client_tls, credential, has_tls

PROXY = "prometheus-exporter-exporter"
PROXY_PORT, BLACKBOX_PORT = 9998, 9115
PORTS = {"node": 9100, "mysqld": 9104, "libvirt": 9177}
_COLLECTORS = ("conntrack", "cpu", "diskstats", "filesystem", "loadavg", "mdadm", "meminfo", "netdev",
               "pressure", "stat", "textfile", "timex", "vmstat")
# By type, because a network file system would hang while its server is away.
_OTHER_FILE_SYSTEMS = ("^(autofs|binfmt_misc|bpf|ceph|cgroup2?|cifs|configfs|debugfs|devpts|devtmpfs|"
                       "efivarfs|fuse.*|hugetlbfs|iso9660|mqueue|nfs4?|nsfs|proc|pstore|ramfs|rpc_pipefs|"
                       "securityfs|squashfs|sysfs|tracefs)$")
_OTHER_MOUNTS = "^/(dev|proc|sys|run/.+|tmp|var/tmp|var/lib/private/.+|var/lib/ceph/osd/.+)($|/)"
_GUESTS_DEVICES = "^(tap|qvo|qvb|qbr|veth|vnet)"
_ANSWERS = (200, 204, 300, 301, 302, 400, 401, 403, 404, 405)


def nodes_of(cluster: Cluster) -> dict[str, tuple[Node, ...]]:
    """Where each of ``PORTS`` runs."""
    has_galera = "database" in cluster.layers and cluster.specs.database.pattern != "active-passive"
    return {"node": cluster.nodes, "mysqld": cluster.controllers if has_galera else (),
            "libvirt": cluster.with_role(COMPUTE) if "compute" in cluster.layers else ()}


def endpoints(cluster: Cluster) -> Iterator[MetricsEndpoint]:
    """Those of this layer's own exporters."""
    for job, nodes in nodes_of(cluster).items():
        if nodes:
            yield MetricsEndpoint(job, dict.fromkeys((node.name for node in nodes), backends.LOOPBACK),
                                  PORTS[job], is_urgent=job == "node")


def _exporter(name: str, port: int, *arguments: str, config: tuple[str, str, bytes] | None = None,
              **service: str) -> Daemon:
    """``config`` is the option that names its file, the file's name, and its content."""
    program, settings = f"prometheus-{name}-exporter", {}
    if config:
        option, file, content = config
        settings[file] = content
        arguments = (f"{option}={credential(program, file)}", *arguments)
    return Daemon(program, (f"--web.listen-address={backends.LOOPBACK}:{port}", *arguments), settings,
                  service=service)


# The health endpoint's account has no privileges, and the global status needs none.
_MY_CNF = f"{notice()}[client]\nuser = {backends.SQL_HEALTH_ACCOUNT}\nsocket = {backends.SQL_SOCKET}\n"
_PROBER = {"prober": "http", "http": {"valid_status_codes": _ANSWERS, "follow_redirects": False,
                                      "preferred_ip_protocol": "ip4"}}
DAEMONS = {
    "node": _exporter("node", PORTS["node"], "--web.disable-exporter-metrics", "--collector.disable-defaults",
                      *(f"--collector.{name}" for name in _COLLECTORS),
                      f"--collector.filesystem.fs-types-exclude={_OTHER_FILE_SYSTEMS}",
                      f"--collector.filesystem.mount-points-exclude={_OTHER_MOUNTS}",
                      f"--collector.netdev.device-exclude={_GUESTS_DEVICES}"),
    "mysqld": _exporter("mysqld", PORTS["mysqld"], "--no-collect.slave_status",
                        "--no-collect.info_schema.innodb_cmp", "--no-collect.info_schema.innodb_cmpmem",
                        "--no-collect.info_schema.query_response_time",
                        config=("--config.my-cnf", "my.cnf", _MY_CNF.encode()),
                        User=backends.SQL_HEALTH_ACCOUNT),
    # libvirt refuses a dynamic user, whose name it cannot look up.
    "libvirt": _exporter("libvirt", PORTS["libvirt"], "--libvirt.export-nova-metadata",
                         "--libvirt.uri=qemu+unix:///system?socket=/run/libvirt/libvirt-sock-ro",
                         User="prometheus"),
}
BLACKBOX = _exporter("blackbox", BLACKBOX_PORT,
                     config=("--config.file", "blackbox.yml", as_yaml({"modules": {"http": _PROBER}})))


def proxy(site: Site, node: Node) -> Daemon:
    """Ceph's and libvirt's exporters have no TLS of their own."""
    modules = {each.job: {"method": "http", "http": {"address": each.addresses[node.name], "port": each.port,
                                                     "path": each.path, "verify": False}}
               for each in site.exchange.metrics_endpoints if node.name in each.addresses}
    address, own = f"{node.management}:{PROXY_PORT}", client_tls(PROXY)
    listening: tuple[str, ...] = (f"-web.listen-address={address}",)
    if has_tls(site):
        controllers = "|".join(map(re.escape, site.controllers))
        listening = ("-web.listen-address=", f"-web.tls.listen-address={address}",
                     f"-web.tls.cert={own['cert_file']}", f"-web.tls.key={own['key_file']}",
                     f"-web.tls.ca={own['ca_file']}", "-web.tls.verify",
                     f"-web.tls.certmatch=^({controllers})$")
    return Daemon(PROXY, (f"-config.file={credential(PROXY, 'exporters.yml')}", *listening),
                  {"exporters.yml": as_yaml({"modules": modules})}, has_identity=True)
