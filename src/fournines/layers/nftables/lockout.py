"""Checks that closing the tenants' external network does not lock the operator out."""

from __future__ import annotations

from functools import partial
from ipaddress import ip_address, ip_network

from fournines.blueprint import replies
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Step
from fournines.cluster.topology import Cluster
from fournines.layers.nftables import ruleset
from fournines.layers.nftables.spec import FirewallSpec

PROBE, _NONE = "firewall.ssh_client_in_external_network", "none"
# $0: the node's external address. Prints the SSH client's address if it connects to that one, or if the way
# back is through its interface. sudo drops SSH_CONNECTION, so it is read from the first ancestor that has it.
_CLIENT = r"""
pid=$$
while [ "${pid:-0}" -gt 1 ] && [ $# = 0 ]; do
    set -- $(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p')
    pid=$(sed -n 's/^PPid:\s*//p' "/proc/$pid/status")
done
[ $# = 4 ] || exit 0
interface=$(ip -oneline address show to "$0" | awk '{print $2}')
if [ "$3" = "$0" ] || ip route get "$1" from "$3" | grep -qF " dev $interface "; then echo "$1"; fi
"""


def _parse(spec: FirewallSpec, reply: JsonValue) -> str:
    """The client that would be locked out."""
    client = replies.stripped(reply).partition("%")[0]
    is_cut_off = client and not any(ip_address(client) in ip_network(each) for each in spec.external_clients)
    return client if is_cut_off else _NONE


def probes(cluster: Cluster, spec: FirewallSpec) -> tuple[Probe, ...]:
    """None if no node has an address there."""
    requests = {node.name: Run(("sh", "-c", _CLIENT, address), timeout_s=10.0) for node in cluster.nodes
                if (address := ruleset.closed_address(cluster, spec, node))}
    return (Probe(PROBE, requests, partial(_parse, spec)),) if requests else ()


def checks(cluster: Cluster, spec: FirewallSpec) -> tuple[Step, ...]:
    """It precedes the table."""
    return tuple(precondition(
        "firewall: check that SSH does not arrive through the external network", probe.requests,
        Fact(PROBE, desired=_NONE), why="the table drops new connections from that network",
        refusal="reach the node through another network, or list that address in external_clients of the "
                "layer firewall") for probe in probes(cluster, spec))
