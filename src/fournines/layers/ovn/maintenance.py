"""Move routers off a gateway, by telling Neutron that the chassis is none."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, Not
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.ovn import chassis, health

IS_GATEWAY, ROUTERS = "ovn.is_gateway", "ovn.routers"
_OPTIONS = "external_ids:ovn-cms-options"
_VSCTL = ("ovs-vsctl", "--timeout=20")
_MOVED_S = 300.0


@replies.text
def _words(printed: str) -> list[str]:
    return printed.replace('"', "").split()


def parse_routers(reply: JsonValue) -> int:
    """How many of the gateway ports are on this chassis, whose UUID comes first."""
    own, *hosts = _words(reply) or [""]
    return hosts.count(own)


def _probes(site: Site, node: str) -> tuple[Probe, ...]:
    return (Probe(IS_GATEWAY, {node: Run((*_VSCTL, "--if-exists", "get", "Open_vSwitch", ".", _OPTIONS))},
                  lambda reply: any(chassis.AS_GATEWAY in each for each in _words(reply))),
            Probe(ROUTERS, {node: health.gateway_ports(site.cluster, node)}, parse_routers))


def _set(options: str) -> Run:
    return Run((*_VSCTL, "set", "Open_vSwitch", ".", f'{_OPTIONS}="{options}"'))


def drain(site: Site, node: str) -> Work:
    """Neutron takes the chassis out of every router's list, and OVN moves to the next in it."""
    if node not in health.gateways(site.cluster):
        return Work()
    moved = All((Not(Fact(IS_GATEWAY)), Fact(ROUTERS, desired=0)))
    return Work((Step("ovn: move the routers to other gateways", On.EACH, {node: (_set(""),)},
                      why="external traffic must not depend on the node", unless=moved,
                      until=Gate(moved, _MOVED_S)),), _probes(site, node))


def resume(site: Site, node: str) -> Work:
    """Neutron adds the chassis to the routers' lists as a backup."""
    if node not in health.gateways(site.cluster):
        return Work()
    options = chassis.gateway_options(site.cluster, site.cluster.node(node))
    requests: tuple[Run, ...] = (_set(options),)
    if others := chassis.other_gateways(site.cluster, site.cluster.node(node)):
        # Until the next apply, a node may lack the script.
        hold = Run(("env", chassis.HOLD_ARP, "hold"), check=False)
        release = Run(("systemd-run", "--collect", chassis.HOLD_ARP, "release", *others), check=False)
        requests = (hold, *requests, release)
    return Work((Step("ovn: offer the node as a gateway again", On.EACH, {node: requests},
                      why="routers may fail over to it", unless=Fact(IS_GATEWAY)),), _probes(site, node))
