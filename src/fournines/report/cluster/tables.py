"""Tables and lists: findings, invariants, status, timers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from rich.console import Console
from rich.text import Text

from fournines.blueprint import out_for_repair
from fournines.blueprint.contribution import StandbyCopy, StorageReport, StuckResource
from fournines.blueprint.node_names import IN_FULL, name_list
from fournines.blueprint.reasons import listed, of_nodes
from fournines.cluster import sizes
from fournines.cluster.timers import ChainRow, Row
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, plain_table
from fournines.engine.status import Condition, Loss, MembersStatus, SingletonStatus, State, Status
from fournines.engine.verify import UNKNOWN, Checked
from fournines.findings import Finding, Severity, worst_first
from fournines.report.cluster.capacity_view import show_capacity
from fournines.report.cluster.poll import state_words

_SEVERITY = {Severity.ERROR: BAD, Severity.WARNING: DOUBTFUL, Severity.INFO: QUIET}
_STATE = {State.AVAILABLE: GOOD, State.DEGRADED: DOUBTFUL, State.OUTAGE: BAD, State.UNKNOWN: BAD}
_MOST_REASONS, _MOST_STUCK, _MOST_DOWN = 3, 10, 20


def show_findings(console: Console, findings: Iterable[Finding]) -> None:
    """Print each finding with its detail and remedy, most severe first."""
    for finding in worst_first(findings):
        where = f"{finding.where}: " if str(finding.where) else ""
        console.print(line((f"{finding.severity}: ", _SEVERITY[finding.severity]), where, finding.summary))
        if finding.detail:
            console.print(line((f"  {finding.detail}", QUIET)))
        if finding.remedy:
            console.print(line("  hint: ", finding.remedy))


def show_checked(console: Console, checked: Sequence[Checked], *, verbose: bool = False) -> None:
    """Print the invariants that do not hold, errors first. Those with one remedy have one cause, and stand
    together. ``verbose`` also lists those that hold."""
    held = [item for item in checked if item.evaluation.truth]
    for item in held if verbose else ():
        console.print(line(("holds    ", GOOD), item.invariant.name))
    by_remedy: dict[str, list[Checked]] = {}
    for item in sorted(checked, key=lambda each: each.invariant.severity is not Severity.ERROR):
        if not item.evaluation.truth:
            by_remedy.setdefault(item.remedy, []).append(item)
    for remedy, items in by_remedy.items():
        for item, following in zip(items, (*items[1:], None), strict=True):
            console.print(line(_mark(item), item.invariant.name))
            if following is None or following.evaluation.because != item.evaluation.because:
                console.print(line((f"         {item.evaluation.because}", QUIET)))
        console.print(line("         hint: ", remedy))
    console.print(f"{len(held)} of {count(len(checked), 'invariant')} hold")


def _mark(unmet: Checked) -> tuple[str, str]:
    if unmet.evaluation.truth is None:
        return "unknown  ", DOUBTFUL
    return ("fails    ", BAD) if unmet.invariant.severity is Severity.ERROR else ("warning  ", DOUBTFUL)


def show_status(console: Console, status: Status) -> None:
    """Print the status. Long lists of nodes are shortened."""
    console.print(line((status.cluster, STRONG), " ", (state_words(status), _STATE[status.state])))
    gone = list(status.gone.items())
    for node, reason in gone[:IN_FULL]:
        console.print(line((f"{node} is unreachable: ", BAD), reason))
    if rest := gone[IN_FULL:]:
        console.print(line((f"{len(rest)} more unreachable: ", BAD), name_list(node for node, _ in rest)))
    for node, state in status.drained.items():
        console.print(line((f"{node} is {state}", DOUBTFUL), f"; to end that: fournines node resume {node}"))
    for node in status.out_for_repair:
        console.print(line((f"{node} is out for repair", DOUBTFUL),
                           f"; once it is on: fournines node resume {node}"))
    _show_down_servers(console, status)
    _show_releases(console, status)
    _show_unmet(console, status)
    console.print()
    if status.services:
        table = plain_table("service", "for clients")
        for service in status.services:
            table.add_row(service.name, _usable(service))
        console.print(table)
        console.print()
    if status.singletons:
        table = plain_table("role", "held by")
        for singleton in status.singletons:
            table.add_row(singleton.name, _holders(singleton))
        console.print(table)
        console.print()
    table = plain_table("layer", "healthy", "unhealthy", "may still lose")
    for members in status.members:
        table.add_row(members.layer, name_list(members.healthy) or "none", _unhealthy(members),
                      _margin(members))
    console.print(table)
    console.print()
    for storage in status.storage:
        _show_storage(console, storage)
    if status.standby:
        _show_standby(console, status.standby)
    show_capacity(console, status.capacity)
    if status.stuck:
        _show_stuck(console, status.stuck)
    if status.self_tests:
        table = plain_table("standby mechanism", "last successful test", "reported by")
        for self_test in status.self_tests:
            table.add_row(self_test.name, self_test.at or line(("never", BAD)), self_test.by)
        console.print(table)
        console.print()
    _show_losses(console, status.losses)


def _show_down_servers(console: Console, status: Status) -> None:
    if status.down_servers is None:
        console.print(line(("which servers are down is unknown: ", DOUBTFUL), "no database answers"))
        return
    for node in dict.fromkeys(server.node for server in status.down_servers):
        servers = [server for server in status.down_servers if server.node == node]
        may_move = node in status.gone and not all(server.reason for server in servers)
        remedy = f"; to recover them: fournines node evacuate {node}" if may_move else ""
        console.print(line((f"{count(len(servers), 'server')} down on {node}", BAD), remedy))
        for server in servers[:_MOST_DOWN]:
            console.print(line(f"  {server}"))
        if len(servers) > _MOST_DOWN:
            console.print(line((f"  and {len(servers) - _MOST_DOWN} more; see --json", QUIET)))


def _show_standby(console: Console, copies: Sequence[StandbyCopy]) -> None:
    table = plain_table("copy at the standby site", "lag", "allowed")
    for copy in copies:
        lag = ("no copy is known", BAD) if copy.lag_s is None else (
            f"{copy.lag_s:.0f} s", GOOD if copy.lag_s <= copy.max_lag_s else BAD)
        table.add_row(copy.part, line(lag), f"{copy.max_lag_s:g} s")
    console.print(table)
    missing = [pair for copy in copies for pair in copy.not_covered.items()]
    for what, reason in missing[:_MOST_DOWN]:
        console.print(line(("not covered: ", DOUBTFUL), f"{what}: {reason}"))
    if len(missing) > _MOST_DOWN:
        console.print(line((f"  and {len(missing) - _MOST_DOWN} more; see --json", QUIET)))
    console.print()


def _show_stuck(console: Console, stuck: Sequence[StuckResource]) -> None:
    console.print(line((f"{count(len(stuck), 'resource')} stuck", DOUBTFUL),
                       "; see fournines repair --dry-run"))
    for resource in stuck[:_MOST_STUCK]:
        console.print(line(f"  {resource}"))
    if len(stuck) > _MOST_STUCK:
        console.print(line((f"  and {len(stuck) - _MOST_STUCK} more", QUIET)))
    console.print()


def _show_storage(console: Console, storage: StorageReport) -> None:
    if storage.used_bytes is None or storage.size_bytes is None:
        console.print(line((storage.name, STRONG), (": capacity unknown", DOUBTFUL)))
    else:
        used, size = storage.used_bytes / 2**30, storage.size_bytes / 2**30
        console.print(line((storage.name, STRONG), f": {used:,.1f} of {size:,.1f} GiB used with all replicas"
                           f"; the fullest disk is at {storage.fullest_ratio:.0%}"))
        console.print(line("  after the loss of a node: ", {
            True: ("the others have room for its replicas", GOOD),
            False: ("the others lack room for its replicas", DOUBTFUL),
            None: ("its replicas are missing until it returns", QUIET)}[storage.absorbs_node_loss]))
    for check in storage.checks:
        console.print(line((f"  {check.severity}: ", _SEVERITY[check.severity]), str(check)))
    console.print()


def _show_releases(console: Console, status: Status) -> None:
    by_release: dict[tuple[str, ...], list[str]] = {}
    for node, names in status.releases.items():
        by_release.setdefault(names, []).append(node)
    if status.upgrade:
        console.print(line((status.upgrade, DOUBTFUL), "; see fournines upgrade --dry-run"))
    for names, nodes in sorted(by_release.items()):
        console.print(line((f"OpenStack {' and '.join(names)} on {name_list(nodes)}", QUIET)))


def _show_unmet(console: Console, status: Status) -> None:
    """The first reasons, apart from those that the services' table or an unreachable node already gives."""
    in_table = {each.reason for each in status.services}
    shown = [each for each in status.unmet
             if each.reason not in in_table and (each.holds is False or not status.gone)][:_MOST_REASONS]
    for each in shown:
        verdict = ("does not hold: ", BAD) if each.holds is False else (f"{UNKNOWN}: ", DOUBTFUL)
        console.print(line(verdict, each.name))
        console.print(line((f"  {each.reason}", QUIET)))
    for warning in status.warnings:
        if warning.holds is False and warning.name != out_for_repair.NAME:
            console.print(line(("warning, does not hold: ", DOUBTFUL), warning.name))
            console.print(line((f"  {warning.reason}", QUIET)))
    failing = sum(each.holds is False for each in status.unmet)
    counts = {"failing": failing, "unknown": len(status.unmet) - failing,
              "with a warning": len(status.warnings)}
    if summary := ", ".join(f"{number} {what}" for what, number in counts.items() if number):
        console.print(line((f"invariants: {summary}; see fournines verify", QUIET)))


