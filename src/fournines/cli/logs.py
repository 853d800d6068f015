"""``fournines logs``, ``support-bundle`` and ``debug``: find out what has happened."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import asdict
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Annotated, TypeAlias

import typer

from fournines.cli.options import (
    DryRun,
    Json,
    JsonOperation,
    MaybeFile,
    SshConfig,
    Verbose,
    ViaOption,
    Yes,
    duration,
)
from fournines.cluster.notation import Wrong, one_line, parse_duration
from fournines.errors import FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.logs.entries import Level, printable

Nodes: TypeAlias = Annotated[list[str] | None, typer.Option(
    "--node", metavar="NODE", help="Only this node. May be repeated.")]
_TIME_HELP = "A time ago, such as 30m, 2h or 7d, or a date in UTC, such as 2026-11-03T14:00."


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    for command in (logs, support_bundle, debug):
        app.command()(command)


def logs(
    file: MaybeFile = None,
    request: Annotated[str | None, typer.Option(
        "--request", metavar="ID", help="Only entries with this request ID.")] = None,
    resource: Annotated[str | None, typer.Option(
        "--resource", metavar="ID", help="Only entries with this ID of a resource, user or project.")] = None,
    text: Annotated[str | None, typer.Option(
        "--text", metavar="TEXT", help="Only entries with this text, in any case. It is no pattern.")] = None,
    services: Annotated[list[str] | None, typer.Option(
        "--service", metavar="NAME", help="Only units whose names begin so, such as nova, nova-api or "
                                          "haproxy. May be repeated.")] = None,
    nodes: Nodes = None,
    level: Annotated[Level, typer.Option("--level", help="Only this level and higher ones.")] = Level.DEBUG,
    since: Annotated[str | None, typer.Option(
        "--since", metavar="TIME", help=f"{_TIME_HELP} Default: the whole journal.")] = None,
    until: Annotated[str | None, typer.Option("--until", metavar="TIME", help="As for --since.")] = None,
    limit: Annotated[int, typer.Option("--limit", metavar="N", help="Print the newest N entries.")] = 200,
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Search the journals of all nodes, and print what matches in the order of time.

    Each API request has an entry with its user, project, method, path and status. Times are UTC, and secrets
    are masked. Exit code 1 if a node could not be searched.

    Examples: `fournines logs --resource 6f1c2a9e --text DELETE` · `fournines logs --request req-0d1f6a9e` ·
    `fournines logs --service nova --level error --since 2h`
    """
    from fournines.cli.work import print_note
    from fournines.operations.logs import searching

    start, end = _time("--since", since), _time("--until", until)
    found = searching.logs(open_cluster(file), request=request, resource=resource, text=text,
                           services=services or (), nodes=nodes or (), level=level, since=start, until=end,
                           limit=limit, via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps(asdict(found), indent=1, default=datetime.isoformat))
    else:
        for entry in found.entries:
            print(entry.as_line())
    if found.truncated:
        print_note(f"these are the newest {limit}; for older entries, use --limit or --until")
    elif not found.entries:
        print_note("no entry matches")
    _name_incomplete(found.incomplete)
    return 1 if found.incomplete else 0


def support_bundle(
    file: MaybeFile = None,
    out: Annotated[Path | None, typer.Option(
        "--out", metavar="FILE", help="The new archive. Default: CLUSTER-support-TIME.tar.gz.")] = None,
    since: Annotated[str, typer.Option("--since", metavar="TIME", help=_TIME_HELP)] = "1d",
    nodes: Nodes = None, as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Write an archive with the cluster file, what verify finds, and each node's logs and state.

    The secrets of the store, tokens, and values that are named like passwords are masked. Names and addresses
    of nodes, users and projects are not. An unreachable node is named, and left out.

    Examples: `fournines support-bundle` · `fournines support-bundle --since 2h --node cmp1 --out case.tar.gz`
    """
    from fournines.cli.work import print_note
    from fournines.operations.logs import bundle

    start, opened = _time("--since", since), open_cluster(file)
    path = out or Path(f"{opened.cluster.name}-support-{datetime.now(UTC):%Y%m%dT%H%M%SZ}.tar.gz")
    written = bundle.support_bundle(opened, path, since=start, nodes=nodes or (), via=via,
                                    ssh_config=ssh_config, on_notice=print_note)
    _name_incomplete(written.incomplete)
    print(json.dumps(asdict(written), indent=1, default=str) if as_json else printable(str(written.path)))
    return 0


def debug(
    service: Annotated[str, typer.Argument(metavar="SERVICE", help="An OpenStack service, such as nova.")],
    file: MaybeFile = None,
    period: Annotated[str | None, typer.Option(
        "--for", metavar="TIME", help="How long, up to 24h. Default: 15m.")] = None,
    off: Annotated[bool, typer.Option("--off", help="Turn it off now.")] = False,
    nodes: Nodes = None, dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False,
    via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False,
) -> int:
    """Turn on the debug logging of a service for a while, without a restart.

    It ends by itself. Tokens and passwords are masked before they reach the journal. Read the messages with
    `fournines logs --service SERVICE`.

    Examples: `fournines debug neutron` · `fournines debug nova --for 1h --node cmp1` ·
    `fournines debug nova --off`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.logs import debugging

    if off and period is not None:
        raise FourninesError("--off and --for cannot be combined", hint="give only one of them")
    for_s = debugging.DEFAULT_S if period is None else duration("--for", one_line(period), "24h")
    operation = debugging.debug(service, for_s=0 if off else for_s, nodes=nodes or ())
    return run_operation(open_cluster(file), operation, dry_run=dry_run, yes=yes, as_json=as_json, via=via,
                         ssh_config=ssh_config, verbose=verbose)


def _time(option: str, typed: str | None) -> datetime | None:
    if typed is None:
        return None
    try:
        if re.match(r"\d{4}-", typed):
            given = datetime.fromisoformat(typed)
            return given if given.tzinfo else given.replace(tzinfo=UTC)
        if re.fullmatch(r"\d+d", typed):
            return datetime.now(UTC) - timedelta(days=int(typed[:-1]))
        return datetime.now(UTC) - timedelta(seconds=parse_duration(typed))
    except (Wrong, ValueError, OverflowError):
        raise FourninesError(f'{option} is "{one_line(typed)}", which is not a time',
                             hint=_TIME_HELP) from None


def _name_incomplete(problems: Mapping[str, str]) -> None:
    from fournines.cli.work import print_note

    for node, problem in problems.items():
        print_note(printable(f"incomplete: {node}: {problem}"))
