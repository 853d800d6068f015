from __future__ import annotations

from dataclasses import replace

from fournines.drills.checkers.majorities import View, one_majority
from fournines.drills.checkers.owners import one_answers
from fournines.drills.model.operation import Operation, Outcome
from fournines.on_node.drills.node_sampler import DATABASE

ASKED = [Operation("ARP", "who has", number, str(number), float(number), float(number), number + 0.15,
                   Outcome.OK, result="02:00:00:00:00:01") for number in range(4)]


def test_one_mac_address_answers() -> None:
    assert one_answers("192.0.2.1", ASKED).truth is True
    moved = [*ASKED[:2], *(replace(item, result="02:00:00:00:00:02") for item in ASKED[2:])]
    assert one_answers("192.0.2.1", moved).truth is True   # one after the other


def test_two_mac_addresses_answer_one_request() -> None:
    double = [replace(ASKED[0], result="02:00:00:00:00:01,02:00:00:00:00:02"), *ASKED[1:]]
    assert one_answers("192.0.2.1", double).truth is False


def test_no_arp_reply_is_unknown() -> None:
    unanswered = [replace(item, outcome=Outcome.FAIL, result="") for item in ASKED]
    assert one_answers("192.0.2.1", unanswered).truth is None


def stay(view: str, start: int, end: int, *members: str) -> tuple[View, ...]:
    """Sampled twice a second."""
    return tuple(View(half / 2, half / 2 + 0.01, view, frozenset(members))
                 for half in range(2 * start, 2 * end + 1))


def test_members_that_notice_a_change_at_different_moments() -> None:
    views = {"ctl1": (*stay("u:1", 0, 10), *stay("u:2", 11, 20)),
             "ctl2": (*stay("u:1", 0, 12), *stay("u:2", 13, 20))}
    assert one_majority(DATABASE, views, 2.0).truth is True


def test_two_components_for_longer_than_the_eviction_time() -> None:
    views = {"ctl1": (*stay("u:1", 0, 10), *stay("u:2", 11, 20)), "ctl2": stay("u:1", 0, 20)}
    assert one_majority(DATABASE, views, 2.0).truth is False
    just = {"ctl1": stay("u:2", 0, 10), "ctl2": stay("u:1", 8, 20)}
    assert one_majority(DATABASE, just, 2.0).truth is True
    assert one_majority(DATABASE, just, 1.5).truth is False


def test_halves_with_the_same_view_number_are_two_majorities() -> None:
    views = {"ctl1": stay("u:6", 0, 20, "a"), "ctl2": stay("u:6", 0, 20, "b", "c")}
    assert one_majority(DATABASE, views, 2.0).truth is False


def test_a_hung_member_keeps_its_old_view() -> None:
    views = {"ctl1": stay("u:5", 0, 20, "a", "b", "c"), "ctl2": stay("u:6", 0, 20, "b", "c")}
    assert one_majority(DATABASE, views, 2.0).truth is True


def test_a_non_primary_member_is_no_second_majority() -> None:
    assert one_majority(DATABASE, {"ctl1": stay("u:2", 0, 20), "ctl2": stay("", 0, 20)}, 2.0).truth is True


def test_a_silent_node_is_not_assumed_to_keep_its_view() -> None:
    views = {"ctl1": stay("u:2", 5, 20), "ctl2": (*stay("u:1", 0, 4), *stay("u:2", 15, 20))}
    assert one_majority(DATABASE, views, 2.0).truth is True


def test_no_views_are_unknown() -> None:
    assert one_majority(DATABASE, {}, 2.0).truth is None
    assert one_majority(DATABASE, {"ctl1": ()}, 2.0).truth is None
