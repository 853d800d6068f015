"""Collect configuration from files, cluster files and running nodes, and audit it."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.api.connection import Via, doors_of, doors_of_hosts, leave
from fournines.api.context import Opened, open_cluster
from fournines.errors import FourninesError
from fournines.findings import Place

if TYPE_CHECKING:
    from fournines.audit.cloud import Accepted, Cloud, File, Goal
    from fournines.audit.judge import Audit
    from fournines.nodes.channel import Door

CLUSTER_FILES = (".yaml", ".yml")


def audit(*paths: str | Path, hosts: Sequence[str] = (), live: bool = False, sudo: bool = True,
          recover_within: str = "", via: Via = Via.AUTO, ssh_config: Path | None = None) -> Audit:
    """Check configuration against the audit rules. Changes nothing.

    Each path is a node's ``/etc``, a directory with one folder per node, an archive, a single file or a
    cluster file. A cluster file stands for its rendered files or, with ``live``, for the files on its nodes.
    ``hosts`` are ``[USER@]HOST[:PORT]`` to read over SSH; ``sudo`` reads them as root. ``recover_within``
    is the recovery target, such as ``60s``.

    The result has the findings in ``verdicts``; ``fails(severity)`` tells whether any is that severe.
    """
    from fournines.audit.judge import judge

    with without_gc():
        return judge(collect_cloud([Path(path) for path in paths], hosts=hosts, live=live, sudo=sudo,
                                   recover_within=recover_within, via=via, ssh_config=ssh_config))


def collect_cloud(paths: Sequence[Path], *, hosts: Sequence[str] = (), live: bool = False, sudo: bool = True,
                  recover_within: str = "", via: Via = Via.AUTO, ssh_config: Path | None = None,
                  on_notice: Callable[[str], None] = lambda text: None) -> Cloud:
    """Read what ``audit`` checks. ``on_notice`` is told what will be run on live nodes before it is run."""
    if not paths and not hosts:
        raise FourninesError("nothing was named that could be audited", hint="fournines audit /etc")
    found = asyncio.run(_live(paths, hosts, live, Via(via), ssh_config, sudo, on_notice))
    return _collected(paths, found, live, recover_within)


@contextmanager
def without_gc() -> Iterator[None]:
    """What is read has no cycles and is kept to the end: to look for garbage would take half of the time."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


def _collected(paths: Sequence[Path], found: Cloud, live: bool, recover_within: str) -> Cloud:
    from fournines.audit.cloud import Cloud
    from fournines.audit.collect import collect
    from fournines.audit.sleeping import awake

    missing = next((path for path in paths if not path.exists() and not path.is_symlink()), None)
    if missing is not None:
        raise FourninesError(f"{missing}: there is no such file or directory",
                             hint="name what is to be audited")
    declared = {path: open_cluster(path) for path in cluster_files(paths)}
    cloud = collect(path for path in paths if path not in declared)
    rendered = () if live else tuple(file for opened in declared.values() for file in _rendered(opened))
    cloud = awake(Cloud((*cloud.files, *rendered, *found.files), (*cloud.unread, *found.unread),
                        _goal(declared, recover_within), datetime.now(UTC), found.asleep,
                        tuple(_accepted(declared))))
    if not cloud.files and not cloud.unread:
        raise FourninesError(f"{', '.join(map(str, paths))}: no file of a kind that is audited",
                             hint="name a node's etc, or a folder that holds it; "
                                  "docs/how-to/audit-a-cluster.md lists the kinds")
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
    return [path for path in paths if path.suffix in CLUSTER_FILES and path.is_file()]


async def _live(paths: Sequence[Path], hosts: Sequence[str], live: bool, via: Via, ssh_config: Path | None,
                sudo: bool, on_notice: Callable[[str], None]) -> Cloud:
    """What the nodes of cluster files have, with ``--live``, and what single hosts have."""
    from fournines.audit.cloud import Cloud

    doors: dict[str, Door] = {}
    for path in cluster_files(paths) if live else ():
        doors |= doors_of(open_cluster(path), via, ssh_config)
    if hosts:
        doors |= doors_of_hosts(hosts, ssh_config, as_root=sudo)
    if not doors:
        return Cloud()
    from fournines.audit.live import collect_live, described
    from fournines.nodes.pipe import PipeNode

    on_notice("\n  ".join((f"on {', '.join(doors)}, and nothing else:", *described())))

    nodes = {name: PipeNode(door) for name, door in doors.items()}
    try:
        return await collect_live(nodes)
    finally:
        await leave(nodes, doors)


def _rendered(opened: Opened) -> Iterator[File]:
    """The files that the cluster file becomes, with the permissions that they are to have."""
    from fournines.audit.formats import read

    for node, items in opened.blueprint_with_placeholders().files.items():
        for item in items:
            file = read(node, item.path, f"{node}{item.path}", item.content, item.mode)
            if file is not None:
                yield file
