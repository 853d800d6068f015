"""Repeat drills with our timers and with other projects' timers, and report each client path's longest gap.

All profiles (profiles.yaml) use one lab, and fournines apply changes only the timers. Profiles alternate
within each round, so that other load on the host affects all of them. Every second round runs in reverse
order, which saves one apply. On a cloud, the VIP's holder is made the instance's gateway before each drill.

Run folders are kept under runs/. --keep FILE appends one line per run for table.py, and skips runs that the
file already has. With --within 90m, a series can be spread over several sittings.

Needs root. The lab has its own cluster name, is built if it is missing, and stays up with our timers.
With --file, the lab of that copy of the example is used instead, and the file is rewritten. The script
refuses to start while another lab is up.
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

from gateway import move_routers_to_vip_holder
from kept import Run, keep, million_additions_s, read
from profiles import OURS, Profile, read_profiles
from ruamel.yaml import YAML
from table import summary

from fournines.cli.options import duration
from fournines.errors import FourninesError
from fournines.lab.paths import Paths
from fournines.operations.context import open_cluster

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "examples"
FOURNINES = (sys.executable, "-m", "fournines")
OWN_FILE = ROOT / "build" / "failover" / "cluster.yaml"
CLUSTER = "failover"
TRIES = 3


def main(arguments: Sequence[str]) -> int:
    """Run the rounds, then print median and worst gaps, ratios to ours, and how often the target was met."""
    options = _options(arguments)
    example = EXAMPLES / f"{options.example}.yaml"
    known = read_profiles(open_cluster(example).timers)
    if unknown := [name for name in options.profiles if name not in known]:
        sys.exit(f"unknown profiles: {', '.join(unknown)}; choose from: {', '.join(known)}")
    end = time.monotonic() + (duration("--within", options.within, "24h") if options.within else math.inf)
    before = list(read(options.keep)) if options.keep is not None and options.keep.exists() else []
    file = options.file or _copy(example)
    _refuse_other_labs(open_cluster(file).cluster.name)
    rounds = list(missing(before, options.example, options.profiles, options.drill, options.times))
    _set(file, known[rounds[0][1] if rounds else OURS])
    subprocess.run([*FOURNINES, "lab", "up", file], check=True)
    runs: list[Run] = []
    try:
        for number, name, drills in rounds:
            if time.monotonic() > end:
                break
            _apply(file, known[name])
            for drill in drills:
                run = _drill(file, known[name], drill, options)
                runs.append(run)
                print(f"round {number}, {run.line()}", flush=True)
                if options.keep is not None:
                    keep(run, options.keep)
    finally:
        _apply(file, known[OURS])
    print(summary(runs, known))
    ours = [run for run in runs if run.profile == OURS]
    if ours:
        print(f"kept {sum(run.kept for run in ours)} of {len(ours)}")
    return 0 if all(run.kept for run in ours) else 1


def _refuse_other_labs(own: str) -> None:
    """Another lab shares the CPUs and would lengthen every gap without showing in the results."""
    if others := sorted(lab.name for lab in Paths().labs.glob("*") if lab.name != own):
        sys.exit(f"another lab is up and would slow this one down: {', '.join(others)}\n"
                 "take it down first: fournines lab down FILE")


def missing(before: Sequence[Run], example: str, profiles: Sequence[str], drills: Sequence[str],
            times: int) -> Iterator[tuple[int, str, Sequence[str]]]:
    """Yield the round, the profile, and the drills that ``before`` lacks for them. Every second round
    reverses the order of the profiles."""
    had = Counter((run.profile, run.drill) for run in before if run.example == example)
    for number in range(1, times + 1):
        for profile in profiles if number % 2 else reversed(profiles):
            if lacking := [drill for drill in drills if had[profile, drill] < number]:
                yield number, profile, lacking


def _options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("times", nargs="?", type=int, default=5, help="rounds")
    parser.add_argument("--example", default="three-controllers", metavar="NAME", help="one of examples/")
    parser.add_argument("--file", type=Path, help="a copy of that example, whose lab is used")
    parser.add_argument("--profiles", nargs="+", default=[OURS], metavar="NAME", help="from profiles.yaml")
    parser.add_argument("--drill", nargs="+", default=["power-off-vip-holder"], metavar="NAME",
                        help="see fournines drill list")
    parser.add_argument("--skip", nargs="+", default=[], metavar="PATH",
                        help="client paths to leave out, such as server and transfer, which have no gap")
    parser.add_argument("--watch", default="", metavar="TIME",
                        help="how long to watch each fault, such as 90s")
    parser.add_argument("--keep", type=Path, metavar="FILE",
                        help="append each run to this file, and skip runs that it already has")
    parser.add_argument("--within", default="", metavar="TIME",
                        help="start no further profile after this time, such as 90m")
    return parser.parse_args(arguments)


def _copy(example: Path) -> Path:
    """It gets another cluster name, because the secrets of the example's own lab are stored beside it."""
    OWN_FILE.parent.mkdir(parents=True, exist_ok=True)
    cluster = YAML().load(example)
    cluster["cluster"] = CLUSTER
    YAML().dump(cluster, OWN_FILE)
    return OWN_FILE


