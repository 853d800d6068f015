"""The exporter command."""

from __future__ import annotations

import re
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import MaybeFile, SshConfig, ViaOption, duration
from fournines.errors import FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

if TYPE_CHECKING:
    from fournines.report.cluster.poll import Poll

LONGEST_INTERVAL = "5m"
"""The alert FourninesPollStale fires when the last poll is twice as old."""
_ADDRESS = re.compile(r"(?:(?P<host>[\w.-]+)|\[(?P<ipv6>[0-9A-Fa-f:.]+)\]):(?P<port>[0-9]{1,5})", re.ASCII)


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(exporter)


def exporter(file: MaybeFile = None,
             listen: Annotated[str, typer.Option(
                 "--listen", metavar="HOST:PORT",
                 help="Serve on this address, without TLS or authentication.")] = "127.0.0.1:9999",
             interval: Annotated[str, typer.Option(
                 "--interval", metavar="TIME", help="The pause between polls, from 1s to 5m.")] = "60s",
             via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """Serve invariants, role holders, remaining failure tolerance and capacity as Prometheus metrics.

    Polls in the background, so a scrape never waits for the nodes. Changes of health are logged on standard
    error. Runs until Ctrl-C or SIGTERM, then exits with 0.

    Examples: `fournines exporter` · `fournines exporter cluster.yaml --listen 0.0.0.0:9999 --interval 30s`
    """
    from fournines.operations.monitoring import polls, serving
    from fournines.report.cluster.metrics import Metrics

    host, port = _address(listen)
    interval_s = duration("--interval", interval, LONGEST_INTERVAL)
    opened = open_cluster(file)
    results = polls(opened, interval_s, via=via, ssh_config=ssh_config)
    metrics, logged = Metrics(opened.cluster.name), ""
    with until_signal(), serving(metrics, host, port) as url:
        print(f"serving the metrics of {opened.cluster.name} at {url}; Ctrl-C to stop", file=sys.stderr)
        for poll in results:
            metrics.record(poll)
            if (text := _log_line(poll)) != logged:
                print(f"{poll.at} {text}", file=sys.stderr)
                logged = text
    return 0


def _address(typed: str) -> tuple[str, int]:
    match = _ADDRESS.fullmatch(typed)
    if match is None or int(match["port"]) > 65535:
        raise FourninesError(f"--listen {typed!r} is not an address with a port",
                             hint="write HOST:PORT, such as 127.0.0.1:9999, [::1]:9999 or 0.0.0.0:9999")
    return match["host"] or match["ipv6"], int(match["port"])


def _log_line(poll: Poll) -> str:
    from fournines.report.cluster.poll import health_line

    return f"the poll failed: {poll.error}" if poll.status is None else health_line(poll.status, poll.checked)


@contextmanager
def until_signal() -> Iterator[None]:
    """End the block quietly on SIGINT or SIGTERM.

    SIGTERM is turned into SIGINT, on which asyncio cancels a running poll and so closes its connections.
    """
    previous = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    signal.signal(signal.SIGINT, signal.default_int_handler)   # a shell's background jobs ignore it
    signal.signal(signal.SIGTERM, lambda _number, _frame: signal.raise_signal(signal.SIGINT))
    try:
        with suppress(KeyboardInterrupt):
            yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
