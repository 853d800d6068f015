"""What ``status`` says of a compute, and when it may return to service."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.layers.common.remote_nodes import RECORDED, STATES
from fournines.layers.pacemaker_remote.health import NoRecoveryDue, Record, Registered, Remote, Watched

CONTROLLERS = ("ctl1", "ctl2")
ONLINE = Remote("online", True, "", 0, "")
LOST, OFF = Remote("unclean", False, "", 0, ""), Remote("offline", False, "", 0, "")
FENCED = replace(OFF, ban="fenced", fenced_at=1000)
EARLIER = Record(in_nova=True, registered=True, busy=False, maintenance=False, held_down=False,
                 recovery="finished", notified_at=900)


def notified(status: str) -> Record:
    return replace(EARLIER, recovery=status, notified_at=1003)


def seen(remote: Remote, record: Record | None) -> Snapshot:
    return Snapshot({"ctl2": {STATES: {"cmp1": remote},
                              RECORDED: {"cmp1": record} if record else Absent("refused")}},
                    {"ctl1": Gone("off"), "cmp1": Gone("off")})


@pytest.mark.parametrize(("remote", "record", "words", "may_return"), [
    (ONLINE, None, "watches it", True),
    (LOST, EARLIER, "nothing is evacuated until it has been fenced", False),
    (replace(LOST, fencing_failure="timeout"), EARLIER, "fencing it has failed (timeout). Nothing is", False),
    (replace(LOST, fencing_failure="error", refusal="2 are lost"), EARLIER, "because 2 are lost", False),
    (FENCED, None, "Masakari does not answer", False),
    (FENCED, EARLIER, "has not been notified yet", False),
    (FENCED, replace(EARLIER, maintenance=True), "Masakari has it on maintenance", False),
    (FENCED, notified("running"), "are being evacuated", False),
    (FENCED, notified("error"), "will try again", False),
    (FENCED, notified("failed"), "instances may be left on it", True),
    (FENCED, notified("finished"), "to return it to service: fournines node resume cmp1", True),
    (replace(OFF, ban="drained"), EARLIER, "is drained", True),
    (OFF, EARLIER, "stonith_admin --reboot cmp1", True),
])
def test_the_reason_says_what_becomes_of_the_instances(remote, record, words, may_return):
    evaluated = Watched(CONTROLLERS).evaluate(seen(remote, record), "cmp1")
    assert evaluated.truth is (remote is ONLINE)
    assert words in evaluated.because
    assert NoRecoveryDue(CONTROLLERS, "cmp1").evaluate(seen(remote, record), "").truth is may_return


def test_nothing_is_known_without_a_quorate_controller():
    silent = Snapshot({"ctl2": {STATES: Absent("no quorum")}}, {"ctl1": Gone("off")})
    assert Watched(CONTROLLERS).evaluate(silent, "cmp1").truth is None
    assert NoRecoveryDue(CONTROLLERS, "cmp1").evaluate(silent, "").truth is None


@pytest.mark.parametrize(("computes", "registered", "in_nova", "holds"), [
    (("cmp1",), True, True, True), (("cmp1",), False, True, False), (("cmp1",), False, False, True),
    ((), True, False, False)])
def test_the_segment_has_the_computes_that_nova_knows(computes, registered, in_nova, holds):
    snapshot = seen(ONLINE, replace(EARLIER, registered=registered, in_nova=in_nova))
    assert Registered(CONTROLLERS, computes).evaluate(snapshot, "").truth is holds
