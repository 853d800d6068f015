"""The history of a drill on disk: one JSON object per line, written as things happen.

    {"event": "invoke", "path", "op", "key", "value", "t_intended"}
    {"event": "ok" | "fail" | "unknown", ..., "t_sent", "t_done", "error", "result"?}
    {"event": "received", "path", "value", "t_done"}        a consumer got it, or it was read from the volume
    {"event": "drained", "path", "empty"}                   whether its queue or volume was read to the end
    {"event": "image", "path", "value", "copies", "state"}  an uploaded image at the end of the run
    {"event": "object", "path", "value", "state"}           the same for an object in Swift
    {"event": "pooled", "path", "works", "broken", "silent"}    its idle connections at the end
    {"event": "job", ...}                                   the fields of a ``Job``, whenever they change

Each line is one write, so a killed writer leaves at most one incomplete line. An ``invoke`` without an end is
an operation with an unknown outcome.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from types import TracebackType
from typing import TypeAlias

from fournines.bounded import read_lines
from fournines.drills.clients.operation_table import OperationTable
from fournines.drills.model.jobs import Job
from fournines.drills.model.operation import History, ImageState, Operation, Outcome, Pooled, StoredImage

Event: TypeAlias = Mapping[str, object]
MOST_IN_MEMORY = 100_000   # operations


def invoked(operation: Operation) -> Event:
    """The event of an operation that begins."""
    return {"event": "invoke", "path": operation.path, "op": operation.op, "key": operation.number,
            "value": operation.value, "t_intended": operation.intended_s}


def completed(operation: Operation) -> Event:
    """The event of an operation that has ended."""
    return {**invoked(operation), "event": operation.outcome.value, "t_sent": operation.sent_s,
            "t_done": operation.done_s, "error": operation.error,
            **({"result": operation.result} if operation.result else {})}


def job_of(event: Event) -> Job:
    """The record in a ``job`` event."""
    return Job(str(event["kind"]), int(_number(event["number"])), _number(event["began_s"]),
               str(event["step"]), _number(event["step_began_s"]), str(event["seen"]),
               _maybe(event["ended_s"]), str(event["error"]), _maybe(event["failed_s"]),
               str(event["slowest"]), _number(event["slowest_s"]), str(event["contents"]),
               _number(event.get("throttled_s", 0.0)))


class HistoryWriter:
    """Appends events to a file, each with one unbuffered write."""

    def __init__(self, path: Path) -> None:
        self._descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)

    def write(self, event: Event) -> None:
        self.write_line(json.dumps(event, separators=(",", ":")).encode())

    def write_line(self, line: bytes) -> None:
        """An event that is already JSON, without its newline."""
        os.write(self._descriptor, line + b"\n")

    def close(self) -> None:
        os.fsync(self._descriptor)
        os.close(self._descriptor)

    def __enter__(self) -> HistoryWriter:
        return self

    def __exit__(self, kind: type[BaseException] | None, problem: BaseException | None,
                 trace: TracebackType | None) -> None:
        self.close()


def read(path: Path) -> History:
    """The history in a file. Raises ValueError if a complete line is not an event, or OSError."""
    return from_events(_events(read_lines(path)))


def _events(lines: Iterable[bytes]) -> Iterator[Event]:
    for number, line in enumerate(lines, 1):
        if not line.endswith(b"\n"):
            return   # its writer was killed
        try:
            event = json.loads(line)
        except (ValueError, RecursionError):
            raise ValueError(f"line {number} of the history is not JSON") from None
        if not isinstance(event, dict):
            raise ValueError(f"line {number} of the history is not an event")
        yield event


def from_events(events: Iterable[Event]) -> History:
    """Match each ``invoke`` with its end."""
    table = OperationTable()
    received: dict[str, list[str]] = {}
    drained: dict[str, bool] = {}
    pooled: dict[str, Pooled] = {}
    images: dict[str, StoredImage] = {}
    objects: dict[str, StoredImage] = {}
    jobs: dict[str, Job] = {}
    for event in events:
        match event.get("event"):
            case "invoke" | "ok" | "fail" | "unknown":
                table.put(_operation(event))
            case "received":
                received.setdefault(str(event["path"]), []).append(str(event["value"]))
            case "drained":
                drained[str(event["path"])] = event["empty"] is True
            case "image":
                images[str(event["value"])] = StoredImage(int(_number(event["copies"])),
                                                          ImageState(str(event["state"])))
            case "object":
                objects[str(event["value"])] = StoredImage(1, ImageState(str(event["state"])))
            case "pooled":
                counts = (int(_number(event[name])) for name in ("works", "broken", "silent"))
                pooled[str(event["path"])] = Pooled(*counts)
            case "job":
                job = job_of(event)
                jobs[job.name] = job
            case _:
                continue   # status events of the client process
    operations = table if len(table) > MOST_IN_MEMORY else tuple(table)
    return History(operations, {path: tuple(values) for path, values in received.items()}, drained,
                   pooled, images, objects, tuple(jobs.values()))


def _operation(event: Event) -> Operation:
    ended = event["event"] != "invoke"
    outcome = Outcome(str(event["event"])) if ended else Outcome.UNKNOWN
    return Operation(
        path=str(event["path"]), op=str(event["op"]), number=int(_number(event["key"])),
        value=str(event["value"]), intended_s=_number(event["t_intended"]),
        sent_s=_maybe(event.get("t_sent")), done_s=_maybe(event.get("t_done")), outcome=outcome,
        error=str(event.get("error", "")) if ended else "never ended", result=str(event.get("result", "")))


def _number(value: object) -> float:
    if not isinstance(value, int | float):
        raise ValueError(f"{value!r} in the history is not a number")
    return value


def _maybe(value: object) -> float | None:
    return None if value is None else _number(value)
