"""The settings of the loadbalancer layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from fournines.cluster.changes.impact import NEEDED, Harmless
from fournines.cluster.notation import Wrong


@dataclass(frozen=True, slots=True)
class LoadbalancerSpec:
    """HAProxy on every controller, and Keepalived, which keeps each VIP on exactly one of them.

    connections: the limit of concurrent clients per listener and HAProxy. Further clients wait. By default it
    follows the nodes, services and workers, and is at least 4000.
    balance: how API requests are distributed. With leastconn a hung server gets only one request. With
    roundrobin it gets its share until its check fails, and with source all requests of its clients.
    metrics: serve Prometheus metrics on port 9101 of each controller's management address.
    requests_per_client: how many requests one address outside the management network may have in progress at
    one API, or one instance at the metadata API. Further ones get 429. With 0 there are no fair shares, as is
    right where all clients come through one proxy."""

    CHANGES = NEEDED

    connections: Harmless[int] = 0
    balance: Harmless[Literal["leastconn", "roundrobin", "source"]] = "leastconn"
    metrics: Harmless[bool] = False
    requests_per_client: Harmless[int] = 500

    def __post_init__(self) -> None:
        if self.connections and not 100 <= self.connections <= 1_000_000:
            raise Wrong(f"has connections {self.connections}", "write a number from 100 to 1000000")
        if not 0 <= self.requests_per_client <= 1_000_000:
            raise Wrong(f"has requests_per_client {self.requests_per_client}",
                        "write a number from 1 to 1000000, or 0 for no limit")
