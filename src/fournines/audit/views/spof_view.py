"""Print single points of failure with their remedies, and the pairs that must not fail together."""

from __future__ import annotations

from rich.console import Console

from fournines.audit.spof.analysis import WeakPoints
from fournines.audit.spof.model import HYPERVISORS, VIP
from fournines.audit.spof.state import Impact
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line


def show_weak_points(console: Console, name: str, found: WeakPoints) -> None:
    """Single failures first, then pairs, then the totals."""
    services = [service.name for service in found.model.services]
    for single in found.singles:
        (component,) = single.cut.components
        console.print(line((f"{component} fails", BAD),
                           f": {effect(single.cut.outcome, single.cut.services, len(services))}"))
        if single.remedy is None:
            console.print(line(("  no single change removes this point of failure", QUIET)))
        else:
            console.print(line("  cheapest remedy: ", (single.remedy.what, GOOD), (
                f"; it removes {count(single.remedy.cured, 'single point')} of failure", QUIET)))
    for pairs in found.pairs:
        console.print(line(("two components from different lines fail", DOUBTFUL),
                           f": {effect(pairs.outcome, pairs.services, len(services))}"))
        for components in pairs.lines:
            console.print(line((f"  {', '.join(map(str, components))}", QUIET)))
    if HYPERVISORS in services:
        console.print(line(("not counted: an instance stops when its own compute node fails", QUIET)))
    for kind in found.unsaid:
        console.print(line((f"not analysed: no node has {kind}: NAME in the cluster file", DOUBTFUL)))
    console.print(line((name, STRONG), f": {count(len(found.singles), 'single point')} of failure and "
                       f"{count(len(found.pairs), 'group')} of failing pairs, among "
                       f"{count(len(found.model.components), 'component')} and "
                       f"{count(len(services), 'service')}"))


def effect(impact: Impact, services: tuple[str, ...], total: int = 0) -> str:
    """An impact and the affected services, in words. ``total`` is the number of all services."""
    names = ", ".join("the VIP" if name == VIP else name for name in services)
    return f"{impact.label} ({'all services' if len(services) == total else names})"
