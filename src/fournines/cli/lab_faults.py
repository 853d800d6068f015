"""The ``fournines lab`` commands that inject a fault by hand: power, CPU, links, disks, clocks and BMCs."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from enum import StrEnum
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.lab import MachineName, open_lab, open_machine
from fournines.cli.options import ClusterOption, Json, duration
from fournines.errors import FourninesError
from fournines.operations.context import open_cluster

if TYPE_CHECKING:
    from fournines.blueprint.volumes import MirroredVolume, SharedVolume
    from fournines.cluster.topology import Cluster
    from fournines.lab.bmc.behaviour import Behaviour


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
    SLOW = "slow"
    SILENT = "silent"
    READ_ONLY = "read-only"
    MISWIRED = "miswired"
    NORMAL = "normal"


class LinkAction(StrEnum):
    """A link action."""

    CUT = "cut"
    HEAL = "heal"


class DiskFault(StrEnum):
    """What happens to a disk."""

    STALL = "stall"
    REPLACE = "replace"
    SWAP = "swap"
    PULL = "pull"
    INSERT = "insert"


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    for command in (power, freeze, thaw, throttle, link, delay, disk, clock, bmc):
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


def link(node: MachineName,
         network: Annotated[str, typer.Argument(metavar="NETWORK", help="A network, or a member of a bond.")],
         what: Annotated[LinkAction, typer.Argument(help="What to do.")],
         cluster: ClusterOption = None) -> int:
    """Cut a node's link to a network, or restore it.

    Examples: `fournines lab link ctl1 replication cut` · `fournines lab link ctl1 replication heal` ·
    `fournines lab link vm1 bond0p1 cut`
    """
    machine = open_machine(node, cluster)
    _check_link(node, machine.links, network)
    if what is LinkAction.CUT:
        machine.cut(network)
    else:
        machine.heal(network)
    print(f"{node}: the link to {network} is {'up' if machine.has_link(network) else 'down'}")
    return 0


def delay(node: MachineName, network: Annotated[str, typer.Argument(metavar="NETWORK", help="A network.")],
          milliseconds: Annotated[int, typer.Argument(min=0, max=60000, help="0 for no delay.")],
          cluster: ClusterOption = None) -> int:
    """Delay the packets that a node sends on a network. The node needs its own kernel.

    Examples: `fournines lab delay node1 replication 200` · `fournines lab delay node1 replication 0`
    """
    faults = open_lab(open_cluster(cluster)).faults(node)
    _check_link(node, faults.machine.networks, network)
    faults.delay(network, milliseconds)
    print(f"{node}: packets on {network} are delayed by {milliseconds} ms")
    return 0


def disk(node: MachineName,
         volume: Annotated[str, typer.Argument(metavar="VOLUME", help=(
             "A DRBD resource, a SAN volume, or a device of the cluster file."))],
         what: Annotated[DiskFault, typer.Argument(help="What happens to its disk.")],
         time: Annotated[str, typer.Option("--for", metavar="TIME", help="For stall: how long.")] = "",
         other: Annotated[str, typer.Option("--with", metavar="VOLUME", help="For swap: the other.")] = "",
         cluster: ClusterOption = None) -> int:
    """Stall a volume's writes, replace its disk with a blank one, or swap two disks on one node.

    `stall` needs the node that has the volume mounted. `replace` and `swap` need the node to be off. On a
    virtual machine, `pull` removes a disk at any time, `insert` adds a blank one in its place, and the system
    disk is /dev/sda.

    Examples: `fournines lab disk node1 mysql stall --for 15s` · `fournines lab disk node2 mysql replace` ·
    `fournines lab disk node2 mysql swap --with rabbitmq` · `fournines lab disk vm1 /dev/sdb pull`
    """
    if bool(time) != (what is DiskFault.STALL) or bool(other) != (what is DiskFault.SWAP):
        raise FourninesError("stall goes with --for, and swap with --with",
                             hint="see fournines lab disk --help")
    opened = open_cluster(cluster)
    path, faults = _disk(opened.cluster, volume), open_lab(opened).faults(node)
    match what:
        case DiskFault.STALL:
            faults.stall(_volume(opened.cluster, volume).mount, duration("--for", time, "10m"))
            print(f"{node}: writes to {volume} stalled for {time}, and have resumed")
        case DiskFault.SWAP:
            faults.swap_disks(path, _disk(opened.cluster, other))
            print(f"{node}: the disks of {volume} and {other} are swapped")
        case DiskFault.PULL:
            faults.pull_disk(path)
            print(f"{node}: {path} is removed")
        case DiskFault.REPLACE | DiskFault.INSERT:
            (faults.insert_disk if what is DiskFault.INSERT else faults.replace_disk)(path)
            print(f"{node}: {path} is blank")
    return 0


def clock(node: MachineName, time: Annotated[str, typer.Argument(metavar="TIME", help="How far it jumps.")],
          back: Annotated[bool, typer.Option("--back", help="Jump backwards.")] = False,
          cluster: ClusterOption = None) -> int:
    """Make a node's clock jump. The node needs its own kernel, so the lab host's clock never changes.

    Examples: `fournines lab clock node1 2m` · `fournines lab clock node1 2m --back`
    """
    seconds = duration("TIME", time, "8760h")
    open_lab(open_cluster(cluster)).faults(node).jump_clock(-seconds if back else seconds)
    print(f"{node}: the clock jumped {time} {'back' if back else 'ahead'}")
    return 0


def bmc(what: Annotated[Bmc | None, typer.Argument(help="Start it, stop it, or set its behaviour.")] = None,
        node: Annotated[str, typer.Option("--node", metavar="NODE",
                                          help="Set the behaviour of this node's BMC only.")] = "",
        delay: Annotated[str, typer.Option("--delay", metavar="TIME",
                                           help="For slow: how long each power action takes.")] = "",
        to: Annotated[str, typer.Option("--to", metavar="NODE",
                                        help="For miswired: the machine that it controls instead.")] = "",
        cluster: ClusterOption = None, as_json: Json = False) -> int:
    """Show the lab's BMC, which fence agents use, and its log of power actions; or make it fail.

    An `off` BMC refuses connections, and a `silent` one never answers. Faults add up until `normal`.

    Examples: `fournines lab bmc` · `fournines lab bmc off` · `fournines lab bmc slow --delay 5s` ·
    `fournines lab bmc miswired --node node1 --to node2` · `fournines lab bmc normal`
    """
    _check_options(what, node, delay, to)
    delay_s = duration("--delay", delay, "5m") if delay else 0.0
    lab = open_lab(open_cluster(cluster))
    names = tuple(machine.name for machine in lab.status().machines)
    if what is Bmc.ON:
        lab.bmc.start()
    elif what is Bmc.OFF:
        lab.bmc.stop()
    elif what is not None:
        chosen, other = (lab.machine(node).name,) if node else names, to and lab.machine(to).name
        now = lab.bmc.behaviours
        lab.bmc.behave({name: _changed(now.get(name), what, delay_s, other) for name in chosen})
    status = lab.bmc.status(names)
    actions = lab.bmc.actions()
    if as_json:
        print(json.dumps({**asdict(status), "actions": [{**asdict(action), "at": action.at.isoformat()}
                                                        for action in actions]}, indent=1))
        return 0
    from fournines.console import screen
    from fournines.report.cluster.lab_view import show_bmc

    show_bmc(screen(), status, actions)
    return 0


def _check_link(node: str, links: tuple[str, ...], network: str) -> None:
    if network not in links:
        raise FourninesError(f"{node} has no link to network {network}", hint=f"it has: {', '.join(links)}")


def _disk(cluster: Cluster, name: str) -> str:
    return name if name.startswith("/dev/") else _volume(cluster, name).disk


def _volume(cluster: Cluster, name: str) -> MirroredVolume | SharedVolume:
    from fournines.blueprint.volumes import MirroredVolume, SharedVolume, volume_named

    found = volume_named(cluster, name)
    if not isinstance(found, MirroredVolume | SharedVolume):
        raise FourninesError(f"the cluster {cluster.name} has no volume {name}",
                             hint="use a name from layers.storage.resources or layers.san.volumes")
    return found


def _check_options(what: Bmc | None, node: str, delay: str, to: str) -> None:
    if bool(delay) != (what is Bmc.SLOW):
        raise FourninesError("slow and --delay go together", hint="fournines lab bmc slow --delay 5s")
    if bool(to) != (what is Bmc.MISWIRED) or (to and node in ("", to)):
        raise FourninesError("miswired goes with --node, and --to with another node",
                             hint="fournines lab bmc miswired --node node1 --to node2")
    if node and what in (None, Bmc.ON, Bmc.OFF):
        raise FourninesError("--node needs a behaviour, because one process serves all nodes",
                             hint=f"to disable one BMC: fournines lab bmc silent --node {node}")


def _changed(before: Behaviour | None, what: Bmc, delay_s: float, to: str) -> Behaviour:
    from fournines.lab.bmc.behaviour import NORMAL

    before = before or NORMAL
    return {Bmc.SLOW: replace(before, delay_s=delay_s), Bmc.SILENT: replace(before, silent=True),
            Bmc.READ_ONLY: replace(before, read_only=True), Bmc.MISWIRED: replace(before, attached_to=to),
            Bmc.NORMAL: NORMAL}[what]
