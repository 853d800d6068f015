"""Write a support bundle: what someone needs to find a fault without access to the cluster.

It has no configuration file of a node. Those follow from the cluster file and the version.
"""

from __future__ import annotations

import asyncio
import io
import os
import tarfile
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from fournines import __version__
from fournines.blueprint import replies
from fournines.blueprint.requests import Failed, Run
from fournines.durable import PRIVATE_FILE, write_durably
from fournines.engine.verify import Checked
from fournines.engine.wait_healthy import check
from fournines.errors import FourninesError, Refused, Unreachable
from fournines.operations import signals
from fournines.operations.connection import Via, connected
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.logs.entries import Level, printable
from fournines.operations.logs.searching import Query, chosen_nodes, masking, search
from fournines.operations.record.precondition import refuse_outdated_store
from fournines.transport.node import Node

PERIOD = timedelta(days=1)
_ENTRIES = 20_000   # of each journal file
_NODES_AT_ONCE = 8
_JOURNALS = {"journal.log": Level.DEBUG, "warnings.log": Level.WARNING}
_SHELL_COMMANDS = {
    "system.txt": "uname -a; uptime; free -m; df -hl; chronyc tracking",
    "network.txt": "ip address; ip route",
    "units.txt": "systemctl list-units --all --type=service,timer --no-pager",
    "packages.txt": "dpkg-query --show",
    # These daemons write files instead of the journal.
    **{f"{name}.log": f"find /var/log/{name} -name '*.log' -exec tail -v -n 300 {{}} + 2>/dev/null"
       for name in ("ceph", "openvswitch", "ovn", "rabbitmq")}}


@dataclass(frozen=True, slots=True)
class Bundle:
    """A support bundle that has been written."""

    path: Path
    incomplete: Mapping[str, str]
    """The nodes of which something is missing, such as unreachable ones, each with the reason."""


def support_bundle(opened: Opened, path: str | os.PathLike[str], *, since: datetime | None = None,
                   nodes: Collection[str] = (), via: Via = Via.AUTO, ssh_config: Path | None = None,
                   on_notice: Notify = ignore) -> Bundle:
    """Write a new .tar.gz with mode 0600, whole or not at all. The journals begin at ``since``, or a day ago.

    Raises ``Refused`` unless the secret store is the cluster's current one, whose secrets it must mask.
    """
    path, names = Path(path), chosen_nodes(opened.cluster, nodes)
    _refuse_path(path)
    if not opened.secrets_file.exists():
        raise Refused(f"there is no secret store {opened.secrets_file}, so the secrets cannot be masked",
                      hint="fetch it with fournines pull")
    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)
    store, since = opened.store(), since or datetime.now(UTC) - PERIOD
    blueprint, mask = opened.blueprint(store), masking(store)
    query = Query(_ENTRIES, since_s=max(0.0, since.timestamp()))
    content, incomplete, room = io.BytesIO(), {}, asyncio.Semaphore(_NODES_AT_ONCE)

    def refuse_other_store(problem: str) -> None:
        raise Refused(f"the secrets cannot be masked: {problem}")

    async def add_node(archive: tarfile.TarFile, node: Node) -> None:
        async with room:
            files, problem = await _of_node(node, query, mask)
        _add(archive, {f"nodes/{node.name}/{name}": text for name, text in files.items()})
        if problem:
            incomplete[node.name] = problem

    async def run(archive: tarfile.TarFile) -> None:
        async with connected(location, opened.cluster) as connections:
            await refuse_outdated_store(opened, store, connections, location, refuse_other_store)
            on_notice("reading the nodes' journals")
            await asyncio.gather(*(add_node(archive, connections[name]) for name in names))
            on_notice("checking the invariants")
            checked = await check(blueprint, connections, 0.0, paced=location.is_paced(opened.cluster))
        about = [f"Fournines {__version__}", f"written at {datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}",
                 *(f"incomplete: {name}: {problem}" for name, problem in sorted(incomplete.items()))]
        _add(archive, {"about.txt": "\n".join(about), "verify.txt": mask(_verdicts(checked)),
                       "cluster.yaml": mask(opened.file.read_text(encoding="utf-8", errors="replace"))})

    with tarfile.open(fileobj=content, mode="w:gz") as archive:
        signals.run(run(archive), "nothing was written")
    try:
        write_durably(path, content.getvalue())
    except OSError as problem:
        raise FourninesError(f"{path} cannot be written: {problem.strerror}") from None
    return Bundle(path, dict(sorted(incomplete.items())))


def _refuse_path(path: Path) -> None:
    """Before the minutes that the nodes take."""
    if os.path.lexists(path):
        raise Refused(f"{printable(str(path))} exists", hint="remove it, or give another name with --out")
    if not (os.path.isdir(path.parent) and os.access(path.parent, os.W_OK)):
        raise FourninesError(f"{printable(str(path.parent))} is not a directory that you can write to")


def _verdicts(checked: Sequence[Checked]) -> str:
    findings = [each.finding for each in checked if each.finding]
    lines = [f"{each.severity}: {each.summary}\n  {each.detail}" for each in findings]
    return "\n".join((*lines, f"{len(checked) - len(findings)} of {len(checked)} invariants hold"))


async def _of_node(node: Node, query: Query, mask: Callable[[str], str]) -> tuple[dict[str, str], str]:
    """Its masked files by name, and why some are missing or cut short."""
    files, problem = {}, ""
    requests = [Run(("sh", "-c", f"exec 2>&1; {each}"), check=False) for each in _SHELL_COMMANDS.values()]
    try:
        answers = await node.ask(requests)
    except Unreachable as error:
        return {}, mask(error.message_for(node.name))
    for name, reply in zip(_SHELL_COMMANDS, answers, strict=True):
        if isinstance(reply, Failed):
            problem = f"{name}: {mask(reply.reason)}"
        elif text := replies.stdout(reply):
            files[name] = mask(text)
    for name, level in _JOURNALS.items():
        found = await search(node, replace(query, priority=level.priority), mask)
        heading = ["(older entries are left out)"] if found.has_more else []
        files[name] = "\n".join((*heading, *(entry.as_line() for entry in found.entries)))
        if found.problem:
            problem = f"{name}: {found.problem}"
    return files, problem


def _add(archive: tarfile.TarFile, files: Mapping[str, str]) -> None:
    """Control characters are escaped, so the files are safe to print."""
    for name, text in files.items():
        data = "".join(f"{printable(line.expandtabs())}\n" for line in text.splitlines()).encode()
        member = tarfile.TarInfo(f"support-bundle/{name}")
        member.size, member.mode, member.mtime = len(data), PRIVATE_FILE, int(time.time())
        archive.addfile(member, io.BytesIO(data))
