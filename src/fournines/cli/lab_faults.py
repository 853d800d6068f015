"""The ``fournines lab`` commands that inject a fault by hand: power, CPU, links and the BMC."""

from __future__ import annotations

import json
from dataclasses import asdict
from enum import StrEnum
from typing import Annotated

import typer

from fournines.api.context import open_cluster
from fournines.cli.lab import MachineName, open_lab, open_machine
from fournines.cli.options import ClusterOption, Json
from fournines.errors import FourninesError


class Power(StrEnum):
    """A power action."""

    ON = "on"
    OFF = "off"
    SHUT_DOWN = "shut-down"
    FREEZE = "freeze"
    THAW = "thaw"


class Bmc(StrEnum):
    """What to do to the BMC."""

    ON = "on"
    OFF = "off"


class Cable(StrEnum):
    """A link action."""

    CUT = "cut"
    HEAL = "heal"


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    for command in (power, freeze, thaw, throttle, link, bmc):
        app.command()(command)


def power(node: MachineName, what: Annotated[Power, typer.Argument(help="What to do.")],
          cluster: ClusterOption = None) -> int:
    """Power a node on, cut its power, shut it down gracefully, or freeze or thaw it.

    Examples: `fournines lab power ctl1 off` · `fournines lab power ctl1 on`
    """
    machine = open_machine(node, cluster)
    match what:
        case Power.ON:
            machine.power_on()
            machine.wait_up()
        case Power.OFF:
            machine.power_off()
        case Power.SHUT_DOWN:
            machine.shut_down()
        case Power.FREEZE:
            machine.freeze()
        case Power.THAW:
            machine.thaw()
    print(f"{node} is {machine.power}")
    return 0


def freeze(node: MachineName, cluster: ClusterOption = None) -> int:
    """Hang a node. It keeps its addresses and connections but stops responding.

    Example: `fournines lab freeze ctl1`
    """
    return power(node, Power.FREEZE, cluster)


def thaw(node: MachineName, cluster: ClusterOption = None) -> int:
    """Resume a frozen node.

    Example: `fournines lab thaw ctl1`
    """
    return power(node, Power.THAW, cluster)


def throttle(node: MachineName,
             percent: Annotated[int, typer.Argument(min=0, max=1000, help="Of one core; 0 for no limit.")],
             cluster: ClusterOption = None) -> int:
    """Limit a node's CPU to simulate an overcommitted hypervisor.

    Examples: `fournines lab throttle ctl1 5` · `fournines lab throttle ctl1 0`
    """
    machine = open_machine(node, cluster)
    machine.throttle(percent)
    print(f"{node} is limited to {percent}% of one core" if percent else f"{node} has no CPU limit")
    return 0


def link(node: MachineName, network: Annotated[str, typer.Argument(metavar="NETWORK", help="A network.")],
         what: Annotated[Cable, typer.Argument(help="What to do.")], cluster: ClusterOption = None) -> int:
    """Cut a node's link to a network, or restore it.

    Examples: `fournines lab link ctl1 replication cut` · `fournines lab link ctl1 replication heal`
    """
    machine = open_machine(node, cluster)
    if network not in machine.networks:
        raise FourninesError(f"{node} has no link to network {network}",
                             hint=f"it has: {', '.join(machine.networks)}")
    if what is Cable.CUT:
        machine.cut(network)
    else:
        machine.heal(network)
    print(f"{node}: the link to {network} is {'up' if machine.has_link(network) else 'down'}")
    return 0


def bmc(what: Annotated[Bmc | None, typer.Argument(help="Start it, or stop it to make fencing fail.")] = None,
        cluster: ClusterOption = None, as_json: Json = False) -> int:
    """Show the lab's Redfish BMC, which fence agents use, and its log of power actions.

    Examples: `fournines lab bmc` · `fournines lab bmc off`
    """
    lab = open_lab(open_cluster(cluster))
    state = lab.status()
    if what is Bmc.ON:
        lab.bmc.start()
    elif what is Bmc.OFF:
        lab.bmc.stop()
    status = lab.bmc.status(tuple(machine.name for machine in state.machines))
    actions = lab.bmc.actions()
    if as_json:
        print(json.dumps({**asdict(status), "actions": [{**asdict(action), "at": action.at.isoformat()}
                                                        for action in actions]}, indent=1))
        return 0
    from fournines.report.cluster.lab_view import show_bmc
    from fournines.report.console import screen

    show_bmc(screen(), status, actions)
    return 0
