"""Print a lab's nodes and its BMC."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console
from rich.table import Table
from rich.text import Text

from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, line
from fournines.lab.bmc.control import BmcStatus, PowerAction
from fournines.lab.lab import LabStatus

_POWER = {"on": GOOD, "off": BAD, "frozen": DOUBTFUL, "starting": DOUBTFUL}


def show_lab(console: Console, status: LabStatus) -> None:
    """Print each node's driver, power state, addresses and disconnected links."""
    console.print(line((f"lab {status.name} ", STRONG), "is up" if status.up else "is not up"))
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in ("node", "driver", "power", "addresses", "links down"):
        table.add_column(column, overflow="fold")
    for machine in status.machines:
        addresses = ", ".join(f"{name} {address}" for name, address in machine.addresses.items())
        down = ", ".join(name for name, plugged in machine.links.items() if not plugged)
        table.add_row(machine.name, machine.driver, Text(machine.power, style=_POWER[machine.power]),
                      addresses, Text(down, style=BAD))
    if status.machines:
        console.print(table)
    for name in (machine.name for machine in status.machines if not machine.in_file):
        console.print(line((f"{name} has left the cluster file", DOUBTFUL),
                           f"; its machine stays until: fournines node remove {name}"))
    if status.bmc:
        _show_bmc(console, status.bmc)


def show_bmc(console: Console, status: BmcStatus, actions: Sequence[PowerAction]) -> None:
    """Print how fence agents reach the BMC, and each power action that it received."""
    _show_bmc(console, status)
    for what, value in {"user": status.access.user, "password file": status.password_file,
                        "CA certificate": status.authority_file}.items():
        console.print(line((f"{what} ", QUIET), value), soft_wrap=True)
    if ports := ", ".join(f"{node} {port}" for node, port in status.access.ipmi_ports.items()):
        console.print(line(("IPMI ports ", QUIET), ports))
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in ("at (UTC)", "by", "node", "request", "took", "result"):
        table.add_column(column, overflow="fold")
    for action in actions:
        table.add_row(f"{action.at:%F %T.%f}"[:-3], action.by, action.node, action.asked,
                      f"{action.took_s:.1f} s", action.outcome)
    if actions:
        console.print(table)


def _show_bmc(console: Console, status: BmcStatus) -> None:
    access = status.access
    console.print(line(("BMC ", STRONG), f"https://{access.address}:{access.port}/redfish/v1 ",
                       ("answers", GOOD) if status.running else ("is off", BAD)), soft_wrap=True)
    for node, behaviour in status.behaviours.items():
        console.print(line((f"BMC of {node} ", STRONG), (str(behaviour), BAD)))
