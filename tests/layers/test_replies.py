"""The parsers of the agent's replies, and the predicate on a parsed value."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import about, overall
from fournines.blueprint.replies import Completed
from fournines.blueprint.snapshot import Absent, Gone, Snapshot, Unreadable
from fournines.engine.observe import consulted


@dataclass(frozen=True)
class Queue:
    waiting: int
    consumers: tuple[str, ...] = ()


def backlog(queue: Queue, _node: str) -> str:
    return f"{queue.waiting} messages wait" if queue.waiting else ""


IS_EMPTY = Check("test.queue", Queue, "the queue is empty", backlog)


def seen(value: object) -> Snapshot:
    return Snapshot({"a": {"test.queue": value}}, {})


def test_a_command_has_its_output_and_its_exit_code():
    reply = {"rc": 3, "stdout": " a b\n", "stderr": "failed"}
    assert replies.completed(reply) == Completed(" a b\n", "failed", 3)
    assert (replies.stripped(reply), replies.words(reply)) == ("a b", ("a", "b"))
    assert not replies.succeeded(reply)


@pytest.mark.parametrize("parse", [replies.succeeded, replies.words, replies.record(Queue), replies.content,
                                   replies.unit, replies.is_open, replies.http_status])
@pytest.mark.parametrize("reply", ["text", [], {}, {"rc": "0", "stdout": 1, "content": 1}])
def test_a_reply_of_another_shape_is_unreadable(parse, reply):
    with pytest.raises(Unreadable):
        parse(reply)


def test_a_record_has_tuples():
    assert replies.record(Queue)({"stdout": '{"waiting": 1, "consumers": ["x"]}'}) == Queue(1, ("x",))


@pytest.mark.parametrize("printed", ["", "Traceback", "[]", "null", "{}", '{"waiting": 1, "other": 2}'])
def test_json_of_another_shape_is_unreadable(printed):
    with pytest.raises(Unreadable, match=r"^not a queue: "):
        replies.record(Queue, "not a queue")({"stdout": printed})


def test_a_missing_file_is_not_an_empty_one():
    assert (replies.content(None), replies.content({"content": ""})) == (None, b"")
    assert not replies.any_exists({"/a": None})
    assert replies.any_exists({"/a": None, "/directory": {"sha256": None}})


def test_a_check_holds_unless_it_finds_a_problem():
    assert IS_EMPTY.evaluate(seen(Queue(0)), "a") == Evaluation(
        True, about("a", "the queue is empty"), (("a", "test.queue", "the queue is empty"),))
    assert IS_EMPTY.evaluate(seen(Queue(2)), "a") == Evaluation(
        False, about("a", "2 messages wait"), (("a", "test.queue", "2 messages wait"),))


@pytest.mark.parametrize(("snapshot", "why"), [(seen(Absent("stopped")), "no answer (stopped)"),
                                               (Snapshot({}, {"a": Gone("off")}), "unreachable (off)")])
def test_a_check_is_unknown_without_a_value(snapshot, why):
    assert IS_EMPTY.evaluate(snapshot, "a") == Evaluation(
        None, about("a", f"test.queue: {why}"), (("a", "test.queue", why),))


def test_a_judgement_has_its_own_truth_and_observation():
    check = Check("test.queue", Queue, "the queue is empty", lambda *_: Judgement(None, "it moves", seen=""),
                  fact="waiting", names_node=False)
    assert check.evaluate(seen(Queue(2)), "a") == Evaluation(
        None, overall("it moves"), (("a", "test.queue.waiting", ""),))


def test_the_engine_finds_the_probe_of_a_check():
    assert consulted([IS_EMPTY], "a", ["a", "b"]) == {("a", "test.queue")}


def test_a_check_prints_the_same_in_every_process():
    assert str(IS_EMPTY) == "the queue is empty"
    assert "0x" not in repr(IS_EMPTY)
