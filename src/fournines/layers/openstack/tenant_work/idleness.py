"""The proof that work is lost: no daemon that could have it has a job, and no request waits for one.

The daemons are asked before and after the queues, so that a request which moves on in between is seen.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster.topology import COMPUTE
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services.nova.work import COMPUTE_UNIT
from fournines.layers.openstack.tenant_work.description import Daemon

stdout = replies.stdout   # for operations/repair.py
JOBS, QUEUES = "api.daemon_jobs", "api.rpc_queues"
_ASK_S = 600.0
# Only the queues that are not empty, because a reply has at most 1 MiB. One without a leader has no count.
# If a broker does not answer, rabbitmqctl ends its short list with badrpc, and exits with 0.
_LIST_QUEUES = ('for host; do rabbitmqctl --silent --vhost "$host" list_queues name messages || exit; done'
                """ | awk '/^[{]:badrpc/ {exit 1} $2 != "0" && $1 !~ /_fanout/ {print $1}'""")


@dataclass(frozen=True, slots=True)
class Suspects:
    """The daemons that may have one resource's work."""

    daemons: tuple[Daemon, ...]
    addressed: str
    """The node to which its requests were sent, or empty if that may be any."""

    def nodes(self, site: Site, daemon: Daemon) -> list[str]:
        """Those on which such a daemon counts. A node that has been removed runs none."""
        names = list(site.controllers)
        if daemon.unit == COMPUTE_UNIT:
            names = [node.name for node in site.cluster.with_role(COMPUTE)]
        return [name for name in names if self._is_addressed(daemon, name)]

    def receives(self, queue: str) -> bool:
        """Whether one of them consumes the queue, whose name is ``TOPIC`` or ``TOPIC.SERVER``."""
        topic, _, server = queue.partition(".")
        return any(topic in daemon.topics and self._is_addressed(daemon, server) for daemon in self.daemons)

    def _is_addressed(self, daemon: Daemon, host: str) -> bool:
        if not (daemon.is_addressed and self.addressed):
            return True
        return host.partition(".")[0] == self.addressed.partition(".")[0]


def jobs_probe(site: Site, suspects: Iterable[Suspects]) -> Probe:
    """Its value is the output of ``daemon_jobs.py``."""
    units: dict[str, set[str]] = {}
    for each in suspects:
        for daemon in each.daemons:
            for node in each.nodes(site, daemon):
                units.setdefault(node, set()).add(daemon.unit)
    program = source("openstack", "daemon_jobs.py")
    requests = {node: Run((*NODE_PYTHON, "-", *sorted(names)), stdin=program, timeout_s=_ASK_S)
                for node, names in units.items()}
    return Probe(JOBS, requests, replies.text(json.loads))


def queues_probe(site: Site) -> Probe:
    """Its value is the names of the queues in which something waits."""
    hosts = backends.rpc_virtual_hosts(site.cluster)
    request = Run(("bash", "-o", "pipefail", "-c", _LIST_QUEUES, "bash", *hosts), timeout_s=120.0)
    return Probe(QUEUES, dict.fromkeys(site.controllers, request), replies.words)


def doubt(site: Site, suspects: Suspects, unchanged_s: int, snapshots: Collection[Snapshot]) -> str:
    """Why the work may be alive, or an empty string. ``unchanged_s`` is from before the snapshots, which
    hold the two probes."""
    for snapshot in snapshots:
        for daemon in suspects.daemons:
            for node in suspects.nodes(site, daemon):
                if problem := _doubt_about(daemon, snapshot.value(node, JOBS), unchanged_s):
                    return f"{daemon.unit.removesuffix('.service')} on {node} {problem}"
    if not any(daemon.topics for daemon in suspects.daemons):
        return ""
    lists = [names for each in snapshots for names in each.known(QUEUES).values() if isinstance(names, tuple)]
    if not lists:
        return "no broker lists its queues"
    waiting = sorted({queue for names in lists for queue in names if suspects.receives(queue)})
    return f"requests wait in the queue {waiting[0]}" if waiting else ""


def _doubt_about(daemon: Daemon, units: object, unchanged_s: int) -> str:
    if not isinstance(units, Mapping):
        return "cannot be asked"
    if daemon.topics:
        return str(units[daemon.unit]["busy"])
    return "" if units[daemon.unit]["age_s"] < unchanged_s else "has not been restarted since"
