"""Collect from running nodes, with one batch of requests each that reads files and runs the read-only
commands in ``commands``.

The only other process is the node agent (``python3``, see nodes/agent/), which exits after answering. Nothing
is written on the node.
"""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from fournines.audit.budget import Budget
from fournines.audit.cloud import Cloud, File, Unread
from fournines.audit.commands import COMMANDS, Command
from fournines.audit.formats import PATTERN, by_name, read
from fournines.audit.inactive import awake
from fournines.audit.layouts import BESIDE_ETC, CRON_SPOOL, GENERATED
from fournines.audit.skipping import without_unused
from fournines.blueprint import replies
from fournines.blueprint.requests import Failed, ReadTree, Reply, Run
from fournines.errors import Unreachable
from fournines.transport.node import Node

PATHS = ("/etc", *BESIDE_ETC, *GENERATED, CRON_SPOOL)
TIMEOUT_S = 60.0
COMMAND_TIMEOUT_S = 20.0


def described() -> Iterator[str]:
    """Everything that is done on a node, one line each, so that an administrator can allow exactly that."""
    yield ReadTree(PATHS, PATTERN).describe()
    yield from (Run(command.argv).describe() for command in COMMANDS)


@dataclass(frozen=True, slots=True)
class _Answer:
    """A node's reply. ``failed`` are the commands that failed, with the reason."""

    node: str
    files: tuple[File, ...] = ()
    unread: tuple[Unread, ...] = ()
    failed: tuple[tuple[Command, str], ...] = ()


async def collect_live(nodes: Mapping[str, Node]) -> Cloud:
    """The files and command output of all nodes. An unreachable node is reported as unread."""
    answers = await asyncio.gather(*(_ask(node) for node in nodes.values()))
    files = tuple(file for answer in answers for file in answer.files)
    cloud = awake(without_unused(Cloud(files, tuple(each for answer in answers for each in answer.unread))))
    missed = [Unread(f"{answer.node}:{command.name}", reason) for answer in answers
              for command, reason in answer.failed if _missed(command, answer, cloud)]
    return replace(cloud, unread=(*cloud.unread, *missed))


async def _ask(node: Node) -> _Answer:
    requests = (ReadTree(PATHS, PATTERN),
                *(Run(command.argv, timeout_s=COMMAND_TIMEOUT_S) for command in COMMANDS))
    try:
        tree, *commands = await node.ask(requests, timeout_s=TIMEOUT_S)
    except Unreachable as problem:
        return _Answer(node.name, unread=(Unread(node.name, problem.message),))
    files, unread = _files(node.name, tree)
    failed: list[tuple[Command, str]] = []
    for command, reply in zip(COMMANDS, commands, strict=True):
        if isinstance(reply, Failed):
            failed.append((command, " ".join(reply.reason.split())))
        elif output := replies.stdout(reply):
            file = read(node.name, f"/{command.name}", f"{node.name}:{command.name}", output.encode())
            files += [file] if file is not None else []
    return _Answer(node.name, tuple(files), tuple(unread), tuple(failed))


def _missed(command: Command, answer: _Answer, cloud: Cloud) -> bool:
    """Whether the node has the component that the command reports on. Other nodes need not have the program.
    """
    return (any(command.of(file.path, file.document) for file in cloud.files if file.node == answer.node)
            or any(command.of(each.shown, None) for each in answer.unread))


def _files(node: str, reply: Reply) -> tuple[list[File], list[Unread]]:
    if isinstance(reply, Failed) or not isinstance(reply, dict):
        return [], [Unread(node, reply.reason if isinstance(reply, Failed) else "the reply is malformed")]
    files, refused = reply.get("files"), reply.get("unread")
    found: list[File] = []
    unread: list[Unread] = []
    budget = Budget()
    for path, item in files.items() if isinstance(files, dict) else ():
        if isinstance(item, dict):
            content, mode = base64.b64decode(str(item.get("content", ""))), item.get("mode")
            if refusal := budget.refusal(f"{node}:{path}", content):
                unread.append(refusal)
                continue
            file = read(node, path, f"{node}:{path}", content, mode if isinstance(mode, int) else None)
            found += [file] if file is not None else []
    for path, why in refused.items() if isinstance(refused, dict) else ():
        file = read(node, path, f"{node}:{path}", b"") if by_name(path) else None
        if file is not None:
            found.append(file)
        else:
            unread.append(Unread(f"{node}:{path}", str(why)))
    return found, unread
