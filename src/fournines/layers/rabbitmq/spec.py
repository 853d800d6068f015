"""The settings of the messaging layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Literal

from fournines.cluster.changes.impact import HOLDS_DATA, NEEDED, Harmless, disruptive
from fournines.cluster.defaults import Default, has_layer
from fournines.cluster.notation import Wrong

_VIP = disruptive("the services cannot use the broker until they have restarted")
_MOVE = ("until Cinder and the optional services have restarted on all controllers, their requests can fail, "
         "and their work in progress can get stuck")


@dataclass(frozen=True, slots=True)
class MessagingSpec:
    """RabbitMQ, the message broker.

    pattern: active-active runs a cluster with quorum queues on all controllers; active-passive runs one
    broker, which Pacemaker moves with its volume and VIP.
    volume: for active-passive, the volume of the storage or san layer that holds the messages.
    vip: for active-passive, the VIP to listen on. The default is internal, or else the first VIP.
    memory_share: the fraction of a node's memory above which the broker blocks publishers.
    memory_limit_mb: an absolute limit instead, for containers, where the fraction would apply to the host's
    memory. 0 uses memory_share.
    disk_reserve_mb: publishers are blocked while the broker's disk has less free space than this.
    schedulers: the number of Erlang scheduler threads; 0 is one per CPU.
    metrics: for active-active, serve Prometheus metrics on port 15692 of each management address.
    rpc_virtual_host: that of all services' calls, except Nova's. Computes can send to every queue in /, where
    Nova and the notifications are. The default in a cloud with computes is services.
    """

    CHANGES = NEEDED
    DEFAULTS = (Default(("layers", "messaging", "rpc_virtual_host"),
                        lambda data: "services" if has_layer(data, "messaging", "compute") else None,
                        _MOVE, former="/"),)

    pattern: Annotated[Literal["active-active", "active-passive"], HOLDS_DATA] = "active-active"
    volume: Annotated[str, HOLDS_DATA] = "rabbitmq"
    vip: Annotated[str, _VIP] = ""
    memory_share: Harmless[float] = 0.4
    memory_limit_mb: Harmless[int] = 0
    disk_reserve_mb: Harmless[int] = 1000
    schedulers: Harmless[int] = 0
    metrics: Harmless[bool] = False
    rpc_virtual_host: Annotated[Literal["/", "services"], disruptive(_MOVE)] = "/"

    def __post_init__(self) -> None:
        if not 0 < self.memory_share <= 0.8:
            raise Wrong(f"has memory_share {self.memory_share:g}", "write a fraction from 0.1 to 0.8")
        if self.memory_limit_mb and self.memory_limit_mb < 128:
            raise Wrong(f"has memory_limit_mb {self.memory_limit_mb}",
                        "write at least 128, or 0 to use memory_share")
        if self.disk_reserve_mb < 50:
            raise Wrong(f"has disk_reserve_mb {self.disk_reserve_mb}",
                        "write at least 50: the broker loses messages on a full disk")
        if self.metrics and self.pattern == "active-passive":
            raise Wrong("has metrics with pattern active-passive", "remove metrics")
        if not 0 <= self.schedulers <= 1024:
            raise Wrong(f"has schedulers {self.schedulers}",
                        "write a number of threads, or 0 for one per CPU")
