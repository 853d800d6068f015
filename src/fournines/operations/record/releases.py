"""Which OpenStack release each node runs, and how far an upgrade has come. The nodes tell both.

A unit that names a virtual environment runs that release, and any other runs the distribution's packages.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from fournines import layers
from fournines.blueprint.requests import JsonValue, ReadTree, WriteFile
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.cluster.changes.compare import Change
from fournines.cluster.changes.impact import Impact, Kind
from fournines.distros import DISTROS
from fournines.distros.environment import HOME
from fournines.engine import os_release
from fournines.engine.compile import chosen
from fournines.engine.observe import observe_twice
from fournines.engine.status import Status
from fournines.engine.status import status as status_of

if TYPE_CHECKING:
    from fournines.cluster.topology import Cluster
    from fournines.engine.compile import Blueprint
    from fournines.layers.common.lifecycle import Daemon
    from fournines.operations.context import Opened
    from fournines.transport.node import Node

PROBE, RECORD = "node.releases", "/var/lib/fournines/upgrade/record.json"
_UNITS, _DROP_IN = "/etc/systemd/system", ".d/fournines.conf"
_ENVIRONMENT = re.compile(rf"{HOME}/([0-9.]+)-(?:[a-z]+-)?[0-9a-f]+")


@dataclass(frozen=True, slots=True)
class Progress:
    """The record of an unfinished upgrade, on every controller."""

    old: str
    new: str
    is_final: bool = False
    """It has passed the point of no return."""

    @property
    def in_effect(self) -> str:
        """The release that all data belong to."""
        return self.new if self.is_final else self.old

    def request(self) -> WriteFile:
        """What writes it."""
        return WriteFile(RECORD, json.dumps(asdict(self)).encode() + b"\n")


@dataclass(frozen=True, slots=True)
class Running:
    """One node."""

    releases: tuple[str, ...]
    """The releases of its units. None before its first apply, and two while it moves."""
    environments: tuple[str, ...]
    """The services' links that they name. An earlier Fournines wrote the environment itself."""
    progress: Progress | None


def daemons(cluster: Cluster) -> tuple[Daemon, ...]:
    """The units that run OpenStack's code, in the order in which they move."""
    listed: list[Daemon] = []
    for layer in chosen(cluster, layers.LAYERS):
        if layer.lifecycle and (listing := layer.lifecycle().upgrade.daemons):
            listed += listing(cluster)
    final = cluster.platform.release.cannot_return
    return tuple(replace(daemon, can_return=False) if daemon.group in final else daemon for daemon in listed)


def probe(cluster: Cluster, only: Collection[str] | None = None) -> Probe:
    """Reads those units, with their drop-ins: a packaged unit itself is elsewhere."""
    units: dict[str, list[str]] = {}
    for daemon in daemons(cluster):
        for node in daemon.nodes:
            units.setdefault(node, []).append(re.escape(daemon.unit))
    places = (_UNITS, str(PurePosixPath(RECORD).parent))
    requests = {node: ReadTree(places, f"{RECORD}|{_UNITS}/({'|'.join(names)})({re.escape(_DROP_IN)})?")
                for node, names in units.items() if only is None or node in only}
    return Probe(PROBE, requests, partial(_parse, DISTROS[cluster.distro].release))


def _parse(packaged: str, reply: JsonValue) -> Running:
    files = reply.get("files") if isinstance(reply, dict) else None
    if not isinstance(files, dict):
        raise Unreadable("no table of files")
    texts = {path: base64.b64decode(str(each["content"])).decode(errors="replace")
             for path, each in files.items() if isinstance(each, dict)}
    try:
        progress = Progress(**json.loads(texts.pop(RECORD))) if RECORD in texts else None
    except (ValueError, TypeError):
        raise Unreadable(f"{RECORD} is damaged") from None
    named = [_ENVIRONMENT.search(text) for path, text in texts.items()
             if path.removesuffix(_DROP_IN) not in texts.keys() - {path}]
    return Running(tuple(sorted({each[1] if each else packaged for each in named})),
                   tuple(sorted({each[0] for each in named if each})), progress)


def known(snapshot: Snapshot) -> dict[str, Running]:
    """By node, for those that answered."""
    return {node: each for node, each in snapshot.known(PROBE).items() if isinstance(each, Running)}


async def of_controllers(cluster: Cluster, nodes: Mapping[str, Node]) -> Snapshot:
    """They decide the cluster's release. A compute that missed an upgrade catches up in any apply."""
    asked = probe(cluster, [node.name for node in cluster.controllers])
    return await observe_twice(nodes, (asked,), [(node, PROBE) for node in asked.requests])


def progress_of(found: Mapping[str, Running]) -> Progress | None:
    """The furthest that any controller has recorded."""
    return max((each.progress for each in found.values() if each.progress),
               key=lambda each: each.is_final, default=None)


def other_release(found: Mapping[str, Running], release: str) -> str:
    """A release besides this one that some node runs, or an empty string. A node's newest counts, because a
    service that was removed before an upgrade has left its old units behind."""
    return next((name for each in found.values() for name in each.releases[-1:] if name != release), "")


def status(cluster: Cluster, blueprint: Blueprint, snapshot: Snapshot) -> Status:
    """The cluster's status, with each node's release."""
    found = known(snapshot)
    progress, other, left = progress_of(found), other_release(found, cluster.release), ""
    if progress:
        left = (f"the upgrade from {progress.old} to {progress.new} is unfinished, and "
                f"{'cannot' if progress.is_final else 'can still'} be rolled back")
    elif other:
        left = f"the file says release {cluster.release}, but some nodes run {other}"
    return replace(status_of(cluster, blueprint, snapshot), upgrade=left,
                   releases={node: each.releases for node, each in found.items() if each.releases})


async def refused_change(opened: Opened, nodes: Mapping[str, Node]) -> tuple[Change, ...]:
    """What only ``upgrade`` may do. Controllers with another distribution are left to the planner."""
    cluster = opened.cluster
    found = {} if opened.upgrading else known(await of_controllers(cluster, nodes))
    progress, other = progress_of(found), other_release(found, cluster.release)
    if progress:
        # A lost controller must be replaced before the upgrade can go on, in either direction.
        if opened.repairing and cluster.release == progress.in_effect:
            return ()
        back = "" if progress.is_final else ", or return with fournines upgrade --rollback"
        return (Change("release", f"is moving from {progress.old} to {progress.new}", Impact(
            Kind.OPERATION, "that upgrade is unfinished",
            f"write release: {progress.new} and run fournines upgrade{back}"), is_edit=False),)
    if not other or os_release.mismatches(cluster.platform.distro, found, await observe_twice(
            nodes, (os_release.probe(found),), [(node, os_release.PROBE) for node in found])):
        return ()
    can_move = other in cluster.platform.release.upgrades_from
    direction = "past a release" if other < cluster.release else "back"
    return (Change("release", f"changes from {other} to {cluster.release}", Impact(
        Kind.OPERATION, "schemas and services must move in upstream's order" if can_move else
        f"the databases cannot be migrated {direction}", "or run fournines upgrade" if can_move else "")),)
