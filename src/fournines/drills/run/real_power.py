"""Power faults on real hosts: each node's BMC, and the checks before one is switched off."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from fournines.blueprint.contribution import Members
from fournines.cluster.fencing_speed import NO_POWER_SWITCH, WATCHDOG
from fournines.cluster.notation import Wrong
from fournines.cluster.secrets import variable_of
from fournines.cluster.topology import Cluster
from fournines.drills.checkers.owners import silences
from fournines.drills.faults.bmc import BmcMachine, Switch
from fournines.drills.model.schedule import Window
from fournines.drills.observe.environment import Environment
from fournines.drills.observe.sampling import Sampling
from fournines.errors import Refused
from fournines.formats.document import text_of
from fournines.layers.pacemaker import fencing
from fournines.layers.pacemaker.spec import FencingDevice, MembershipSpec

BOOT_S = 900.0      # more time to recover: a server's firmware alone takes minutes
SWITCH_S = 15.0     # from the start of an agent until the power is gone, at most, as a rule


def bmc_machines(cluster: Cluster, folder: Path,
                 secret: Callable[[str], str | None]) -> dict[str, BmcMachine]:
    """The nodes that have a BMC under ``drills``, or else a power switch for Pacemaker's fencing.

    ``folder`` is that of the cluster file, and ``secret`` looks a secret up. Raises ``Refused``.
    """
    if (own := cluster.drills.power) is not None:
        if unknown := own.nodes.keys() - {node.name for node in cluster.nodes}:
            raise Refused(f"drills: power: names {', '.join(sorted(unknown))}, which is not a node",
                          hint="correct the cluster file")
        try:
            device = FencingDevice(own.agent, 1, own.parameters, own.nodes, own.secrets)
        except Wrong as wrong:
            raise Refused(f"drills: power: {wrong.what}", hint=wrong.instead) from None
        values = _secrets({name: f"fencing.{entry}" for name, entry in own.secrets.items()}, secret)
        return {node: BmcMachine(node, [_switch(device, node, values, folder, own.ca)]) for node in own.nodes}
    spec, machines = cluster.spec(MembershipSpec), {}
    if spec is None:
        return {}
    for node in (node.name for node in cluster.fenced_nodes):
        devices = [device for device in fencing.entries(cluster) if (not device.nodes or node in device.nodes)
                   and device.agent not in (*NO_POWER_SWITCH, WATCHDOG)]
        first_level = min((device.level for device in devices), default=0)
        switches = []
        for device in (device for device in devices if device.level == first_level):
            names = {name: fencing.secret_name(cluster, entry) for name, entry in device.secrets.items()}
            switches.append(_switch(device, node, _secrets(names, secret), folder, spec.fencing_ca))
        if switches:
            machines[node] = BmcMachine(node, switches)
    return machines


def _secrets(names: Mapping[str, str], secret: Callable[[str], str | None]) -> dict[str, str]:
    """The value of each secret parameter."""
    values = {}
    for parameter, name in names.items():
        values[parameter] = (secret(name) or "").rstrip("\n")
        if not values[parameter]:
            raise Refused(f"the BMCs' {parameter} is not known", hint=f"set {variable_of(name)}")
    return values


def _switch(device: FencingDevice, node: str, secrets: Mapping[str, str], folder: Path, ca: str) -> Switch:
    parameters = {name: text_of(value, "1", "0") for name, value in device.parameters_of(node).items()}
    parameters |= secrets
    for name, value in parameters.items():
        if "\n" in name + value:   # the agent would read the rest as another parameter
            raise Refused(f"{name!r} of {device.agent} contains a line break", hint="write it on one line")
    return Switch(device.agent, parameters, str(folder / ca) if ca else "")


async def refuse_unless_spare(env: Environment, targets: Sequence[str]) -> None:
    """Raises ``Refused`` or ``DrillError`` unless the cluster can lose the nodes, and their BMCs answer."""
    if layer := _stopped_layer(env.members, targets):
        raise Refused(f"the layer {layer} would stop without {' and '.join(targets)}",
                      hint="no power was switched. Try it in a lab: fournines lab up")
    for name in targets:
        if _is_this_host(env.cluster, name):
            raise Refused(f"this host is {name}, and could not power itself on again",
                          hint="run the drill on another host")
        if await asyncio.to_thread(getattr, env.bmcs[name], "power") != "on":
            raise Refused(f"the BMC of {name} says that it is off, but the node runs",
                          hint="that BMC belongs to another machine: correct the cluster file")


async def refuse_unless_healthy(env: Environment) -> None:
    """The check at the start of the run may be minutes old."""
    if broken := (await env.health()).broken:
        raise Refused(f"the cluster is no longer healthy: {broken[0]}",
                      hint="no power was switched. See 'fournines verify'")


def _stopped_layer(members: Sequence[Members], lost: Sequence[str]) -> str:
    for group in members:
        if set(lost) & set(group.nodes) and len(set(group.nodes) - set(lost)) < group.needs:
            return group.layer
    return ""


def _is_this_host(cluster: Cluster, name: str) -> bool:
    """By the source address of a route to the node. Nothing is sent."""
    address = str(cluster.node(name).management)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((address, 9))
        except OSError:
            return False
        return bool(probe.getsockname()[0] == address)


def power_lost_s(samples: Sampling, address: str, targets: Sequence[str], during: Window) -> float:
    """When the first target fell silent. An agent needs seconds, so the fault is later than its start.

    The start of ``during`` if that is unknown: only the voters are sampled.
    """
    by_node, starts_s = samples.samples(address), []
    for name in targets:
        if by_node.get(name) and (silent := silences(by_node[name], during)):
            starts_s.append(max(silent, key=lambda window: window.end_s - window.start_s).start_s)
    return min(starts_s, default=during.start_s)