def _usable(service: Condition) -> Text:
    if service.holds:
        return line(("works", GOOD))
    verdict = ("fails: ", BAD) if service.holds is False else ("unknown: ", DOUBTFUL)
    return line(verdict, service.reason)


def _holders(singleton: SingletonStatus) -> Text:
    unknown = f" (unknown: {', '.join(singleton.unknown)})" if singleton.unknown else ""
    if len(singleton.holders) == 1:
        return line((singleton.holders[0], GOOD), (unknown, DOUBTFUL))
    held = f"{', '.join(singleton.holders)} at once{unknown}" if singleton.holders else f"no node{unknown}"
    return line((held, BAD))


def _unhealthy(members: MembersStatus) -> Text:
    return Text("\n".join(listed(of_nodes(members.unhealthy))), style=DOUBTFUL)


def _margin(members: MembersStatus) -> Text:
    if members.margin < 0:
        return line((f"needs {-members.margin} more", BAD))
    return line((f"{members.margin} more", GOOD if members.margin else DOUBTFUL))


def _show_losses(console: Console, losses: Sequence[Loss]) -> None:
    fatal = [loss for loss in losses if loss.stops]
    by_effect: dict[tuple[tuple[str, ...], str], list[str]] = {}
    for loss in fatal:
        by_effect.setdefault((loss.stops, loss.what if len(fatal) <= IN_FULL else ""), []).append(loss.what)
    for (stops, _), lost in by_effect.items():
        which = lost[0] if len(lost) == 1 else f"any of {name_list(lost)}"
        console.print(line(("losing ", DOUBTFUL), f"{which} would stop: {', '.join(stops)}"))
    if not fatal:
        console.print(line(("any one of these may fail: ", GOOD), name_list(loss.what for loss in losses)))


def show_sizes(console: Console, rows: Sequence[sizes.Row]) -> None:
    """Print every size with its reason."""
    for row in rows:
        _show_value(console, row)
    console.print()


def _show_value(console: Console, row: Row | sizes.Row) -> None:
    own = (" (overridden)", DOUBTFUL) if row.overridden else ""
    console.print(line((f"{row.name} ", STRONG), (str(row.value), GOOD), own, (f"  = {row.formula}", QUIET)))
    console.print(line(f"    {row.because}"))


def show_timers(console: Console, rows: Sequence[Row], chains: Sequence[ChainRow]) -> None:
    """Print every timer with its formula and reason, then the predicted recovery time for each failure."""
    for row in rows:
        _show_value(console, row)
        console.print(line((f"    {row.source}", QUIET)))
    console.print()
    table = plain_table("failure", "at least", "at most", "because of")
    for chain in chains:
        table.add_row(chain.name, chain.lower, chain.upper, Text(chain.waits, style=QUIET))
    console.print(table)
