"""Finds a compute's keys in the lab ``cloud``, and runs clients with them."""

from __future__ import annotations

import json
from pathlib import Path

from fournines.cluster.tls import pem
from fournines.lab.process import Finished, run
from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane

CLIENTS = Path(__file__).with_name("compute_rights_on_node.py").read_text()
CONTROLLER, OTHER_COMPUTE, VIP = "192.168.52.12", "192.168.52.22", "192.168.52.101"
CHASSIS = "/etc/ovn/tls/chassis.pem"
QEMU = ("/etc/pki/qemu/client-key.pem", "/etc/pki/qemu/server-key.pem")
PLACES = ("/etc", "/var/lib/fournines", "/usr/lib/fournines")


def attempt(plane: ControlPlane, *argv: str, node: str = "cmp1", stdin: str = "") -> Finished:
    return run(plane.lab.machine(node).enter_argv(argv), stdin=stdin, accept=None, timeout_s=180)


def client(plane: ControlPlane, node: str, function: str, *arguments: object) -> object:
    """From 2026.1 on, only OpenStack's own Python has kombu."""
    search_path = f"PATH=/opt/fournines/openstack/{open_cluster(plane.file).cluster.release}/bin:/usr/bin"
    done = attempt(plane, "env", search_path, "python3", "-c", CLIENTS, function, node=node,
                   stdin=json.dumps(arguments))
    assert done.returncode == 0, done.said
    return json.loads(done.output)


def identities(plane: ControlPlane) -> dict[str, str]:
    """Each of cmp1's keys that the cluster has issued a certificate for, with that certificate."""
    issued = {pem.key(text): text for name, text in plane.secrets().items() if name.startswith("tls.")}
    paths = on(plane.lab, "cmp1", "grep", "-rlx", "--", "-----BEGIN PRIVATE KEY-----", *PLACES).split()
    return {path: issued[key] for path in paths
            if (key := pem.key(on(plane.lab, "cmp1", "cat", path))) in issued}
