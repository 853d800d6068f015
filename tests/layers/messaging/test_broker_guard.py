"""When the guard of a broker acts, and when it waits."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.layers.messaging.node.broker_guard import (
    APART_S,
    AWAY_S,
    HUNG_S,
    Answer,
    Watch,
    has_room_again,
)

WHOLE, ALONE = Answer(running=3, members=3), Answer(running=1, members=3)
SILENT, AGREEING, BOOTING = Answer(), Answer(agreeing=True), Answer()
THREE, FIVE = [f"rabbit@ctl{number}" for number in (1, 2, 3)], [f"rabbit@n{number}" for number in range(1, 6)]


def seen(*answers: tuple[float, Answer], broker: str = "rabbit@ctl1",
         brokers: list[str] = THREE) -> list[bool]:
    """Whether it acts, after each of the answers and their times in seconds."""
    watch = Watch(broker, brokers)
    return [bool(watch.wrong(answer, at_s)) for at_s, answer in answers]


@pytest.mark.parametrize(("answer", "alone"), [
    (SILENT, False), (Answer(running=3, members=3), False), (Answer(running=2, members=3), False),
    (Answer(running=1, members=3), True), (Answer(running=1, members=2), True),
    (Answer(running=1, members=1), False)])
def test_only_a_broker_that_serves_without_a_majority_serves_alone(answer: Answer, alone: bool) -> None:
    assert seen((0, answer), (3, answer)) == [False, alone]


@pytest.mark.parametrize(("reached", "serving", "acts"), [
    ((), 0, True), (THREE[1:], 2, True), (THREE[1:], 1, True), (THREE[1:], 0, False), (THREE[1:2], 0, False)])
def test_the_last_that_serves_is_left_alone(reached: Collection[str], serving: int, acts: bool) -> None:
    """As the third is that hears two who have paused because they do not hear each other."""
    answer = Answer(running=1, members=3, reached=reached, serving=serving)
    assert seen((0, answer), (3, answer)) == [False, acts]


def test_a_broker_that_serves_alone_is_restarted_once_that_was_seen_twice() -> None:
    assert seen((0, ALONE), (3, ALONE)) == [False, True]
    assert seen((0, ALONE), (3, WHOLE), (6, ALONE), (9, SILENT), (12, ALONE)) == [False] * 5


def paused(reached: str, beyond: str, kind: str = "rabbit@ctl") -> Answer:
    return Answer(paused=True, reached=[f"{kind}{name}" for name in reached.split()],
                  beyond=[f"{kind}{name}" for name in beyond.split()])


@pytest.mark.parametrize(("broker", "answer", "acts"), [
    ("rabbit@ctl1", paused("3", "1 2"), True),     # the senior of two that do not hear each other
    ("rabbit@ctl2", paused("3", "1 2"), False),    # the junior: the third hears its senior
    ("rabbit@ctl2", paused("1", "2 3"), True),     # it is junior, but not of the one it does not hear
    ("rabbit@ctl1", paused("", ""), False),        # a minority, as it should be
    ("rabbit@ctl3", paused("1 2", "3"), True),     # together again, and it goes on waiting
    ("rabbit@ctl3", paused("1 4", "2 3"), False)])   # a stranger's precedence is none, and 2 is a senior
def test_of_two_that_do_not_hear_each_other_the_senior_goes_on(broker: str, answer: Answer,
                                                               acts: bool) -> None:
    assert seen((0, answer), (3, answer), broker=broker) == [False, acts]


@pytest.mark.parametrize(("broker", "reached", "beyond", "acts"), [
    ("n1", "3 4 5", "1 2 3 4 5", True), ("n2", "3 4 5", "1 2 3 4 5", False),
    ("n2", "1 4", "1 2 3 4 5", True), ("n2", "3 4", "2 3 4 5", False), ("n3", "4", "1 2 3 4 5", False)])
def test_of_five_too(broker: str, reached: str, beyond: str, acts: bool) -> None:
    answer = paused(reached, beyond, "rabbit@n")
    assert seen((0, answer), (3, answer), broker=f"rabbit@{broker}", brokers=FIVE) == [False, acts]


def test_a_senior_that_nobody_hears_may_be_starting_and_is_waited_for() -> None:
    """Both would be up again otherwise, and pause again."""
    gone, there = paused("3", "2"), paused("3", "1 2")
    junior = {"broker": "rabbit@ctl2"}
    assert seen((0, gone), (3, gone), (AWAY_S - 1, gone), (AWAY_S, gone), **junior) == [False] * 3 + [True]
    assert seen((0, gone), (AWAY_S - 9, gone), (AWAY_S - 5, there), (AWAY_S, gone), **junior) == [False] * 4


def test_one_that_is_paused_for_a_moment_is_left_alone() -> None:
    senior = paused("3", "1 2")
    assert seen((0, senior), (3, SILENT), (6, senior), (9, WHOLE), (12, senior), (15, paused("", ""))) \
        == [False] * 6


def test_one_that_never_agrees_about_names_is_restarted() -> None:
    assert seen((0, AGREEING), (HUNG_S - 1, AGREEING), (HUNG_S, AGREEING)) == [False, False, True]


def test_one_that_boots_for_long_and_gets_on_is_left_alone() -> None:
    """As where it waits for tables that only a broker that is still down has."""
    assert seen((0, AGREEING), (1, BOOTING), (HUNG_S + 1, BOOTING), (HUNG_S + 2, AGREEING), (900, SILENT),
                (901, AGREEING)) == [False] * 6


@pytest.mark.parametrize(("serving", "brokers", "acts"), [
    (2, THREE, True), (1, THREE, False), (3, FIVE, True), (2, FIVE, False)])
def test_one_that_waits_for_tables_is_restarted_where_a_majority_serves(serving: int, brokers: list[str],
                                                                        acts: bool) -> None:
    waits = Answer(loading=True, serving=serving)
    assert seen((0, waits), (HUNG_S - 1, waits), (HUNG_S, waits), broker=brokers[0], brokers=brokers) \
        == [False, False, acts]


def test_the_wait_for_tables_counts_from_when_they_are_to_be_had() -> None:
    early, late = Answer(loading=True), Answer(loading=True, serving=2)
    assert seen((0, early), (100, late), (99 + HUNG_S, late), (100 + HUNG_S, late)) == [False] * 3 + [True]


def test_one_whose_start_has_failed_is_restarted() -> None:
    failed = Answer(failed=True)
    assert seen((0, failed), (3, BOOTING), (6, failed), (9, failed)) == [False] * 3 + [True]


def apart(*brokers: str, serving: int = 2, running: int = 3) -> Answer:
    return Answer(running=running, members=3, serving=serving, apart=[f"rabbit@{each}" for each in brokers])


def test_those_that_were_apart_are_restarted_one_after_the_other() -> None:
    """The senior first. The junior waits until that one serves again, and has its turn though it is not apart
    any more: what it has never learned it lacks."""
    both, senior_away, together = apart("ctl3", "ctl1", running=2), apart(serving=1, running=2), apart()
    looks = ((0, both), (APART_S - 1, both), (APART_S, both))
    assert seen(*looks, broker="rabbit@ctl1") == [False, False, True]
    assert seen(*looks, (APART_S + 3, senior_away), (APART_S + 20, together), broker="rabbit@ctl3") \
        == [False] * 4 + [True]
    assert seen(*looks, (APART_S + 20, together), broker="rabbit@ctl2") == [False] * 4


def test_who_is_apart_only_from_one_that_serves_alone_stays() -> None:
    """That one has hung, and is being stopped by its own guard, which takes a busy machine 20 s."""
    woken, away = replace(apart("ctl1", "ctl2", "ctl3", running=2), astray=1), apart(serving=1, running=2)
    looks = ((0, woken), (APART_S, woken), (2 * APART_S, woken), (30, away), (60, apart()))
    assert seen(*looks, broker="rabbit@ctl1") == seen(*looks, broker="rabbit@ctl2") == [False] * 5


def test_who_was_apart_for_a_moment_is_left_alone() -> None:
    there, away = apart("ctl2"), apart("ctl2", serving=1)
    assert seen((0, there), (APART_S - 1, away), (APART_S, there), (2 * APART_S - 1, there), (30, apart()),
                broker="rabbit@ctl2") == [False] * 5


SHORT = Answer(running=3, members=3, serving=2, lacks=10**9)


@pytest.mark.parametrize(("answer", "stopped"), [
    (SHORT, True), (replace(SHORT, lacks=0), False), (replace(SHORT, serving=1), False),
    (replace(SHORT, running=2), False), (replace(SHORT, apart=["rabbit@ctl2"]), False),
    (replace(SHORT, running=2, members=2, serving=1), False)])
def test_who_is_short_of_disk_is_stopped_only_where_the_others_go_on(answer: Answer, stopped: bool) -> None:
    assert answer.in_the_way is stopped


SWOLLEN = replace(SHORT, lacks=0, swollen=True)


@pytest.mark.parametrize(("answers", "restarted"), [
    ((WHOLE, SWOLLEN, SWOLLEN), True), ((SWOLLEN, WHOLE, SWOLLEN), False),
    ((WHOLE, SWOLLEN, replace(SWOLLEN, serving=1)), False), ((BOOTING, SWOLLEN, SWOLLEN), False)],
    ids=["it lasts", "for a moment", "another is away", "a start has not helped"])
def test_who_is_short_of_memory_is_restarted_where_that_helps(answers: tuple[Answer, ...],
                                                              restarted: bool) -> None:
    assert seen(*enumerate(answers)) == [False, False, restarted]


def test_it_is_started_only_where_it_was_stopped_for_a_disk_that_has_room_now(tmp_path: Path) -> None:
    short = tmp_path / "short"
    assert not has_room_again(short, tmp_path)
    short.write_text(str(1 << 70))
    assert not has_room_again(short, tmp_path)
    short.write_text("1")
    assert has_room_again(short, tmp_path)
