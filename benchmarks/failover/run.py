"""Drills several times, with our timers and with those that others ship: each client path's longest gap.

One lab, one cluster; from profile to profile only the timers change (``profiles.yaml``), by ``fournines
apply``. The profiles take turns within each round, so that what else the computer does meets all of them;
every second round begins with the last, whose timers are there still.
Every run's folder is kept under ``runs/``, and with ``--keep FILE`` a line for each run in a file that
``table.py`` makes tables of. What that file has is not run again, so many evenings make one table: with
``--within 90m`` an evening ends by itself, and the next goes on. Needs root; the lab, of a cluster of its own
name, is built first if it is not there, and stays, with our timers. Refuses to begin beside another lab.
"""

from __future__ import annotations

import argparse
import json
import math
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from kept import Run, keep, million_additions_s, read
from profiles import OURS, Profile, read_profiles
from ruamel.yaml import YAML
from table import summary

from fournines.api.context import open_cluster
from fournines.cli.options import duration
from fournines.errors import FourninesError
from fournines.lab.paths import Places

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "examples"
FOURNINES = ROOT / ".venv" / "bin" / "fournines"
WORK = ROOT / "build" / "failover"
CLUSTER = "failover"
TRIES = 3


def main(arguments: Sequence[str]) -> int:
    """Rounds of drills, then medians and worst gaps, ratios to ours, and how often the promise was kept."""
    asked = _asked(arguments)
    example = EXAMPLES / f"{asked.example}.yaml"
    known = read_profiles(open_cluster(example).timers)
    if strangers := [name for name in asked.profiles if name not in known]:
        sys.exit(f"not profiles: {', '.join(strangers)}; there are: {', '.join(known)}")
    end = time.monotonic() + (duration("--within", asked.within, "24h") if asked.within else math.inf)
    before = list(read(asked.keep)) if asked.keep is not None and asked.keep.exists() else []
    _be_alone()
    _set(example, known[OURS])
    subprocess.run([FOURNINES, "lab", "up", _file()], check=True)
    runs: list[Run] = []
    try:
        for number, name, drills in missing(before, asked.example, asked.profiles, asked.drill, asked.times):
            if time.monotonic() > end:
                break
            _apply(example, known[name])
            for drill in drills:
                run = _drill(known[name], drill, asked)
                runs.append(run)
                print(f"round {number}, {run.told()}", flush=True)
                if asked.keep is not None:
                    keep(run, asked.keep)
    finally:
        _apply(example, known[OURS])
    print(summary(runs, known))
    ours = [run for run in runs if run.profile == OURS]
    if ours:
        print(f"kept {sum(run.kept for run in ours)} of {len(ours)}")
    return 0 if all(run.kept for run in ours) else 1


def _be_alone() -> None:
    """Another lab has the same processors: every gap would be longer, and no table would say why."""
    if others := sorted(lab.name for lab in Places().labs.glob("*") if lab.name != CLUSTER):
        sys.exit(f"another lab is up and would slow this one down: {', '.join(others)}\n"
                 "take it down first: fournines lab down FILE")


def missing(before: Sequence[Run], example: str, profiles: Sequence[str], drills: Sequence[str],
            times: int) -> Iterator[tuple[int, str, Sequence[str]]]:
    """Round, profile and its drills that ``before`` has no run of for that round: profiles take turns, there
    and back."""
    had = Counter((run.profile, run.drill) for run in before if run.example == example)
    for number in range(1, times + 1):
        for profile in profiles if number % 2 else reversed(profiles):
            if lacking := [drill for drill in drills if had[profile, drill] < number]:
                yield number, profile, lacking


def _asked(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("times", nargs="?", type=int, default=5, help="rounds")
    parser.add_argument("--example", default="three-controllers", metavar="NAME", help="one of examples/")
    parser.add_argument("--profiles", nargs="+", default=[OURS], metavar="NAME", help="whose timers")
    parser.add_argument("--drill", nargs="+", default=["power-off-vip-holder"], metavar="NAME",
                        help="see fournines drill list")
    parser.add_argument("--watch", default="", metavar="TIME",
                        help="how long to watch each fault, such as 90s")
    parser.add_argument("--keep", type=Path, metavar="FILE",
                        help="add a line for each run to this file; what it has is not run again")
    parser.add_argument("--within", default="", metavar="TIME",
                        help="begin with no other profile after that time, such as 90m")
    return parser.parse_args(arguments)


def _file() -> Path:
    return WORK / "cluster.yaml"


def _set(example: Path, profile: Profile) -> None:
    """Write the example's cluster file with the profile's timers. Its name is not the example's: the secrets
    of that lab lie beside the example."""
    WORK.mkdir(parents=True, exist_ok=True)
    yaml = YAML()
    cluster = yaml.load(example.read_text(encoding="utf-8"))
    cluster["cluster"] = CLUSTER
    if profile.overrides:
        cluster["overrides"] = dict(profile.overrides)
    if profile.balance and "loadbalancer" in cluster["layers"]:
        cluster["layers"]["loadbalancer"]["balance"] = profile.balance
    with _file().open("w", encoding="utf-8") as file:
        yaml.dump(cluster, file)


def _apply(example: Path, profile: Profile) -> None:
    """Where a member is not healthy yet after the last drill, some is refused: it goes on when that is."""
    _set(example, profile)
    for _ in range(TRIES):
        done = subprocess.run([FOURNINES, "apply", _file(), "--json"], capture_output=True, text=True,
                              check=False)
        if not done.returncode:
            return
        _wait_until_whole()
    failed = "\n".join(line for line in done.stdout.splitlines() if "Failed" in line)
    sys.exit(f"{profile.name} cannot be applied: {failed or done.stderr[-2000:]}")


def _wait_until_whole() -> None:
    subprocess.run([FOURNINES, "verify", "--wait", "5m", _file()], stdout=subprocess.DEVNULL, check=True)


def _drill(profile: Profile, drill: str, asked: argparse.Namespace) -> Run:
    """One that is refused, for a look at a cluster that has just come back was too slow, broke nothing: it is
    asked for again."""
    for _ in range(TRIES):
        run = _tried(profile, drill, asked)
        if run is not None:
            return run
        _wait_until_whole()
    sys.exit(1)


def _tried(profile: Profile, drill: str, asked: argparse.Namespace) -> Run | None:
    longer = ["--watch", asked.watch] if asked.watch else []
    additions_s = million_additions_s()
    process = subprocess.Popen([FOURNINES, "drill", "run", drill, _file(), "--json", *longer],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        out, err = process.communicate()
    except KeyboardInterrupt:   # the drill has had the same Ctrl-C, and heals
        process.communicate()
        sys.exit("interrupted; our timers are put back")
    try:
        at = f"{datetime.now(UTC):%Y-%m-%dT%H:%MZ}"
        return replace(Run.of(asked.example, profile.name, at, json.loads(out)), additions_s=additions_s)
    except json.JSONDecodeError:
        print(f"the drill came to nothing: {err[-2000:]}", file=sys.stderr, flush=True)
        return None


if __name__ == "__main__":
    try:
        raise SystemExit(main(sys.argv[1:]))
    except KeyboardInterrupt:   # while timers were applied; the next run goes on from there
        sys.exit("interrupted")
    except FourninesError as problem:
        sys.exit(str(problem))
