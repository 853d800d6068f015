"""Save and load plans as JSON. They have no file contents: apply compiles again and compares fingerprints."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from fournines.bounded import read_limited
from fournines.durable import write_durably
from fournines.engine.plan import Plan
from fournines.errors import FourninesError, PlanStale, Refused
from fournines.limits import STORED_BYTES

FORMAT = 1
_SHOWN = 5


@dataclass(frozen=True, slots=True)
class SavedPlan:
    """A plan, and the cluster file it was made from."""

    plan: Plan
    cluster_file: Path


def as_data(plan: Plan) -> dict[str, object]:
    """Plain data, as saved and as shown by ``plan --json``."""
    return {"format": FORMAT, **asdict(plan, dict_factory=_with_both_keys)}


def _with_both_keys(fields: Iterable[tuple[str, object]]) -> dict[str, object]:
    """``guard`` is the released key of ``precondition``. A plan is read with either."""
    data = dict(fields)
    if "precondition" in data:
        data["guard"] = data["precondition"]
    elif "guard" in data:
        data["precondition"] = data["guard"]
    return data


def save(plan: Plan, cluster_file: Path, path: Path) -> None:
    """Write the plan for a later ``apply PATH``, with mode 0600."""
    data = {"cluster_file": str(cluster_file), **as_data(plan)}
    try:
        write_durably(path, json.dumps(data, indent=1).encode() + b"\n")
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint="choose a writable path") from problem


def load(path: Path) -> SavedPlan:
    """Read a saved plan. Raises ``FourninesError`` if the file is not one."""
    from pydantic import TypeAdapter, ValidationError  # only a saved plan needs it

    try:
        data = json.loads(read_limited(path, STORED_BYTES), object_pairs_hook=_with_both_keys)
        if not isinstance(data, dict) or data.pop("format", None) != FORMAT:
            raise ValueError(f"not a plan of format {FORMAT}")
        cluster_file = Path(str(data.pop("cluster_file", "")))
        return SavedPlan(TypeAdapter(Plan).validate_python(data), cluster_file)
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint=f"save one with: fournines plan --out {path}") from problem
    except (ValueError, ValidationError, RecursionError) as problem:
        raise FourninesError(f"{path}: not a plan saved by this version",
                             hint=f"save it again with: fournines plan --out {path}") from problem


def refuse_stale(saved: Plan, fresh: Plan) -> None:
    """Raise ``PlanStale``, naming the differences, if ``fresh`` relies on other facts than ``saved``."""
    if saved.cluster != fresh.cluster:
        raise Refused(f"the plan is for the cluster {saved.cluster}, the file describes {fresh.cluster}",
                      hint="give the cluster file that the plan was made from")
    again = "make a new plan: fournines plan"
    if saved.blueprint != fresh.blueprint:
        raise PlanStale("the cluster file, a secret or this program has changed since the plan was made",
                        hint=again)
    skipped = dict(fresh.skipped)   # nothing will be done on them
    now = {(node, fact): seen for node, fact, seen in fresh.relied_on if node not in skipped}
    then = {(node, fact): seen for node, fact, seen in saved.relied_on if node not in skipped}
    changed = [f"{key[0]}: {key[1]} was {then.get(key, 'unknown')}, is {now.get(key, 'unknown')}"
               for key in {**then, **now} if then.get(key) != now.get(key)]
    if changed:
        more = f"; and {len(changed) - _SHOWN} more" if len(changed) > _SHOWN else ""
        raise PlanStale("the nodes have changed since the plan was made: "
                        f"{'; '.join(changed[:_SHOWN])}{more}", hint=again)
