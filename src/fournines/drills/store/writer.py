"""Writes a run folder, which has all the evidence for the run's verdict.

    spec.json       the drill, the cluster, its machines, the effective timers and their prediction
    history.jsonl   the clients' requests and their outcomes
    samples.jsonl   each node's VIPs, volumes and quorum views, on its own clock
    timeline.json   the phases, every injection, and the nodes' clock offsets
    observed.json   the fault's effect, the writes read back, each node's state, and the lab host's CPU load
    before.json     the cluster's health; likewise after.json, and during.json if the cluster must not serve
    console-NODE    the end of the target's console
    journal-NODE    the daemons' journals, unless the verdict is kept
    clients.log     the client process's stderr
    command.log     the output of ``drill observe``'s command, if it ran in a terminal
    created.json    where ``drill observe`` may still have resources
    verdict.json    the result, which ``drill judge`` can compute again from the files above
    report.html     the report
    undo.json       the undo, while the fault is present

The folder of a series has its runs' folders, ``series.json``, ``report.html`` and ``junit.xml``.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, is_dataclass
from datetime import UTC, datetime
from pathlib import Path

from fournines.drills.faults.injection import Intervention
from fournines.drills.model.stored import parse
from fournines.drills.observe.environment import Health
from fournines.durable import write_durably
from fournines.errors import DrillError

READABLE = 0o644
SPEC, TIMELINE, OBSERVED, DURING = "spec.json", "timeline.json", "observed.json", "during.json"
VERDICT, REPORT, UNDO = "verdict.json", "report.html", "undo.json"
JUNIT = "junit.xml"


class RunFolder:
    """The folder of one run. Its name is the UTC time and the drill."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @classmethod
    def create(cls, runs: Path, drill: str, now: datetime | None = None) -> RunFolder:
        """A new folder below ``runs``, which is created if necessary."""
        stamp = (now or datetime.now(UTC)).strftime("%Y%m%dT%H%M%SZ")
        for number in range(1, 100):
            path = runs / (f"{stamp}-{drill}" if number == 1 else f"{stamp}-{drill}-{number}")
            try:
                path.mkdir(parents=True)
            except FileExistsError:
                continue
            return cls(path)
        raise FileExistsError(f"{runs} has a hundred runs of this second")

    @property
    def name(self) -> str:
        return self.path.name

    @property
    def stamp(self) -> str:
        """Its time, in lower case."""
        return self.name.split("-")[0].lower()

    @property
    def command_log(self) -> Path:
        return self.path / "command.log"

    @property
    def history(self) -> Path:
        return self.path / "history.jsonl"

    @property
    def samples(self) -> Path:
        return self.path / "samples.jsonl"

    @property
    def clients_log(self) -> Path:
        return self.path / "clients.log"

    def write(self, name: str, data: object, *, indent: int | None = 1) -> None:
        """Write ``data`` as JSON. Dataclasses become objects, and other types text.

        ``indent=None`` writes one line.
        """
        text = json.dumps(data, indent=indent, default=_plain, ensure_ascii=False)
        write_durably(self.path / name, text.encode() + b"\n", READABLE)

    def write_health(self, name: str, health: Health) -> None:
        """The findings and probe values of a health check."""
        gone = {node: why.reason for node, why in health.snapshot.gone.items()}
        self.write(name, {"findings": [finding.as_data() for finding in health.findings],
                          "values": _with_text_keys(health.snapshot.values), "gone": gone})

    def write_console(self, node: str, text: str) -> None:
        """The end of a console log."""
        write_durably(self.path / f"console-{node}.log", text.encode(errors="replace"), READABLE)

    def write_journal(self, node: str, text: str) -> None:
        """A node's journal, readable only by the owner as on the node."""
        write_durably(self.path / f"journal-{node}.log", text.encode(errors="replace"))

    def arm(self, undos: Sequence[Intervention]) -> None:
        """Record the undos durably before the injection, for the next run if this one is killed.

        They are data, never code.
        """
        self.write(UNDO, undos)

    def disarm(self) -> None:
        """Record that the fault has been undone."""
        (self.path / UNDO).unlink(missing_ok=True)


def armed(runs: Path) -> dict[Path, tuple[Intervention, ...]]:
    """The pending undos of killed runs below ``runs``, also within a series, by run folder.

    Older versions wrote one undo instead of a list. Raises ``DrillError`` for an invalid file.
    """
    found = {}
    for path in sorted((*runs.glob(f"*/{UNDO}"), *runs.glob(f"*/*/{UNDO}"))):
        try:
            written = json.loads(path.read_text())
            undos = written if isinstance(written, list) else [written]
            found[path.parent] = tuple(parse(Intervention, undo) for undo in undos)
        except ValueError as problem:
            raise DrillError(f"{path} is not a valid undo: {problem}",
                             hint="undo the fault yourself, then remove the file") from None
    return found


def broken_by(run: Path) -> tuple[str, bool] | None:
    """The name of a run's cluster, and whether it was a lab. None if that is unknown."""
    try:
        spec = json.loads((run / SPEC).read_text())
        return str(spec["cluster"]["name"]), bool(spec["machines"])
    except (OSError, ValueError, KeyError, TypeError):
        return None


def _with_text_keys(value: object) -> object:
    """JSON refuses a key such as a tuple, and ``default`` is not asked about keys."""
    if is_dataclass(value) and not isinstance(value, type):
        value = asdict(value)
    if isinstance(value, Mapping):
        return {str(key): _with_text_keys(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_with_text_keys(item) for item in value]
    return value


def _plain(value: object) -> object:
    if is_dataclass(value) and not isinstance(value, type):
        return asdict(value)
    if isinstance(value, set | frozenset):
        return sorted(value, key=str)
    if isinstance(value, Mapping):
        return {str(key): item for key, item in value.items()}
    return str(value)
