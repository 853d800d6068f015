"""The folder of a run: everything its verdict rests on, written as it becomes known.

    spec.json       the drill, the cluster, what its machines are, the timers in force and what they foresee
    history.jsonl   what clients asked and were answered
    samples.jsonl   which node held the address, as the nodes saw it, in the time of their own clocks
    timeline.json   when what happened, every fault that was made, and the clocks of the nodes compared with
                    that of the clients
    observed.json   what was seen of the fault, what every node had of the clients' writes at the end,
                    what was on it before and after, and how busy a lab's computer was
    before.json     the cluster before, and after.json after; during.json where the fault lets nobody serve
    console-NODE    the end of what the target wrote to its console
    journal-NODE    what the engines wrote into their journals, where the promise was not seen kept
    clients.log     what the clients' process complained of
    verdict.json    the result, which follows from what is above and can be found anew (``drill judge``)
    report.html     all of it for people
    undo.json       while the fault is there: what takes it away again

The folder of a series has those of its runs in it, its ``series.json``, ``report.html`` and ``junit.xml``.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, is_dataclass
from datetime import UTC, datetime
from pathlib import Path

from fournines.drills.faults.injection import Intervention, from_data
from fournines.drills.observe.environment import Health
from fournines.durable import write_durably
from fournines.errors import DrillError

READABLE = 0o644
SPEC, TIMELINE, OBSERVED, DURING = "spec.json", "timeline.json", "observed.json", "during.json"
VERDICT, REPORT, UNDO = "verdict.json", "report.html", "undo.json"
JUNIT = "junit.xml"


class RunFolder:
    """``name`` is the run's: UTC time and drill."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @classmethod
    def create(cls, runs: Path, drill: str, now: datetime | None = None) -> RunFolder:
        """A new folder below ``runs``, which is made where it is missing."""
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
    def history(self) -> Path:
        return self.path / "history.jsonl"

    @property
    def samples(self) -> Path:
        return self.path / "samples.jsonl"

    @property
    def clients_log(self) -> Path:
        return self.path / "clients.log"

    def write(self, name: str, data: object, *, indent: int | None = 1) -> None:
        """``data`` as JSON; dataclasses become objects, what JSON does not know becomes text. With ``indent``
        None in one line, for what is long and nobody reads."""
        text = json.dumps(data, indent=indent, default=_plain, ensure_ascii=False)
        write_durably(self.path / name, text.encode() + b"\n", READABLE)

    def write_health(self, name: str, health: Health) -> None:
        """What the cluster looked like."""
        gone = {node: why.reason for node, why in health.snapshot.gone.items()}
        self.write(name, {"findings": [finding.as_data() for finding in health.findings],
                          "values": {node: dict(values) for node, values in health.snapshot.values.items()},
                          "gone": gone})

    def write_console(self, node: str, text: str) -> None:
        """The end of a console log."""
        write_durably(self.path / f"console-{node}.log", text.encode(errors="replace"), READABLE)

    def write_journal(self, node: str, text: str) -> None:
        """What its engines said; for its reader alone, as on the node."""
        write_durably(self.path / f"journal-{node}.log", text.encode(errors="replace"))

    def arm(self, undos: Sequence[Intervention]) -> None:
        """Write down, durably and before the faults, what takes them away: whoever comes after a killed
        runner finds it. Data, never code."""
        self.write(UNDO, [undo.as_data() for undo in undos])

    def disarm(self) -> None:
        """The fault is gone."""
        (self.path / UNDO).unlink(missing_ok=True)


def armed(runs: Path) -> dict[Path, tuple[Intervention, ...]]:
    """Faults that a killed runner has left, in a run below ``runs`` or below a series there: run folder ->
    what takes them away. Earlier versions knew one fault at a time. Raises ``DrillError`` where such a file
    is not what ``arm`` wrote."""
    found = {}
    for path in sorted((*runs.glob(f"*/{UNDO}"), *runs.glob(f"*/*/{UNDO}"))):
        try:
            written = json.loads(path.read_text())
            found[path.parent] = tuple(map(from_data, written if isinstance(written, list) else [written]))
        except (ValueError, KeyError, TypeError, AttributeError) as problem:
            raise DrillError(f"{path} does not say how to heal: {problem}",
                             hint="repair what is broken ('fournines status'), remove the file") from None
    return found


def broken_by(run: Path) -> tuple[str, bool] | None:
    """The name of the cluster that a run broke, and whether that was in a lab; None where it is not known."""
    try:
        spec = json.loads((run / SPEC).read_text())
        return str(spec["cluster"]["name"]), bool(spec["machines"])
    except (OSError, ValueError, KeyError, TypeError):
        return None


def _plain(value: object) -> object:
    if is_dataclass(value) and not isinstance(value, type):
        return asdict(value)
    if isinstance(value, set | frozenset):
        return sorted(value, key=str)
    if isinstance(value, Mapping):
        return {str(key): item for key, item in value.items()}
    return str(value)
