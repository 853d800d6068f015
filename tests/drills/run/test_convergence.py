from __future__ import annotations

import json
import math
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.settings import ClientSettings
from fournines.drills.model.stored import dump, parse
from fournines.drills.model.verdict import Redundancy
from fournines.drills.observe.environment import Environment, Health
from fournines.drills.observe.liveness import Work
from fournines.drills.run import convergence
from fournines.drills.run.convergence import Convergence, confirm, converge
from fournines.drills.run.preflight import Progress, silently
from fournines.drills.store.writer import RunFolder
from fournines.findings import Finding, Severity
from lab_cluster import small_cluster

TIMELINE = Timeline(0.0, 10.0, 30.0, 60.0)
ILL = Health((Finding(Severity.ERROR, "no quorum", "start the others", detail="1 of 3"),), Snapshot({}, {}))
HEALTHY = Health((), Snapshot({}, {}))


def env(healths: Iterator[Health], works: Iterator[Work]) -> Environment:
    async def health(*, gently: bool = True) -> Health:
        return next(healths)

    async def work() -> Work:
        return next(works)

    return Environment(small_cluster(), {}, {}, health, lambda run: ClientSettings("192.0.2.1"), work=work)


async def converged(healths: list[Health], works: list[Work], within_s: float = 60.0,
                    progress=silently) -> Convergence:
    return await converge(env(iter(healths), iter(works)), ClientSettings("192.0.2.1"), Work({"q": 1}, {}),
                          0.0 if not within_s else 1e9, within_s, progress)


@pytest.fixture(autouse=True)
def at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(convergence, "POLL_S", 0.0)


async def test_a_healthy_first_poll_has_no_lower_bound() -> None:
    found = await converged([HEALTHY], [Work({"q": 1}, {})])
    assert (found.truth, found.missing_s) == (True, None)
    assert found.redundancy(TIMELINE).lower_s == 0.0


async def test_the_last_failure_is_reported_without_its_remedy() -> None:
    found = await converged([ILL, HEALTHY], [Work({"q": 1}, {})])
    assert found.last == "no quorum (1 of 3)"


async def test_a_stalled_service_is_not_recovered() -> None:
    """Every invariant holds at the second poll. The queue has its consumer again at the third."""
    found = await converged([ILL, HEALTHY, HEALTHY], [Work({"q": 0}, {}), Work({"q": 1}, {})])
    assert found.truth is True
    assert "last to recover: the queue q has 0 of its 1 consumers" in found.because
    assert found.missing_s is not None
    assert found.healthy_s is not None
    assert found.missing_s <= found.healthy_s


async def test_a_service_that_stays_stalled_is_named() -> None:
    found = await converged([HEALTHY], [Work({"q": 0}, {})], within_s=0.0)
    assert found.truth is False
    assert found.because == "not within 0 s: the queue q has 0 of its 1 consumers"


async def test_a_long_wait_says_what_is_missing(monkeypatch) -> None:
    monkeypatch.setattr(convergence, "PROGRESS_S", 0.0)
    told = []
    await converged([HEALTHY, HEALTHY], [Work({"q": 0}, {}), Work({"q": 1}, {})], progress=told.append)
    assert told == ["not yet healthy: the queue q has 0 of its 1 consumers"]


async def test_a_late_agent_report_is_awaited() -> None:
    """Its last report is from before the undo, although its API lists it as up."""
    before, healed_s = Work({}, {}, {"an agent": 4}), time.monotonic() - 20.0
    works = iter([Work({}, {}, {"an agent": 24}), Work({}, {}, {"an agent": 1})])
    here = env(iter([HEALTHY, HEALTHY]), works)
    found = await converge(here, ClientSettings("192.0.2.1"), before, healed_s, 60.0, silently)
    assert (found.truth, found.missing_s) == (True, None)
    assert found.last == "an agent has not reported since the undo"
    assert next(works, None) is None


