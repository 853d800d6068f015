"""The comparison of Nova's restored records with the domains on the computes."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fournines.layers.nova_compute.restore import nova_database
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.nova_compute.restore.reconcile import (
    POWER,
    Record,
    corrections,
    unknown_domains,
    unrecorded_attachments,
    with_lost_sessions,
)

ACTIVE = Record("a", "web", "cmp1", "active", 1)
STOPPED = replace(ACTIVE, vm_state="stopped", power_state=4)
HOSTS = ("cmp1", "cmp2", "cmp3")


def corrected(record, *domains, unchecked=()):
    return next((each.new for each in corrections([record], domains, unchecked)), record)


def test_a_record_that_agrees_with_its_domain_is_not_touched():
    assert corrections([ACTIVE], [Domain("a", "cmp1", "active")], ["cmp2"]) == ()
    assert corrections([STOPPED], [Domain("a", "cmp1", "stopped")], []) == ()


@pytest.mark.parametrize(("record", "domains", "expected"), [
    (ACTIVE, [("cmp2", "active")], replace(ACTIVE, host="cmp2")),
    (ACTIVE, [("cmp1", "stopped"), ("cmp2", "active")], replace(ACTIVE, host="cmp2")),
    (ACTIVE, [("cmp2", "stopped"), ("cmp1", "stopped")], STOPPED),
    (ACTIVE, [], STOPPED),
    (STOPPED, [("cmp1", "active")], ACTIVE),
    (replace(ACTIVE, task_state="powering-off"), [("cmp1", "active")], ACTIVE),
    (replace(STOPPED, host="", vm_state="shelved_offloaded"), [("cmp1", "active")], ACTIVE),
    (replace(ACTIVE, vm_state="error", held=True), [("cmp1", "stopped")], STOPPED),
])
def test_the_record_follows_the_domain(record, domains, expected):
    assert corrected(record, *(Domain("a", *each) for each in domains)) == expected


def test_an_instance_that_may_run_on_a_silent_compute_is_locked():
    [found] = corrections([ACTIVE], [], ["cmp2"])
    assert str(found) == ("a 'web': error on cmp1, was active on cmp1; locked, because it may be running on "
                          "cmp2")
    assert corrected(STOPPED, Domain("a", "cmp1", "stopped"), unchecked=["cmp2"]).held


def test_only_known_running_instances_with_a_disk_in_ceph_and_no_lock_are_rebooted():
    records = [replace(ACTIVE, uuid=name) for name in ("rbd", "local", "off", "twice")]
    domains = [Domain(name, host, state, uses_rbd=name != "local") for name, host, state in (
        ("rbd", "cmp2", "active"), ("local", "cmp1", "active"), ("off", "cmp1", "stopped"),
        ("twice", "cmp1", "active"), ("twice", "cmp2", "active"), ("unknown", "cmp1", "active"))]
    assert with_lost_sessions(records, corrections(records, domains, []), domains) == ("rbd",)


def test_an_instance_that_already_runs_twice_is_locked():
    [found] = corrections([ACTIVE], [Domain("a", "cmp1", "active"), Domain("a", "cmp2", "paused")], [])
    assert found.hold == "it runs on cmp1, cmp2"


def test_an_instance_whose_volume_has_moved_to_another_is_locked():
    records = [replace(ACTIVE, volumes=frozenset("v")), replace(ACTIVE, uuid="b")]
    domains = [Domain("a", "cmp1", "active"), Domain("b", "cmp1", "active", frozenset("v")),
               Domain("c", "cmp2", "active", frozenset("w"))]
    assert [each.hold for each in corrections(records, domains, [])] == [
        "its volume v is in use by the instance b"]
    assert unrecorded_attachments(records, domains) == {"v": "b"}
    assert unknown_domains(records, domains) == (domains[2],)


def test_a_volume_that_two_instances_share_locks_neither():
    records = [replace(ACTIVE, uuid=uuid, volumes=frozenset("v")) for uuid in "ab"]
    assert corrections(records, [Domain(uuid, "cmp1", "active", frozenset("v")) for uuid in "ab"], []) == ()


@given(host=st.sampled_from(HOSTS), power=st.sampled_from([0, *POWER.values()]),
       state=st.sampled_from([*POWER, "error", "rescued", "resized", "shelved", "soft-delete"]),
       task=st.sampled_from(["", "migrating", "powering-on", "powering-off", "rebooting_hard"]),
       where=st.dictionaries(st.sampled_from(HOSTS), st.sampled_from(list(POWER))),
       unchecked=st.sets(st.sampled_from(HOSTS)))
def test_nova_compute_starts_and_stops_nothing_afterwards(host, power, state, task, where, unchecked):
    """The conditions are those of ComputeManager._init_instance and _sync_instance_power_state."""
    domains = [Domain("a", name, each) for name, each in where.items() if name not in unchecked]
    new = corrected(Record("a", "", host, state, power, task), *domains, unchecked=unchecked)
    local = where.get(new.host)
    resumes = new.vm_state not in ("error", "soft-delete") and new.power_state == 1 and local != "active"
    stops = new.vm_state == "stopped" and local in ("active", "paused")
    assert (resumes, stops, new.task_state) == (False, False, "")
    elsewhere = [name for name, each in where.items() if name != new.host and each in ("active", "paused")]
    assert new.held or not elsewhere or (local in ("active", "paused") and unchecked >= set(elsewhere))


def test_a_name_is_only_text():
    row = '["a", "x\\n\u2028\'; --", null, "error", null, null, "v,w", null]\n'
    [record] = nova_database.parse_records(row)
    assert record == Record("a", "x\n\u2028'; --", "", "error", 0, "", frozenset("vw"))
    domains = [Domain("a", "cmp1'; --", "active", name="instance-0000001f")]
    sql = nova_database.correct(corrections([record], domains, []), domains, [])
    assert "--" not in sql
    assert sql.endswith("AUTO_INCREMENT = 32;\n")