def _set(file: Path, profile: Profile) -> None:
    """Replace the cluster file's timers and balance algorithm with the profile's."""
    cluster = YAML().load(file)
    cluster.pop("overrides", None)
    if profile.overrides:
        cluster["overrides"] = dict(profile.overrides)
    if (balancer := cluster["layers"].get("loadbalancer")) is not None:
        balancer.pop("balance", None)
        if profile.balance:
            balancer["balance"] = profile.balance
    YAML().dump(cluster, file)


def _apply(file: Path, profile: Profile) -> None:
    """Apply a profile. Steps are refused while a member is still recovering, so wait and retry."""
    _set(file, profile)
    for _ in range(TRIES):
        done = subprocess.run([*FOURNINES, "apply", file, "--json"], capture_output=True, text=True,
                              check=False)
        if not done.returncode:
            return
        _wait_until_healthy(file)
    failed = "\n".join(line for line in done.stdout.splitlines() if "Failed" in line)
    sys.exit(f"{profile.name} cannot be applied: {failed or done.stderr[-2000:]}")


def _wait_until_healthy(file: Path) -> None:
    subprocess.run([*FOURNINES, "verify", "--wait", "10m", file], stdout=subprocess.DEVNULL, check=True)


def _drill(file: Path, profile: Profile, drill: str, options: argparse.Namespace) -> Run:
    """Run a drill, and retry if it was refused. A slow probe of a cluster that has just recovered can cause a
    refusal, and no fault is injected then."""
    for _ in range(TRIES):
        run = _tried(file, profile, drill, options)
        if run is not None:
            return run
        _wait_until_healthy(file)
    sys.exit(1)


def _tried(file: Path, profile: Profile, drill: str, options: argparse.Namespace) -> Run | None:
    flags = [f"--skip={path}" for path in options.skip]
    flags += ["--watch", options.watch] if options.watch else []
    cluster = open_cluster(file).cluster
    if "ovn" in cluster.layers and not move_routers_to_vip_holder(cluster):
        # The first drill creates the instance and its router, which later ones use.
        subprocess.run([*FOURNINES, "drill", "run", "no-fault", file, "--watch", "10s"], check=False)
        move_routers_to_vip_holder(cluster)
    additions_s = million_additions_s()
    process = subprocess.Popen([*FOURNINES, "drill", "run", drill, file, "--json", *flags],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        out, err = process.communicate()
    except KeyboardInterrupt:   # the drill got the same Ctrl-C and is undoing its fault
        process.communicate()
        sys.exit("interrupted; restoring our timers")
    try:
        at = f"{datetime.now(UTC):%Y-%m-%dT%H:%MZ}"
        return replace(Run.of(options.example, profile.name, at, json.loads(out)), additions_s=additions_s)
    except json.JSONDecodeError:
        print(f"the drill gave no result: {err[-2000:]}", file=sys.stderr, flush=True)
        return None


if __name__ == "__main__":
    try:
        raise SystemExit(main(sys.argv[1:]))
    except KeyboardInterrupt:   # during an apply, which the next run resumes
        sys.exit("interrupted")
    except FourninesError as problem:
        sys.exit(str(problem))