@pytest.mark.parametrize(("reports", "truth"), [({"an agent": 70}, None), ({}, False)])
async def test_an_agent_is_missing_once_its_api_lists_it_as_down(reports: dict[str, int],
                                                                 truth: bool | None) -> None:
    here, before = env(iter([HEALTHY]), iter([Work({}, {}, reports)])), Work({}, {}, {"an agent": 4})
    found = await converge(here, ClientSettings("192.0.2.1"), before, time.monotonic() - 60.0, 0.0, silently)
    assert found.truth is truth
    assert "an agent" in found.because


@pytest.mark.parametrize(("health", "work", "truth"), [
    (replace(ILL, certain=True), Work({"q": 1}, {}), False), (ILL, Work({"q": 1}, {}), None),
    (HEALTHY, Work(None, {}), None)])
async def test_an_unknown_invariant_is_not_a_failure(health: Health, work: Work, truth: bool | None) -> None:
    found = await converged([health], [work], within_s=0.0)
    assert found.truth is truth


def test_redundancy_counts_from_the_fault() -> None:
    found = Convergence("whole again", missing_s=35.0, healthy_s=38.0, last="x").redundancy(TIMELINE)
    assert found == Redundancy(25.0, 28.0, 8.0, "x")
    never = Convergence("not within 30 s", missing_s=60.0, healthy_s=None, last="x").redundancy(TIMELINE)
    assert (never.lower_s, never.upper_s) == (50.0, math.inf)
    for each in (found, never):
        assert parse(Redundancy, json.loads(json.dumps(dump(each), allow_nan=False))) == each
    with pytest.raises(ValueError, match="upper_s is 'soon'"):
        parse(Redundancy, {**dump(found), "upper_s": "soon"})
    assert replace(found, lower_s=0.0) != found


CONVERGED = Convergence("healthy again 4.0 s after the undo", None, 34.0)


async def confirmed(found: Convergence, healths: list[Health], tmp_path: Path,
                    within_s: float = 60.0, progress: Progress = silently) -> Convergence:
    return await confirm(env(iter(healths), iter(())), found, RunFolder(tmp_path), time.monotonic() - 1,
                         within_s, progress)


@pytest.mark.parametrize(("found", "health"), [
    (CONVERGED, HEALTHY),
    (Convergence("not within 60 s: no quorum", 90.0, None, "no quorum", True), HEALTHY),
    (Convergence("not within 60 s: a queue has no consumer", 90.0, None), ILL)])
async def test_the_full_check_is_recorded_and_never_improves_the_result(found: Convergence, health: Health,
                                                                        tmp_path: Path) -> None:
    assert await confirmed(found, [health], tmp_path) == found
    assert (tmp_path / "after.json").is_file()


async def test_a_failing_costly_check_delays_full_redundancy(tmp_path: Path) -> None:
    began_s = time.monotonic()
    told: list[str] = []
    found = await confirmed(CONVERGED, [replace(ILL, certain=True), ILL, HEALTHY], tmp_path,
                            progress=told.append)
    assert ["no quorum" in line for line in told] == [False, True]
    assert found.missing_s is not None
    assert found.healthy_s is not None
    assert began_s <= found.missing_s <= found.healthy_s
    assert found.because.endswith("last to recover: no quorum (1 of 3)")


async def test_every_certain_failure_moves_the_lower_bound(tmp_path: Path) -> None:
    found = await confirmed(CONVERGED, [ILL, replace(ILL, certain=True), HEALTHY], tmp_path)
    assert found.missing_s is not None


@pytest.mark.parametrize(("certain", "truth"), [(True, False), (False, None)])
async def test_a_lasting_costly_failure_is_unhealthy(certain: bool, truth: bool | None,
                                                     tmp_path: Path) -> None:
    found = await confirmed(CONVERGED, [replace(ILL, certain=certain)] * 2, tmp_path, within_s=0.0)
    assert (found.truth, found.because) == (truth, "not within 0 s: no quorum (1 of 3)")
