"""Keeps the operations of a long run on disk, so that only one path at a time is in memory."""

from __future__ import annotations

import sqlite3
import sys
import weakref
from collections.abc import Iterator
from typing import overload

from fournines.drills.model.operation import IndexedOperations, Operation, Outcome

_SCHEMA = ("CREATE TABLE operations (path, op, number, value, intended_s, sent_s, done_s, outcome, error,"
           " result, PRIMARY KEY (path, number)) WITHOUT ROWID")
_IN_ORDER = "ORDER BY intended_s, path"


class OperationTable(IndexedOperations):
    """A temporary SQLite database, which has a cache of 2 MB. Its file has no name, so none is left."""

    def __init__(self) -> None:
        self._database = sqlite3.connect("", check_same_thread=False)
        self._database.execute(_SCHEMA)
        weakref.finalize(self, self._database.close)

    def put(self, operation: Operation) -> None:
        """Add an operation, or replace the one with its path and number."""
        self._database.execute(
            "REPLACE INTO operations VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            (operation.path, operation.op, operation.number, operation.value, operation.intended_s,
             operation.sent_s, operation.done_s, operation.outcome.value, operation.error, operation.result))

    def of(self, path: str) -> tuple[Operation, ...]:
        return tuple(self._select(f"WHERE path = ? {_IN_ORDER}", path))

    @property
    def paths(self) -> tuple[str, ...]:
        query = "SELECT path FROM operations GROUP BY path ORDER BY MIN(intended_s), path"
        return tuple(path for (path,) in self._database.execute(query))

    def __len__(self) -> int:
        return int(self._database.execute("SELECT COUNT(*) FROM operations").fetchone()[0])

    def __iter__(self) -> Iterator[Operation]:
        return self._select(_IN_ORDER)

    @overload
    def __getitem__(self, index: int) -> Operation: ...

    @overload
    def __getitem__(self, index: slice) -> tuple[Operation, ...]: ...

    def __getitem__(self, index: int | slice) -> Operation | tuple[Operation, ...]:
        if isinstance(index, slice):
            return tuple(self)[index]
        return next(self._select(f"{_IN_ORDER} LIMIT 1 OFFSET ?", range(len(self))[index]))

    def _select(self, clauses: str, *arguments: object) -> Iterator[Operation]:
        rows = self._database.execute(f"SELECT * FROM operations {clauses}", arguments)  # noqa: S608
        for path, op, number, value, intended_s, sent_s, done_s, outcome, error, result in rows:
            yield Operation(sys.intern(path), sys.intern(op), number, value, intended_s, sent_s, done_s,
                            Outcome(outcome), error, result)
