"""Print one table per drill from recorded runs: each path's median and worst gap, and the ratio to ours.

    python benchmarks/failover/table.py [FILE ...]     # default: measured.jsonl beside this file
    python benchmarks/failover/table.py --again FILE   # re-evaluate runs whose folders still exist
"""

from __future__ import annotations

import argparse
import statistics
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from kept import Run, read, seconds
from profiles import OURS, Profile, read_profiles

from fournines.operations.context import open_cluster

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
EXAMPLE = ROOT / "examples" / "three-controllers.yaml"


def summary(runs: Sequence[Run], known: Mapping[str, Profile]) -> str:
    """Markdown tables, followed by each profile's differences that timers cannot express."""
    of: dict[tuple[str, str], list[Run]] = {}
    for run in runs:
        of.setdefault((run.drill, run.example), []).append(run)
    parts = [_table(", ".join(what), mine, known) for what, mine in of.items()]
    used = [profile for profile in known.values() if profile.left_out
            and any(run.profile == profile.name for run in runs)]
    parts += [f"{profile.name} ({profile.source}): not modelled: {'; '.join(profile.left_out)}"
              for profile in used]
    return "\n" + "\n\n".join(parts)


def _table(title: str, runs: Sequence[Run], known: Mapping[str, Profile]) -> str:
    paths = tuple(dict.fromkeys(path for run in runs for path in run.gaps_s))
    profiles = [name for name in known if any(run.profile == name for run in runs)]
    of = {name: [run for run in runs if run.profile == name] for name in profiles}
    gaps = {name: {path: _gaps(of[name], path) for path in paths} for name in profiles}
    lines = [f"**{title}**", "",
             f"| profile | runs | kept | {' | '.join(paths)} | refused | no answer | lost | times ours |"
             " a million additions |",
             "|---" * (len(paths) + 8) + "|"]
    for name, mine in of.items():
        cells = [str(len(mine)), str(sum(run.kept for run in mine)), *map(_cell, gaps[name].values()),
                 str(sum(sum(run.refused.values()) for run in mine)), _unanswered(mine),
                 str(sum(run.lost for run in mine)),
                 _ratio(gaps, name), _cell([run.additions_s for run in mine if run.additions_s is not None])]
        lines.append(f"| {name} | {' | '.join(cells)} |")
    return "\n".join(lines)


def _gaps(runs: Iterable[Run], path: str) -> list[float]:
    return [run.gap_s(path) for run in runs if path in run.gaps_s]


def _cell(gaps: Sequence[float]) -> str:
    return f"{seconds(statistics.median(gaps))} / {seconds(max(gaps))}" if gaps else "-"


def _unanswered(runs: Iterable[Run]) -> str:
    """The total over the runs that recorded it."""
    known = [run.unanswered for run in runs if run.unanswered is not None]
    return str(sum(sum(of_path.values()) for of_path in known)) if known else "-"


def _ratio(gaps: Mapping[str, Mapping[str, Sequence[float]]], name: str) -> str:
    """The lowest and highest ratio of the medians, over all paths."""
    if name == OURS or OURS not in gaps:
        return "-"
    ratios = [statistics.median(mine) / statistics.median(ours) for path, mine in gaps[name].items()
              if mine and (ours := gaps[OURS].get(path)) and statistics.median(ours)]
    return f"{min(ratios):.1f} to {max(ratios):.1f}" if ratios else "-"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", default=[HERE / "measured.jsonl"])
    parser.add_argument("--again", action="store_true", help="re-evaluate the runs with the current checkers")
    options = parser.parse_args()
    runs = [run.reevaluated(ROOT) if options.again else run for file in options.files for run in read(file)]
    print(summary(runs, read_profiles(open_cluster(EXAMPLE).timers)))
