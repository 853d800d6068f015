"""Poll the cluster repeatedly, and serve the results to Prometheus."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from prometheus_client import start_http_server

from fournines.errors import FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import Opened, load
from fournines.operations.inspecting import health
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll, error_line


def polls(opened: Opened, interval_s: float, *, via: Via = Via.AUTO,
          ssh_config: Path | None = None) -> Iterator[Poll]:
    """Poll without end, pausing for ``interval_s`` after each poll. Failed polls are yielded too.

    Each poll reads the cluster file again, so that added and removed nodes are followed. ``Via.AUTO`` is
    decided once: when a lab is taken down, the polls fail instead of moving on to real hosts.
    """
    chosen = opened.locate(via, ssh_config).via

    def forever() -> Iterator[Poll]:
        while True:
            yield _poll(opened, chosen, ssh_config)
            time.sleep(interval_s)

    return forever()


def _poll(first: Opened, via: Via, ssh_config: Path | None) -> Poll:
    began_s = time.monotonic()
    try:
        opened = load(first.site_path)
        if opened.cluster.name != first.cluster.name:
            raise FourninesError(f"{first.file} now describes the cluster {opened.cluster.name}, not "
                                 f"{first.cluster.name}", hint="restart this command to follow it")
        status, checked = health(opened, via=via, ssh_config=ssh_config)
    except (FourninesError, OSError) as problem:
        return Poll(time.time(), time.monotonic() - began_s, error=error_line(problem))
    return Poll(time.time(), time.monotonic() - began_s, status, checked)


@contextmanager
def serving(metrics: Metrics, host: str, port: int) -> Iterator[str]:
    """Serve the metrics from background threads, and yield their URL. Port 0 selects a free port."""
    shown = f"[{host}]" if ":" in host else host
    try:
        server, thread = start_http_server(port, host, metrics.registry)
    except (OSError, UnicodeError) as problem:
        raise FourninesError(f"cannot listen on {shown}:{port}: {getattr(problem, 'strerror', problem)}",
                             hint="give --listen an address of this host and a free port") from None
    try:
        yield f"http://{shown}:{server.server_port}/metrics"
    finally:
        server.shutdown()
        server.server_close()
        thread.join()
