"""The network controller: Neutron's L2, L3, DHCP and metadata agents on one node, run by Pacemaker.

They share one host name in Neutron, so all run beside the L2 agent, which plugs their ports. No agent is
stopped for another, so routers and networks stay up while one is recovered or reconfigured.

For Zed alone. Later releases have the layer ovn instead.
"""

from __future__ import annotations

from fournines.blueprint.boot_disabled import BootDisabled, on_one_node
from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.resources import LOAD_SERVICES, Primitive, Resources, beside, operations
from fournines.blueprint.running_config import RunningConfig
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle, Skip, Stop, Upgrade
from fournines.layers.common.resource_agents import shipped
from fournines.layers.linuxbridge import artifacts, ports
from fournines.layers.linuxbridge.artifacts import AGENTS, Agent
from fournines.layers.linuxbridge.spec import NetworkSpec

BOOT = "network.boot"
DISABLE = "network: leave the agents to Pacemaker"
_START_S, _STOP_S = 180.0, 60.0


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """The agents and their broker account. Raises ClusterFileError without Pacemaker or a broker."""
    missing = [name for name in ("membership", "messaging") if name not in cluster.layers]
    if missing:
        raise ClusterFileError([
            Finding(Severity.ERROR, f"the layer network needs the layer {name}",
                    f"add {name}: {{}} under layers", where="layers.network") for name in missing])
    primitives = tuple(_primitive(agent, timers) for agent in AGENTS)
    plugging, *plugged = (item.id for item in primitives)
    return Exchange(
        broker_accounts=(artifacts.ACCOUNT,), secrets=artifacts.SECRETS,
        service_resources=Resources(primitives) + beside(plugging, plugged, kind="Optional"),
        before_service_resources=(DISABLE,))


def _primitive(agent: Agent, timers: Timers) -> Primitive:
    return Primitive(
        agent.resource, f"ocf:openstack:{agent.ocf}",
        {"config": artifacts.CONFIG, "plugin_config": agent.config, "unit": agent.unit},
        operations(timers, monitor_s=timers.seconds("pacemaker.monitor_interval"), start_s=_START_S,
                   stop_s=_STOP_S))


def _contribute(site: Site) -> Contribution:
    units = tuple(agent.unit for agent in AGENTS)
    agents = shipped(agent.ocf for agent in AGENTS)
    left = BootDisabled(BOOT, units, site.controllers)
    effective = tuple(RunningConfig("network", agent.name, agent.resource, (agent.unit,), site.controllers)
                      for agent in AGENTS)
    files = {node.name: artifacts.files(site, node) for node in site.cluster.controllers}
    return Contribution(
        packages=dict.fromkeys(site.controllers, site.release.packages["network"]),
        files={node: (*written, *agents) for node, written in files.items()},
        steps=(left.let_go(DISABLE, why="systemd would start them on every node at boot, which would "
                                        "duplicate the routers"),
               *(each.restart_in_place("its routers, networks and ports keep working "
                                       "meanwhile", (LOAD_SERVICES,)) if agent.carries
                 else each.restart("its clients wait meanwhile", (LOAD_SERVICES,))
                 for agent, each in zip(AGENTS, effective, strict=True))),
        probes=(left.asked(), *(each.asked(files, agent.reads)
                                for agent, each in zip(AGENTS, effective, strict=True))),
        invariants=(
            *(on_one_node(f"the {agent.description} agent", agent.resource, site.controllers)
              for agent in AGENTS),
            *(each.invariant() for each in effective),
            left.invariant("the network agents are disabled at boot")))


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("Pacemaker's standby moves the agents"),
        resume=Skip("no agent moves back"),
        depart=Skip("the agents have one host name on all nodes"),
        stop=Stop(),
        restore=Skip("the agents read their state from Neutron"),
        upgrade=Upgrade(),
        availability=Skip("the model does not have Neutron's agents"))


LAYER = Layer("network", NetworkSpec, after=("messaging",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
