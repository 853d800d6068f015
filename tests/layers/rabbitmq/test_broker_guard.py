"""When the broker watchdog acts, and when it waits."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.on_node.rabbitmq import broker_guard
from fournines.on_node.rabbitmq.broker_guard import has_room_again
from fournines.on_node.rabbitmq.restart_reasons import AWAY_S, HUNG_S, PARTITIONED_S, Answer, Watch

HEALTHY, ALONE = Answer(running=3, members=3), Answer(running=1, members=3)
SILENT, SYNCING, BOOTING = Answer(), Answer(syncing=True), Answer()
THREE, FIVE = [f"rabbit@ctl{number}" for number in (1, 2, 3)], [f"rabbit@n{number}" for number in range(1, 6)]


def seen(*answers: tuple[float, Answer], broker: str = "rabbit@ctl1",
         brokers: list[str] = THREE) -> list[bool]:
    """Whether the watchdog acts after each poll, given as its time in seconds and its result."""
    watch = Watch(broker, brokers)
    return [bool(watch.restart_reason(answer, at_s)) for at_s, answer in answers]


@pytest.mark.parametrize(("answer", "serves_in_minority"), [
    (SILENT, False), (Answer(running=3, members=3), False), (Answer(running=2, members=3), False),
    (Answer(running=1, members=3), True), (Answer(running=1, members=2), True),
    (Answer(running=1, members=1), False)])
def test_only_a_serving_minority_is_restarted(answer: Answer, serves_in_minority: bool) -> None:
    assert seen((0, answer), (3, answer)) == [False, serves_in_minority]


@pytest.mark.parametrize(("reached", "serving", "acts"), [
    ((), 0, True), (THREE[1:], 2, True), (THREE[1:], 1, True), (THREE[1:], 0, False), (THREE[1:2], 0, False)])
def test_the_last_serving_broker_is_not_restarted(reached: Collection[str], serving: int, acts: bool) -> None:
    """For example the third broker in a partial partition, after the other two have paused."""
    answer = Answer(running=1, members=3, reached=reached, serving=serving)
    assert seen((0, answer), (3, answer)) == [False, acts]


def test_a_serving_minority_is_restarted_after_two_polls() -> None:
    assert seen((0, ALONE), (3, ALONE)) == [False, True]
    assert seen((0, ALONE), (3, HEALTHY), (6, ALONE), (9, SILENT), (12, ALONE)) == [False] * 5


def paused(reached: str, beyond: str, kind: str = "rabbit@ctl") -> Answer:
    return Answer(paused=True, reached=[f"{kind}{name}" for name in reached.split()],
                  beyond=[f"{kind}{name}" for name in beyond.split()])


@pytest.mark.parametrize(("broker", "answer", "acts"), [
    ("rabbit@ctl1", paused("3", "1 2"), True),     # the higher priority in a partial partition
    ("rabbit@ctl2", paused("3", "1 2"), False),    # the lower priority; ctl3 still reaches ctl1
    ("rabbit@ctl2", paused("1", "2 3"), True),     # it outranks the broker that it cannot reach
    ("rabbit@ctl1", paused("", ""), False),        # a correctly paused minority
    ("rabbit@ctl3", paused("1 2", "3"), True),     # reconnected, but still paused
    ("rabbit@ctl3", paused("1 4", "2 3"), False)])   # ctl4 is no member, and ctl2 has priority
def test_a_partial_partition_restarts_the_higher_priority(broker: str, answer: Answer, acts: bool) -> None:
    assert seen((0, answer), (3, answer), broker=broker) == [False, acts]


@pytest.mark.parametrize(("broker", "reached", "beyond", "acts"), [
    ("n1", "3 4 5", "1 2 3 4 5", True), ("n2", "3 4 5", "1 2 3 4 5", False),
    ("n2", "1 4", "1 2 3 4 5", True), ("n2", "3 4", "2 3 4 5", False), ("n3", "4", "1 2 3 4 5", False)])
def test_a_partial_partition_of_five_brokers(broker: str, reached: str, beyond: str, acts: bool) -> None:
    answer = paused(reached, beyond, "rabbit@n")
    assert seen((0, answer), (3, answer), broker=f"rabbit@{broker}", brokers=FIVE) == [False, acts]


def test_an_unreachable_higher_priority_broker_gets_time_to_restart() -> None:
    """Otherwise both would come up and pause again."""
    gone, there = paused("3", "2"), paused("3", "1 2")
    second = {"broker": "rabbit@ctl2"}
    assert seen((0, gone), (3, gone), (AWAY_S - 1, gone), (AWAY_S, gone), **second) == [False] * 3 + [True]
    assert seen((0, gone), (AWAY_S - 9, gone), (AWAY_S - 5, there), (AWAY_S, gone), **second) == [False] * 4


def test_a_brief_pause_is_ignored() -> None:
    first = paused("3", "1 2")
    assert seen((0, first), (3, SILENT), (6, first), (9, HEALTHY), (12, first), (15, paused("", ""))) \
        == [False] * 6


def test_a_boot_stuck_on_global_names_is_restarted() -> None:
    assert seen((0, SYNCING), (HUNG_S - 1, SYNCING), (HUNG_S, SYNCING)) == [False, False, True]


def test_a_slow_boot_that_makes_progress_is_not_restarted() -> None:
    """For example while it waits for tables from a broker that is still down."""
    assert seen((0, SYNCING), (1, BOOTING), (HUNG_S + 1, BOOTING), (HUNG_S + 2, SYNCING), (900, SILENT),
                (901, SYNCING)) == [False] * 6


@pytest.mark.parametrize(("serving", "brokers", "acts"), [
    (2, THREE, True), (1, THREE, False), (3, FIVE, True), (2, FIVE, False)])
def test_a_boot_stuck_on_tables_is_restarted_if_a_majority_serves(
        serving: int, brokers: list[str], acts: bool) -> None:
    waits = Answer(loading=True, serving=serving)
    assert seen((0, waits), (HUNG_S - 1, waits), (HUNG_S, waits), broker=brokers[0], brokers=brokers) \
        == [False, False, acts]


def test_the_wait_for_tables_counts_from_when_a_majority_serves() -> None:
    early, late = Answer(loading=True), Answer(loading=True, serving=2)
    assert seen((0, early), (100, late), (99 + HUNG_S, late), (100 + HUNG_S, late)) == [False] * 3 + [True]


def test_a_failed_boot_is_restarted() -> None:
    failed = Answer(failed=True)
    assert seen((0, failed), (3, BOOTING), (6, failed), (9, failed)) == [False] * 3 + [True]


def partitioned(*brokers: str, serving: int = 2, running: int = 3) -> Answer:
    return Answer(running=running, members=3, serving=serving,
                  partitioned=[f"rabbit@{each}" for each in brokers])


def test_partitioned_brokers_restart_one_at_a_time() -> None:
    """The higher priority goes first. The other restarts once that one serves again, even though the
    partition has ended, because it has missed declarations."""
    both, first_down, together = partitioned("ctl3", "ctl1", running=2), partitioned(serving=1,
                                                                                     running=2), partitioned()
    polls = ((0, both), (PARTITIONED_S - 1, both), (PARTITIONED_S, both))
    assert seen(*polls, broker="rabbit@ctl1") == [False, False, True]
    assert seen(*polls, (PARTITIONED_S + 3, first_down), (PARTITIONED_S + 20, together),
                broker="rabbit@ctl3") \
        == [False] * 4 + [True]
    assert seen(*polls, (PARTITIONED_S + 20, together), broker="rabbit@ctl2") == [False] * 4


def test_a_partition_from_a_serving_minority_restarts_no_other_broker() -> None:
    """The minority broker had hung. Its own watchdog is stopping it, which takes 20 s on a busy host."""
    woken, away = replace(partitioned("ctl1", "ctl2", "ctl3", running=2),
                          in_minority=1), partitioned(serving=1, running=2)
    polls = ((0, woken), (PARTITIONED_S, woken), (2 * PARTITIONED_S, woken), (30, away), (60, partitioned()))
    assert seen(*polls, broker="rabbit@ctl1") == seen(*polls, broker="rabbit@ctl2") == [False] * 5


def test_a_brief_partition_is_ignored() -> None:
    there, away = partitioned("ctl2"), partitioned("ctl2", serving=1)
    assert seen((0, there), (PARTITIONED_S - 1, away), (PARTITIONED_S, there), (2 * PARTITIONED_S - 1, there),
                (30, partitioned()),
                broker="rabbit@ctl2") == [False] * 5


DISK_ALARM = Answer(running=3, members=3, serving=2, disk_needed=10**9)


@pytest.mark.parametrize(("answer", "stopped"), [
    (DISK_ALARM, True), (replace(DISK_ALARM, disk_needed=0), False), (replace(DISK_ALARM, serving=1), False),
    (replace(DISK_ALARM, running=2), False), (replace(DISK_ALARM, partitioned=["rabbit@ctl2"]), False),
    (replace(DISK_ALARM, running=2, members=2, serving=1), False)])
def test_a_disk_alarm_stops_the_broker_only_if_the_others_can_continue(answer: Answer, stopped: bool) -> None:
    assert answer.blocks_publishers is stopped


MEMORY_ALARM = replace(DISK_ALARM, disk_needed=0, memory_alarm=True)


@pytest.mark.parametrize(("answers", "restarted"), [
    ((HEALTHY, MEMORY_ALARM, MEMORY_ALARM), True), ((MEMORY_ALARM, HEALTHY, MEMORY_ALARM), False),
    ((HEALTHY, MEMORY_ALARM, replace(MEMORY_ALARM, serving=1)), False),
    ((BOOTING, MEMORY_ALARM, MEMORY_ALARM), False)],
    ids=["persistent", "brief", "another broker is down", "a restart did not help"])
def test_a_memory_alarm_restarts_the_broker_if_that_can_help(
        answers: tuple[Answer, ...], restarted: bool) -> None:
    assert seen(*enumerate(answers)) == [False, False, restarted]


def test_a_broker_stopped_for_its_disk_starts_when_space_is_free(tmp_path: Path) -> None:
    short = tmp_path / "short"
    assert not has_room_again(short, tmp_path)
    short.write_text(str(1 << 70))
    assert not has_room_again(short, tmp_path)
    short.write_text("1")
    assert has_room_again(short, tmp_path)


@pytest.mark.parametrize(("verdicts", "drained", "sent"), [
    ((True, True, None, False, False), False, [broker_guard.DRAIN, broker_guard.REVIVE]),
    ((None, False), False, []), ((True, False), True, [])])
def test_the_broker_follows_the_verdict_unless_the_operator_has_drained_it(
        verdicts, drained: bool, sent: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    evaluated: list[str] = []
    monkeypatch.setattr(broker_guard, "evaluate", lambda address, expressions: evaluated.append(expressions))
    monkeypatch.setattr(broker_guard, "FOR_VERDICT", tmp_path / "verdict")
    monkeypatch.setattr(broker_guard, "DRAINED", tmp_path if drained else tmp_path / "missing")
    for verdict in verdicts:
        in_maintenance = drained or evaluated[-1:] == [broker_guard.DRAIN]
        answer = replace(HEALTHY, serving=2, in_maintenance=in_maintenance)
        broker_guard.follow_verdict("", answer, is_degraded=verdict)
    assert evaluated == sent
