"""The tables of ``status`` that show how full the cloud is."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console
from rich.table import Table
from rich.text import Text

from fournines.blueprint.capacity import Capacity, FloatingIpCapacity, PoolCapacity, ZoneCapacity
from fournines.console import DOUBTFUL, QUIET, STRONG, count, line, plain_table

_TITLES = {"VCPU": "vCPUs", "PCPU": "dedicated CPUs", "MEMORY_MB": "memory, GiB", "DISK_GB": "disk, GiB"}
_MIB_PER_GIB, _BYTES_PER_GIB = 1 << 10, 1 << 30


def show_capacity(console: Console, capacity: Capacity) -> None:
    """Print nothing for a part that the cloud lacks."""
    for zone in capacity.zones or ():
        _show_zone(console, zone)
    if capacity.pools:
        console.print(_pools(capacity.pools))
        console.print()
    if capacity.floating_ips:
        console.print(_floating_ips(capacity.floating_ips))
        console.print()
    parts = {"computes": capacity.zones, "Ceph pools": capacity.pools, "floating IPs": capacity.floating_ips}
    if unknown := [title for title, part in parts.items() if part is None]:
        console.print(line(("capacity unknown: ", DOUBTFUL), ", ".join(unknown)))
        console.print()


def _show_zone(console: Console, zone: ZoneCapacity) -> None:
    console.print(line((f"zone {zone.name}", STRONG),
                       f": {zone.in_service} of {count(zone.computes, 'compute')} enabled and up"))
    table = plain_table("resource", "physical", "with overcommit", "used", "free", "free after a loss")
    for each in zone.resources:
        values = (each.physical, each.capacity, each.used, each.free)
        left = _amount(each.name, each.free_after_loss)
        after_loss = line((left, DOUBTFUL if each.free_after_loss < 0 else ""), (f" ({each.largest})", QUIET))
        table.add_row(_TITLES[each.name], *(_amount(each.name, value) for value in values), after_loss)
    console.print(table)
    console.print()


def _amount(resource: str, value: int) -> str:
    return f"{value / _MIB_PER_GIB:,.1f}" if resource == "MEMORY_MB" else f"{value:,}"


def _pools(pools: Sequence[PoolCapacity]) -> Table:
    table = plain_table("Ceph pool", "used, GiB", "free, GiB (shared)")
    for pool in pools:
        table.add_row(Text(pool.name), f"{pool.used_bytes / _BYTES_PER_GIB:,.1f}",
                      f"{pool.free_bytes / _BYTES_PER_GIB:,.1f}")
    return table


def _floating_ips(networks: Sequence[FloatingIpCapacity]) -> Table:
    table = plain_table("floating IPs of", "used", "free")
    for each in networks:
        table.add_row(Text(each.network or each.id), f"{each.used:,}", f"{each.free:,}")
    return table
