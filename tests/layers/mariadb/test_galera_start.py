"""Which member bootstraps, joins or waits, so that a cluster restarts unattended."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as some

from fournines.on_node.mariadb import galera_start
from fournines.on_node.mariadb.galera_start import (
    ZERO_UUID,
    Act,
    Member,
    Phase,
    Position,
    Settings,
    allow_bootstrap,
    decide,
    member_from,
    position_in,
    recover,
    should_restart,
    wait_for_decision,
)

UUID, OTHER = "868707a4-e6b8-11f1-a9f7-ceb53105c6da", "11111111-e6b8-11f1-a9f7-ceb53105c6da"
NAMES = ("ctl1", "ctl2", "ctl3")


def waiting(name: str, seqno: int, *, last: bool = False, uuid: str = UUID, recorded: bool = True) -> Member:
    return Member(name, Phase.WAITING, Position(uuid, seqno, last, recorded))


def blank(name: str) -> Member:
    return Member(name, Phase.WAITING, Position(ZERO_UUID, -1))


def acts(members: Sequence[Member]) -> dict[str, Act]:
    return {member.name: decide(member.name, members).act for member in members}


def test_the_most_advanced_bootstraps_and_the_others_wait() -> None:
    members = [waiting("ctl1", 54), waiting("ctl2", 55), waiting("ctl3", 53)]
    assert acts(members) == {"ctl1": Act.WAIT, "ctl2": Act.BOOTSTRAP, "ctl3": Act.WAIT}


def test_of_equals_the_first_in_the_file_bootstraps() -> None:
    assert acts([waiting(name, 55) for name in NAMES])["ctl1"] is Act.BOOTSTRAP


def test_the_last_to_leave_wins_over_an_equal() -> None:
    members = [waiting("ctl1", 55), waiting("ctl2", 55), waiting("ctl3", 55, last=True)]
    assert acts(members) == {"ctl1": Act.WAIT, "ctl2": Act.WAIT, "ctl3": Act.BOOTSTRAP}


@pytest.mark.parametrize(("seqnos", "in_ddl", "chosen"), [
    ((55, 55, 55), {"ctl1", "ctl2", "ctl3"}, "ctl1"),   # all were in it: none is void
    ((54, 55, 54), {"ctl1", "ctl2", "ctl3"}, "ctl2"),
    ((55, 55, 55), {"ctl1", "ctl2"}, "ctl3"),           # its history goes on
    ((54, 55, 54), {"ctl2"}, "ctl2"),                   # the others lag behind, and lack a write
    ((55, 54, 56), {"ctl1", "ctl2"}, "ctl3"),           # it has come to the end of the DDL
])
def test_a_member_that_lost_power_during_ddl_counts(
        seqnos: tuple[int, ...], in_ddl: set[str], chosen: str) -> None:
    found = acts([waiting(name, seqno, recorded=name not in in_ddl)
                  for name, seqno in zip(NAMES, seqnos, strict=True)])
    assert found == {name: Act.BOOTSTRAP if name == chosen else Act.WAIT for name in NAMES}


def test_an_interrupted_ddl_does_not_excuse_an_absent_member() -> None:
    members = [waiting("ctl1", 55, recorded=False), waiting("ctl2", 55), Member("ctl3", Phase.UNREACHABLE)]
    assert [decide(name, members).act for name in NAMES[:2]] == [Act.WAIT, Act.WAIT]


@pytest.mark.parametrize("absent", [Phase.UNREACHABLE, Phase.ELSEWHERE, Phase.WITHOUT_QUORUM,
                                    Phase.DISCONNECTED, Phase.JOINING])
def test_no_member_bootstraps_while_another_could_hold_more(absent: Phase) -> None:
    members = [waiting("ctl1", 55), waiting("ctl2", 54), Member("ctl3", absent)]
    decision = decide("ctl1", members)
    assert decision.act is Act.WAIT
    assert "ctl3" in decision.why


def test_different_clusters_are_never_merged() -> None:
    decision = decide("ctl1", [waiting("ctl1", 55), waiting("ctl2", 54), waiting("ctl3", 99, uuid=OTHER)])
    assert decision.act is Act.WAIT
    assert UUID in decision.why
    assert OTHER in decision.why


def test_diverged_histories_are_left_to_the_operator() -> None:
    decision = decide("ctl1", [waiting("ctl1", 50, last=True), waiting("ctl2", 55), waiting("ctl3", 50)])
    assert decision.act is Act.WAIT
    assert "galera_new_cluster" in decision.why


def test_without_data_no_member_bootstraps_unasked() -> None:
    assert set(acts([blank(name) for name in NAMES]).values()) == {Act.WAIT}


def test_a_member_without_data_does_not_count_against_one_with_data() -> None:
    assert acts([blank("ctl1"), waiting("ctl2", 5), waiting("ctl3", 4)])["ctl2"] is Act.BOOTSTRAP


def test_a_primary_component_is_joined_whatever_the_positions() -> None:
    gone = Member("ctl3", Phase.UNREACHABLE)
    members = [Member("ctl1", Phase.PRIMARY), waiting("ctl2", 99, last=True), gone]
    assert decide("ctl2", members).act is Act.JOIN


def test_members_join_one_after_the_other() -> None:
    primary = Member("ctl1", Phase.PRIMARY)
    both = [primary, waiting("ctl2", 5), waiting("ctl3", 5)]
    assert (decide("ctl2", both).act, decide("ctl3", both).act) == (Act.JOIN, Act.WAIT)
    joining = [primary, Member("ctl2", Phase.JOINING), waiting("ctl3", 5)]
    assert decide("ctl3", joining).act is Act.WAIT
    assert decide("ctl3", both, yields=False).act is Act.JOIN


positions = some.builds(Position, some.sampled_from([UUID, UUID, UUID, OTHER, ZERO_UUID]),
                        some.integers(-1, 3), some.booleans(), some.booleans())
phases = some.sampled_from([phase for phase in Phase if phase is not Phase.WAITING])
anybody = some.one_of(positions.map(lambda at: ("waiting", at)), phases.map(lambda phase: ("other", phase)))


@given(some.lists(anybody, min_size=1, max_size=5))
def test_at_most_one_bootstraps_and_no_other_is_unknown_or_further(shape: list[tuple[str, object]]) -> None:
    members = [Member(f"ctl{number}", Phase.WAITING, what) if isinstance(what, Position)
               else Member(f"ctl{number}", Phase(str(what))) for number, (_, what) in enumerate(shape)]
    chosen = [member for member in members if member.position
              and decide(member.name, members).act is Act.BOOTSTRAP]
    assert len(chosen) <= 1
    if chosen:
        known = [member.position for member in members]
        assert None not in known
        position = chosen[0].position
        assert position is not None
        assert all(other.blank or (other.uuid == position.uuid and other.seqno <= position.seqno)
                   for other in known if other is not None)


def test_what_the_health_endpoint_says_is_understood() -> None:
    synced = {"wsrep_cluster_status": "Primary", "wsrep_local_state": "4", "wsrep_connected": "ON"}
    cases: dict[Phase, dict[str, object]] = {
        Phase.PRIMARY: {"status": synced},
        Phase.JOINING: {"status": {**synced, "wsrep_local_state": "3"}},
        Phase.WITHOUT_QUORUM: {"status": {"wsrep_cluster_status": "non-Primary", "wsrep_connected": "ON"}},
        Phase.DISCONNECTED: {"status": {"wsrep_cluster_status": "Disconnected", "wsrep_connected": "OFF"}},
        Phase.ELSEWHERE: {"status": {}, "waiting": None, "joining": False},
        Phase.WAITING: {"status": {}, "waiting": {"uuid": UUID, "seqno": 7, "last": True}},
    }
    for phase, answer in cases.items():
        assert member_from("ctl1", answer).phase is phase
    assert member_from("ctl1", {"status": {}, "joining": True}).phase is Phase.JOINING
    assert member_from("ctl1", cases[Phase.WAITING]).position == Position(UUID, 7, True)


def test_grastate_is_read_as_galera_writes_it() -> None:
    text = f"# GALERA saved state\nversion: 2.1\nuuid:    {UUID}\nseqno:   142\nsafe_to_bootstrap: 1\n"
    assert position_in(text) == Position(UUID, 142, True)
    assert position_in(text.replace("142", "-1").replace(": 1", ": 0")) == Position(UUID, -1, False)
    assert position_in("").blank


@pytest.fixture
def datadir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A member for which galera_recovery reports InnoDB at 55."""
    programs, directory = tmp_path / "programs", tmp_path / "mysql"
    for made in (programs, directory):
        made.mkdir()
    program = programs / "runuser"
    program.write_text(f"#!/bin/sh\necho --wsrep_start_position={UUID}:55\n")
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(programs), prepend=":")
    return directory


