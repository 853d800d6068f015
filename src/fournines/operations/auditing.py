"""Collect configuration from files, cluster files and running nodes, and audit it."""

from __future__ import annotations

import asyncio
import gc
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.bounded import read_limited
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.limits import STORED_BYTES
from fournines.operations.connection import Via, leave
from fournines.operations.context import Opened, open_cluster
from fournines.operations.location.ssh import transports_of_hosts

if TYPE_CHECKING:
    from fournines.audit.cloud import Accepted, Cloud, File, Goal
    from fournines.audit.evaluate import Audit
    from fournines.transport.channel import Transport

CLUSTER_FILES = (".yaml", ".yml")


def audit(*paths: str | Path, hosts: Sequence[str] = (), live: bool = False, sudo: bool = True,
          recover_within: str = "", via: Via = Via.AUTO, ssh_config: Path | None = None,
          formats: Mapping[Path, str] | None = None, baseline: str | Path | None = None) -> Audit:
    """Check configuration against the audit rules. Changes nothing.

    Each path is a node's ``/etc``, a directory with one folder per node, an archive, a single file or a
    cluster file. A cluster file stands for its rendered files or, with ``live``, for the files on its nodes.
    ``hosts`` are ``[USER@]HOST[:PORT]`` to read over SSH; ``sudo`` reads them as root. ``recover_within``
    is the recovery target, such as ``60s``. ``formats`` maps files to their kinds, as ``--format-of`` does.
    The findings in ``baseline``, the JSON output of an earlier audit, are accepted.

    The result has the findings in ``verdicts``; ``fails(severity)`` tells whether any is that severe, or
    nothing could be audited. ``coverage`` accounts for every file.
    """
    from fournines.audit.baseline import with_baseline
    from fournines.audit.evaluate import evaluate

    known = read_baseline(baseline)
    with without_gc():
        cloud = collect_cloud([Path(path) for path in paths], hosts=hosts, live=live, sudo=sudo,
                              recover_within=recover_within, via=via, ssh_config=ssh_config, formats=formats)
        return with_baseline(evaluate(cloud), known)


def read_baseline(path: str | Path | None) -> Counter[str]:
    """Count the fingerprints in a baseline file. Without a file there are none."""
    from fournines.audit.baseline import WRITE_ONE, parse_baseline

    if path is None:
        return Counter()
    try:
        return parse_baseline(read_limited(Path(path), STORED_BYTES), str(path))
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}", hint=WRITE_ONE) from None


def collect_cloud(paths: Sequence[Path], *, hosts: Sequence[str] = (), live: bool = False, sudo: bool = True,
                  recover_within: str = "", via: Via = Via.AUTO, ssh_config: Path | None = None,
                  on_notice: Callable[[str], None] = lambda text: None,
                  formats: Mapping[Path, str] | None = None) -> Cloud:
    """Read what ``audit`` checks. ``on_notice`` is told what will be run on live nodes before it is run."""
    formats = _checked(formats or {})
    paths = [path for path in paths if path not in formats]
    if not paths and not hosts and not formats:
        raise FourninesError("nothing was named that could be audited", hint="fournines audit /etc")
    found = asyncio.run(_live(paths, hosts, live, Via(via), ssh_config, sudo, on_notice))
    return _collected(paths, formats, found, live, recover_within)


def _checked(formats: Mapping[Path, str]) -> dict[Path, str]:
    from fournines.audit.formats import KINDS

    for path, kind in formats.items():
        if kind not in KINDS:
            raise FourninesError(f"{path}: there is no format {kind}",
                                 hint=f"the formats are: {', '.join(KINDS)}")
        if not Path(path).is_file():
            raise FourninesError(f"{path}: there is no such file", hint="state the format of a single file")
    return {Path(path): kind for path, kind in formats.items()}


@contextmanager
def without_gc() -> Iterator[None]:
    """Pause garbage collection. The parsed files have no cycles, and it would take half of the time."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


def _collected(paths: Sequence[Path], formats: Mapping[Path, str], found: Cloud, live: bool,
               recover_within: str) -> Cloud:
    from fournines.audit.cloud import Cloud
    from fournines.audit.collect import collect
    from fournines.audit.inactive import awake

    missing = next((path for path in paths if not path.exists() and not path.is_symlink()), None)
    if missing is not None:
        raise FourninesError(f"{missing}: there is no such file or directory",
                             hint="name what is to be audited")
    declared = {path: open_cluster(path) for path in cluster_files(paths)}
    cloud = collect([path for path in paths if path not in declared], formats)
    rendered = () if live else tuple(file for opened in declared.values() for file in _rendered(opened))
    cloud = awake(cloud + Cloud(rendered, goal=_goal(declared, recover_within), read_at=datetime.now(UTC),
                                accepted=tuple(_accepted(declared))) + found)
    if not (cloud.files or cloud.unread or cloud.skipped):
        raise FourninesError(f"{', '.join(map(str, paths))}: no file of a kind that is audited "
                             f"({len(cloud.other_files)} others were skipped)",
                             hint="name a node's /etc, a directory that holds it, or the files themselves")
    return cloud


def _accepted(declared: Mapping[Path, Opened]) -> Iterator[Accepted]:
    """What the cluster files accept."""
    from fournines.audit.cloud import Accepted

    for path, opened in declared.items():
        for rule, reason in opened.cluster.accepted.items():
            yield Accepted(rule, reason, Place(str(path)))


def _goal(declared: Mapping[Path, Opened], given: str) -> Goal | None:
    """The goal that was given, else the shortest of the cluster files; None without either."""
    from fournines.audit.cloud import Goal
    from fournines.cluster.notation import Wrong, parse_duration

    if given:
        try:
            return Goal(parse_duration(given), "--recover-within")
        except Wrong as wrong:
            raise FourninesError(f"--recover-within {given}: {wrong.what}", hint=wrong.instead) from None
    goals = [Goal(opened.cluster.recovery.recover_within_s, f"recovery.recover_within of {path}")
             for path, opened in declared.items()]
    return min(goals, key=lambda goal: goal.seconds, default=None)


def cluster_files(paths: Sequence[Path]) -> list[Path]:
    """The paths that are cluster files."""
    return [path for path in paths if path.suffix in CLUSTER_FILES and path.is_file()
            and path.name != "proxysql.yaml"]


async def _live(paths: Sequence[Path], hosts: Sequence[str], live: bool, via: Via, ssh_config: Path | None,
                sudo: bool, on_notice: Callable[[str], None]) -> Cloud:
    """What the nodes of cluster files have, with ``--live``, and what single hosts have."""
    from fournines.audit.cloud import Cloud

    transports: dict[str, Transport] = {}
    for path in cluster_files(paths) if live else ():
        opened = open_cluster(path)
        transports |= opened.locate(via, ssh_config).transports(opened.cluster)
    if hosts:
        transports |= transports_of_hosts(hosts, ssh_config, as_root=sudo)
    if not transports:
        return Cloud()
    from fournines.audit.live import collect_live, described
    from fournines.transport.pipe import PipeNode

    on_notice("\n  ".join((f"on {', '.join(transports)}, and nothing else:", *described())))

    nodes = {name: PipeNode(transport) for name, transport in transports.items()}
    try:
        return await collect_live(nodes)
    finally:
        await leave(nodes, transports)


def _rendered(opened: Opened) -> Iterator[File]:
    """The files that the cluster file becomes, with the permissions that they are to have."""
    from fournines.audit.formats import read

    for node, items in opened.blueprint_with_placeholders().files.items():
        for item in items:
            file = read(node, item.path, f"{node}{item.path}", item.content, item.mode)
            if file is not None:
                yield file
