"""Alertmanager. The controllers' form one cluster, in which one sends a notification unless it is lost."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers.common.layer import Site
from fournines.layers.monitoring import alerts
from fournines.layers.monitoring.daemon import (
    DIRECTORY,
    Daemon,
    as_yaml,
    client_tls,
    credential,
    has_tls,
    scheme,
    server_tls,
)
from fournines.layers.monitoring.spec import MAIL_SECRET, MonitoringSpec

PROGRAM, PORT, CLUSTER_PORT = "prometheus-alertmanager", 9093, 9094
CLIENT = f"{DIRECTORY}/client.yml"
"""The ``--http.config.file`` of amtool and promtool."""


def _receiver(site: Site, spec: MonitoringSpec) -> dict[str, object]:
    mails = []
    if mail := spec.mail:
        login = {"auth_username": mail.user, "auth_password": site.secret(MAIL_SECRET)} if mail.user else {}
        mails.append({"to": ", ".join(mail.to), "from": mail.sender, "smarthost": mail.server, **login,
                      "require_tls": mail.tls, "send_resolved": True})
    return {"name": "operators", "email_configs": mails,
            "webhook_configs": [{"url": url} for url in spec.webhooks]}


def daemon(site: Site, spec: MonitoringSpec, node: Node) -> Daemon:
    """Only controllers may connect, because a client can silence alerts."""
    route = {"receiver": "operators", "group_by": ["cluster", "alertname"], "group_wait": "10s",
             "group_interval": "2m", "repeat_interval": "12h"}
    settings: dict[str, object] = {"alertmanager.yml": {
        "route": route, "receivers": [_receiver(site, spec)], "inhibit_rules": alerts.inhibit_rules()}}
    peers = [each for each in site.cluster.controllers if each is not node]
    arguments = [f"--config.file={credential(PROGRAM, 'alertmanager.yml')}",
                 "--storage.path=/var/lib/fournines-alertmanager",
                 f"--web.listen-address={node.management}:{PORT}",
                 f"--cluster.listen-address={node.management}:{CLUSTER_PORT}",
                 *(f"--cluster.peer={each.management}:{CLUSTER_PORT}" for each in peers)]
    if has_tls(site):
        server = {"tls_server_config": server_tls(site, PROGRAM, only_controllers=True)}
        settings |= {"alertmanager-web.yml": server,
                     "alertmanager-cluster.yml": {**server, "tls_client_config": client_tls(PROGRAM)}}
        arguments += [f"--web.config.file={credential(PROGRAM, 'alertmanager-web.yml')}",
                      f"--cluster.tls-config={credential(PROGRAM, 'alertmanager-cluster.yml')}"]
    return Daemon(PROGRAM, arguments, {name: as_yaml(data) for name, data in settings.items()},
                  is_secret=True, has_identity=True, service={"StateDirectory": "fournines-alertmanager"})


def tool_files(site: Site, node: Node) -> tuple[NodeFile, NodeFile]:
    """With them root's amtool needs no options."""
    own = {"alertmanager.url": f"{scheme(site)}://{node.management}:{PORT}", "http.config.file": CLIENT}
    return (NodeFile(CLIENT, as_yaml({"tls_config": client_tls() if has_tls(site) else {}})),
            NodeFile("/etc/prometheus/amtool.yml", as_yaml(own)))
