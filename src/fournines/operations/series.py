"""Runs several operations as the stages of one."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from fournines.operations.operation import Context, Local, Operation, Stage

_DONE = "done"


async def in_turn(context: Context, operations: Iterable[Operation]) -> list[Stage]:
    """The stages of those that an unfinished run has not completed."""
    stages: list[Stage] = []
    for operation in operations:
        if operation.name not in context.remember(_DONE, list[str]()):
            own = await operation.stages(_context_of(operation, context, is_next=not stages))
            stages += [*(replace(each, title=f"{operation.name}: {each.title}") for each in own),
                       Local(f"{operation.name}: record that it is done", partial(_record, operation.name))]
    return stages


def _context_of(operation: Operation, context: Context, *, is_next: bool) -> Context:
    """Only the next operation checks the cluster, which it may have left unsettled itself. The others begin
    after one that has succeeded."""
    own = copy.copy(context)
    own.remembered = context.remember(operation.name, {})
    if not is_next:
        own.blueprint = replace(context.blueprint, steps=(), invariants=())
    return own


async def _record(name: str, context: Context) -> None:
    context.remember(_DONE, list[str]()).append(name)
