"""The managers' module ``prometheus``, for the layer monitoring. Only the active manager has metrics."""

from __future__ import annotations

from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, MetricsEndpoint
from fournines.blueprint.predicate import Fact, FirstKnown, Test
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import restart_of, start_of
from fournines.cluster.topology import Cluster
from fournines.layers.ceph import procedures, topology
from fournines.layers.common import backends

PORT = 9283
_MODULES = "ceph.modules"
_OPTIONS = {"server_addr": backends.LOOPBACK, "scrape_interval": "60"}


def endpoints(cluster: Cluster) -> tuple[MetricsEndpoint, ...]:
    """None without that layer."""
    if not backends.is_monitored(cluster):
        return ()
    return (MetricsEndpoint("ceph", dict.fromkeys(topology.monitors(cluster), backends.LOOPBACK), PORT),)


@replies.json_text("not the managers' map")
def _parse_modules(dump: Any) -> tuple[str, ...]:
    return tuple(dump["enabled_modules"])


def contribution(cluster: Cluster, ceph: topology.Topology) -> Contribution:
    """The address is set first, because the module would listen on all."""
    if not backends.is_monitored(cluster):
        return Contribution()
    setting = (procedures.command("config", "set", "mgr", f"mgr/prometheus/{name}", value, "--force")
               for name, value in _OPTIONS.items())
    step = procedures.on_a_monitor(
        ceph, "ceph: enable the module prometheus", "the layer monitoring reads it",
        FirstKnown(ceph.monitors, Fact(_MODULES, test=Test.HAS, desired="prometheus")),
        (*setting, procedures.command("mgr", "module", "enable", "prometheus", "--force")),
        start_of("ceph", procedures.MANAGERS), restart_of("ceph", procedures.MANAGERS))
    listing = procedures.command("--connect-timeout", "10", "mgr", "module", "ls", "--format", "json")
    return Contribution(steps=(step,),
                        probes=(Probe(_MODULES, dict.fromkeys(ceph.monitors, listing), _parse_modules),))
