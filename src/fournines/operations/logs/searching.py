"""Search the journals of all nodes, and merge what they have by time."""

from __future__ import annotations

import asyncio
import base64
import json
import re
import zlib
from collections.abc import Callable, Collection, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from fournines.blueprint import replies
from fournines.blueprint.node_names import name_list
from fournines.blueprint.requests import NODE_PYTHON, Failed, Run
from fournines.blueprint.scripts import source
from fournines.cluster.notation import one_line
from fournines.cluster.secrets import SecretStore
from fournines.cluster.topology import Cluster
from fournines.errors import FourninesError, Unreachable
from fournines.on_node.host.search_journal import VARIABLE
from fournines.on_node.openstack.service_log import without_secrets
from fournines.operations import signals
from fournines.operations.connection import Via, connected
from fournines.operations.context import Opened
from fournines.operations.logs.entries import Entry, Level, Logs
from fournines.transport.node import Node

LIMIT, MOST_ENTRIES = 200, 10_000
_SEARCH_S = 120
_EPOCH = datetime.fromtimestamp(0, UTC)
_LONGEST_TERM = 500
_REQUEST = re.compile(r"(req-)?[0-9a-f-]{8,36}", re.IGNORECASE)
_RESOURCE = re.compile(r"[0-9a-f-]{8,64}", re.IGNORECASE)
_CUT_SHORT = {"size": "its older entries did not fit into one reply",
              "time": f"its older entries were not searched within {_SEARCH_S} s"}


@dataclass(frozen=True, slots=True)
class Query:
    """on_node/host/search_journal.py describes the fields."""

    limit: int
    terms: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    priority: int = Level.DEBUG.priority
    since_s: float | None = None
    until_s: float | None = None
    timeout_s: int = _SEARCH_S


@dataclass(frozen=True, slots=True)
class Found:
    """One node's answer."""

    entries: tuple[Entry, ...] = ()
    """Oldest first."""
    services: tuple[str, ...] = ()
    has_more: bool = False
    problem: str = ""


def logs(opened: Opened, *, request: str | None = None, resource: str | None = None, text: str | None = None,
         services: Collection[str] = (), nodes: Collection[str] = (), level: Level = Level.DEBUG,
         since: datetime | None = None, until: datetime | None = None, limit: int = LIMIT,
         via: Via = Via.AUTO, ssh_config: Path | None = None) -> Logs:
    """The newest ``limit`` entries that meet every condition, with secrets masked.

    ``request`` and ``resource`` are IDs, and ``text`` is any part of a message. A service is the beginning of
    a unit's name, such as ``nova`` or ``nova-api``. A node that cannot be searched raises nothing: check the
    result's ``incomplete``.
    """
    if not 1 <= limit <= MOST_ENTRIES:
        raise FourninesError(f"the limit is {limit}", hint=f"give a number from 1 to {MOST_ENTRIES}")
    since_s, until_s = (None if each is None else max(0.0, each.timestamp()) for each in (since, until))
    if since_s is not None and until_s is not None and since_s > until_s:
        raise FourninesError("the period ends before it begins", hint="swap --since and --until")
    query = Query(limit, _terms(request, resource, text), tuple(services), Level(level).priority, since_s,
                  until_s)
    location, names = opened.locate(via, ssh_config), chosen_nodes(opened.cluster, nodes)
    mask = masking(opened.store())

    async def run() -> list[Found]:
        async with connected(location, opened.cluster) as connections:
            return await asyncio.gather(*(search(connections[name], query, mask) for name in names))

    return _merged(dict(zip(names, signals.run(run(), ""), strict=True)), query)


def _terms(request: str | None, resource: str | None, text: str | None) -> tuple[str, ...]:
    if request is not None and not _REQUEST.fullmatch(request):
        raise FourninesError(f'"{one_line(request)}" is not the ID of a request',
                             hint="give the req-… of an error or of the header X-OpenStack-Request-ID")
    if resource is not None and not _RESOURCE.fullmatch(resource):
        raise FourninesError(f'"{one_line(resource)}" is not the ID of a resource',
                             hint="give its UUID, or search for a name with --text")
    if text is not None and not (0 < len(text) <= _LONGEST_TERM and text.isprintable()):
        raise FourninesError(f'cannot search for "{one_line(text)}"',
                             hint=f"give 1 to {_LONGEST_TERM} printable characters")
    return tuple(term for term in (request, resource, text) if term)


def chosen_nodes(cluster: Cluster, names: Collection[str]) -> list[str]:
    """Those nodes in the file's order, or all. Raises ``FourninesError`` for an unknown one."""
    known = [node.name for node in cluster.nodes]
    for name in names:
        if name not in known:
            raise FourninesError(f'{cluster.name} has no node "{one_line(name)}"',
                                 hint=f"it has: {name_list(known)}")
    return [name for name in known if name in names or not names]


def masking(store: SecretStore) -> Callable[[str], str]:
    """Masks the store's secrets, and whatever looks like one of a tenant."""
    return lambda text: without_secrets(store.mask(text))


async def search(node: Node, query: Query, mask: Callable[[str], str]) -> Found:
    """What one node has."""
    request = Run((*NODE_PYTHON, "-"), stdin=source("host", "search_journal.py"),
                  env={VARIABLE: json.dumps(asdict(query))}, timeout_s=query.timeout_s + 60)
    try:
        [reply] = await node.ask([request])
    except Unreachable as problem:
        return Found(problem=mask(problem.message_for(node.name)))
    if isinstance(reply, Failed):
        return Found(problem=mask(reply.reason))
    # Masking a whole journal takes seconds, which must not hold up the other nodes or Ctrl-C.
    return await asyncio.to_thread(_parse, node.name, replies.stdout(reply), mask)


def _parse(node: str, output: str, mask: Callable[[str], str]) -> Found:
    printed, entries = json.loads(output), []
    for line in reversed(zlib.decompress(base64.b64decode(printed["entries"])).splitlines()):
        time_us, unit, priority, message = json.loads(line)
        time = _EPOCH + timedelta(microseconds=time_us)
        entries.append(Entry(time, node, unit, Level.of(priority), mask(message)))
    return Found(tuple(entries), tuple(printed["services"]), printed["ended"] == "limit",
                 _CUT_SHORT.get(printed["ended"], ""))


def _merged(by_node: dict[str, Found], query: Query) -> Logs:
    incomplete = {name: found.problem for name, found in by_node.items() if found.problem}
    if not incomplete:
        _refuse_unknown(query.services, by_node.values())
    entries = [entry for found in by_node.values() for entry in found.entries]
    entries.sort(key=lambda entry: entry.time)
    truncated = len(entries) > query.limit or any(found.has_more for found in by_node.values())
    return Logs(tuple(entries[-query.limit:]), truncated, incomplete)


def _refuse_unknown(services: Sequence[str], answers: Collection[Found]) -> None:
    """A misspelled name would look like a service without errors."""
    for service in services:
        if not any(service in found.services for found in answers):
            raise FourninesError(f'no journal of these nodes has a service "{one_line(service)}"',
                                 hint="give the beginning of a unit's name, such as nova or haproxy")