@pytest.mark.parametrize(("uuid", "seqno", "copying", "position"), [
    (UUID, 54, False, Position(UUID, 54)),                      # stopped cleanly
    (UUID, -1, False, Position(UUID, 55)),                      # crashed
    (ZERO_UUID, -1, False, Position(UUID, 55, recorded=False)),    # crashed within a DDL
    (ZERO_UUID, -1, True, Position(ZERO_UUID, -1)),                   # during a state transfer
    (UUID, -1, True, Position(UUID, 55)),                       # what was left of one long ago
    (OTHER, -1, False, Position(UUID, 55, recorded=False)),     # as it began a history of its own
    (None, None, False, Position(UUID, 55, recorded=False)),    # the file was removed
])
def test_only_an_interrupted_state_transfer_has_no_position(
        datadir: Path, uuid: str | None, seqno: int | None, copying: bool, position: Position) -> None:
    if uuid:
        (datadir / "grastate.dat").write_text(f"uuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: 0\n")
    if copying:
        (datadir / ".sst").mkdir()
    assert recover(str(datadir)) == position


def test_the_others_learn_all_of_a_position(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(galera_start, "WAITING", str(tmp_path / "waiting.json"))
    position = Position(UUID, 55, last=True, recorded=False)
    galera_start.publish(position, "ctl3 is unreachable")
    told = json.loads((tmp_path / "waiting.json").read_text())
    assert member_from("ctl1", {"status": {}, "waiting": told}).position == position


def test_a_member_without_quorum_restarts_only_for_members_that_wait() -> None:
    me = Member("ctl1", Phase.WITHOUT_QUORUM)
    two = [waiting("ctl2", 5), waiting("ctl3", 5)]
    assert should_restart(me, two)
    assert should_restart(me, [waiting("ctl2", 5), Member("ctl3", Phase.WITHOUT_QUORUM)])
    assert not should_restart(me, [waiting("ctl2", 5), Member("ctl3", Phase.UNREACHABLE)])
    assert not should_restart(me, [waiting("ctl2", 5), Member("ctl3", Phase.PRIMARY)])
    assert not should_restart(me, [Member(name, Phase.WITHOUT_QUORUM) for name in NAMES[1:]])
    assert not should_restart(Member("ctl1", Phase.PRIMARY), two)
    assert should_restart(Member("ctl1", Phase.DISCONNECTED), [Member("ctl2", Phase.PRIMARY)])


@pytest.fixture
def joinable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Settings:
    """A member as its package leaves it, beside two that make a primary component."""
    for name in ("mysql", "sys", "performance_schema"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr(galera_start, "ask_all", lambda names, settings: [
        Member(name, Phase.PRIMARY) for name in names])
    monkeypatch.setattr(galera_start, "take_token", lambda: "")
    monkeypatch.setattr(galera_start, "recover", lambda datadir: Position(ZERO_UUID, -1))
    return Settings("ctl1", 9200, str(tmp_path), dict.fromkeys(NAMES, "127.0.0.1"), 1.0, 0.0, 1.0)


@pytest.mark.parametrize("anew", [False, True])
def test_a_history_goes_on_only_where_all_members_were_seen(tmp_path: Path, anew: bool) -> None:
    """Galera begins another where its file names none."""
    file = tmp_path / "grastate.dat"
    file.write_text(f"version: 2.1\nuuid:    {UUID}\nseqno:   54\nsafe_to_bootstrap: 0\n")
    allow_bootstrap(str(tmp_path), anew=anew)
    assert position_in(file.read_text()) == (Position(ZERO_UUID, -1, True) if anew
                                             else Position(UUID, 54, True))


def test_a_requested_bootstrap_starts_a_new_history(
        joinable: Settings, monkeypatch: pytest.MonkeyPatch) -> None:
    """A member that is absent may hold other writes under the same numbers."""
    monkeypatch.setattr(galera_start, "take_token", lambda: "/run/mariadb-wsrep-new-cluster")
    assert wait_for_decision(joinable).act is Act.JOIN
    monkeypatch.setattr(galera_start, "ask_all", lambda names, settings: [waiting(name, 7) for name in names])
    asked = wait_for_decision(joinable)
    assert (asked.act, asked.anew) == (Act.BOOTSTRAP, True)
    monkeypatch.setattr(galera_start, "take_token", lambda: "")
    monkeypatch.setattr(galera_start, "recover", lambda datadir: Position(UUID, 8))
    chosen = wait_for_decision(joinable)
    assert (chosen.act, chosen.anew) == (Act.BOOTSTRAP, False)


def test_no_cluster_is_bootstrapped_from_an_interrupted_state_transfer(
        joinable: Settings, monkeypatch: pytest.MonkeyPatch) -> None:
    """The others would replace their data with it."""
    half = Path(joinable.datadir, ".sst")
    half.mkdir()
    monkeypatch.setattr(galera_start, "take_token", lambda: "/run/mariadb-wsrep-new-cluster")
    monkeypatch.setattr(galera_start, "ask_all", lambda names, settings: [waiting(name, 7) for name in names])
    told: list[str] = []

    def publish(position: Position, why: str) -> None:
        told.append(why)
        half.rmdir()

    monkeypatch.setattr(galera_start, "publish", publish)
    assert wait_for_decision(joinable).act is Act.BOOTSTRAP
    assert [why.partition(",")[0] for why in told] == ["a state transfer was interrupted here"]


def test_an_empty_member_joins(joinable: Settings) -> None:
    assert wait_for_decision(joinable).act is Act.JOIN


def test_a_member_whose_copy_was_interrupted_joins(joinable: Settings) -> None:
    Path(joinable.datadir, "glance").mkdir()
    Path(joinable.datadir, "grastate.dat").write_text(f"uuid: {ZERO_UUID}\nseqno: -1\n", encoding="utf-8")
    assert wait_for_decision(joinable).act is Act.JOIN


def test_a_member_whose_tables_know_of_a_cluster_joins(joinable: Settings,
                                                       monkeypatch: pytest.MonkeyPatch) -> None:
    Path(joinable.datadir, "glance").mkdir()
    monkeypatch.setattr(galera_start, "recover", lambda datadir: Position(UUID, 7))
    assert wait_for_decision(joinable).act is Act.JOIN


def test_a_server_with_databases_of_its_own_waits_until_they_are_out_of_the_way(
        joinable: Settings, monkeypatch: pytest.MonkeyPatch) -> None:
    """A state transfer would replace them."""
    own = Path(joinable.datadir, "glance")
    own.mkdir()
    told: list[str] = []

    def publish(position: Position, why: str) -> None:
        assert position.blank
        told.append(why)
        own.rename(joinable.datadir + ".kept")

    monkeypatch.setattr(galera_start, "publish", publish)
    assert wait_for_decision(joinable).act is Act.JOIN
    assert len(told) == 1
    assert told[0].startswith(f"glance in {joinable.datadir}: not of this cluster")


def test_only_a_member_may_have_its_galera_data_replaced(tmp_path, monkeypatch):
    marker = tmp_path / "member"
    monkeypatch.setattr(galera_start, "MEMBER_MARKER", str(marker))
    (tmp_path / "nova").mkdir()
    (tmp_path / "grastate.dat").write_text(f"uuid: {UUID}\nseqno: 7\n")
    assert galera_start.own_databases(str(tmp_path), UUID) == []
    assert galera_start.own_databases(str(tmp_path), "another") == ["nova"]
    marker.touch()
    assert galera_start.own_databases(str(tmp_path), "another") == []
