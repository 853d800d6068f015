"""The files of pacemaker-remote on the computes, and of the resource that reports them on the controllers."""

from __future__ import annotations

import json
from dataclasses import replace

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Node
from fournines.formats import systemd
from fournines.layers.common import backends, oslo, resource_agents
from fournines.layers.common.layer import Site
from fournines.layers.common.remote_nodes import CONDITION_AGENT, REACH_AGENT

UNIT = "pacemaker_remote.service"
DROP_IN = f"/etc/systemd/system/{UNIT}.d/fournines.conf"
KEY_SECRET = "instances.authkey"  # noqa: S105 - its name in the secret store
DIRECTORIES = (NodeDirectory("/etc/pacemaker", 0o750, "root", "haclient"),)
AGENT = "instance-recovery"
BANS, RECORDS = "/usr/lib/fournines/remote_bans.py", "/usr/lib/fournines/recovery_records.py"
CONDITION = f"/usr/sbin/{CONDITION_AGENT}"   # Pacemaker looks for fence agents only there
# A fenced compute that boots quickly must be banned before Pacemaker connects, or it would not be evacuated.
_AFTER_BOOT = "test -e /run/fournines-remote.booted || { sleep 15; touch /run/fournines-remote.booted; }"
_SETTINGS = "/etc/fournines/instance-recovery.json"


def _key(site: Site) -> NodeFile:
    """The pre-shared key of the TLS connections to the computes."""
    return NodeFile("/etc/pacemaker/authkey", site.secret(KEY_SECRET).encode(), 0o640, "root", "haclient",
                    secret=True)


def on_compute(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """At a shutdown pacemaker-remote must still have its network, or the node would be fenced."""
    document = systemd.document({
        "Unit": {"Wants": "network-online.target", "StartLimitIntervalSec": 0,
                 "After": f"network-online.target {site.distribution.layout.openvswitch_unit} "
                          "fournines-ovn-chassis.service"},
        "Service": {"Environment": f"PCMK_remote_address={node.management}",
                    "ExecStartPre": systemd.command(("/bin/sh", "-c", _AFTER_BOOT)),
                    "RestartSec": site.timers.seconds("systemd.restart_delay")}})
    return _key(site), NodeFile(DROP_IN, systemd.emit(document).encode())


def on_controller(site: Site) -> tuple[NodeFile, ...]:
    """The scripts log in as Masakari's service user."""
    cluster, login = site.cluster, oslo.login(site, "masakari")
    origin = f"{cluster.tls.login_scheme}://{cluster.service_vip.host}"
    settings = {
        "login": {"url": login["auth_url"], "user": login["username"], "password": login["password"],
                  "project": login["project_name"]},
        "masakari": f"{origin}:{backends.MASAKARI_PORT}/v1", "nova": f"{origin}:{backends.NOVA_PORT}/v2.1",
        "reason": backends.FENCED_REASON, "computes": [node.name for node in cluster.remote_nodes]}
    content = f"{json.dumps(settings, indent=1)}\n".encode()
    return (_key(site), NodeFile(_SETTINGS, content, 0o600, secret=True),
            script("pacemaker_remote", BANS), script("pacemaker_remote", RECORDS),
            replace(script("pacemaker_remote", f"{CONDITION_AGENT}.py"), path=CONDITION),
            *resource_agents.shipped([AGENT, REACH_AGENT]))
