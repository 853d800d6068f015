"""``observed.json``, written and read back."""

from __future__ import annotations

import hashlib
import json
import math

import pytest

from fournines.drills.analysis.observed import Observed, observed_from_data
from fournines.drills.checkers.bank import BankState
from fournines.drills.faults.effects import Observation
from fournines.drills.model.verdict import Redundancy
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Traces, left_as_found
from fournines.drills.observe.pacemaker_log import TakeoverStep
from fournines.drills.store.old_keys import with_current_keys

NODES = ("ctl1", "ctl2", "ctl3")
CLEAN = Traces({"/etc/hosts": "0", "/etc/gone": None}, trouble=("x dumped core",))
OBSERVED = Observed(
    ("ctl1", "ctl2"), Observation(True, "it is off"), None, "not within 9 s", False,
    Redundancy(1.0, math.inf, math.inf, "x"),
    rows={"ctl1": ["0-1", "0-2"], "ctl2": ["0-1", "0-2"], "ctl3": None},
    bank={"ctl1": BankState([100, 90], ["3-1"]), "ctl2": BankState([100, 91], ["3-1"]), "ctl3": None},
    before={"ctl1": CLEAN, "ctl2": None, "ctl3": CLEAN},
    after={"ctl1": Traces({}, ("a rule",), ("x.service",), (), ("/var is 99%",)), "ctl2": CLEAN,
           "ctl3": CLEAN},
    steps=(TakeoverStep("fencing", "ctl1", 1.0, 2.0),), cpu_load=(Reading(1.5, 30, 2, 200, 0.25),))


def test_all_of_it_is_read_back() -> None:
    written = json.dumps(OBSERVED.as_data(), allow_nan=False)
    assert observed_from_data(json.loads(written)) == OBSERVED


def test_an_old_run_has_one_target() -> None:
    data = json.loads(json.dumps(OBSERVED.as_data()))
    del data["targets"]
    converted = with_current_keys("observed.json", {**data, "target": "ctl2"})
    assert observed_from_data(converted).targets == ("ctl2",)


def test_an_old_run_has_no_cpu_readings() -> None:
    data = json.loads(json.dumps(OBSERVED.as_data()))
    del data["cpu_load"]
    assert observed_from_data(data).cpu_load == ()


def test_file_digests_are_not_stored() -> None:
    def seen(password: str) -> Traces:
        return Traces({"/etc/secret": hashlib.sha256(password.encode()).hexdigest(), "/etc/hosts": "f" * 64})

    before, changed = seen("1234"), seen("12345")
    everywhere = dict.fromkeys(NODES, before)
    observed = Observed(("ctl1",), Observation(True, ""), True, "", True, Redundancy(0.0, 1.0, 1.0),
                        before=everywhere, after={**everywhere, "ctl2": changed})
    written = json.dumps(observed.as_data())
    assert not [digest for traces in (before, changed) for digest in traces.digests.values()
                if str(digest) in written]
    read = observed_from_data(json.loads(written))
    assert left_as_found(read.before, read.after).evidence == ("ctl2: /etc/secret has changed",)
    assert read.before["ctl1"] == read.after["ctl1"]


def test_an_unreachable_node_is_not_recorded_as_unchanged() -> None:
    silent = Observed(("ctl1",), Observation(True, ""), True, "", True, Redundancy(0.0, 1.0, 1.0),
                      before=dict.fromkeys(NODES, CLEAN), after={**dict.fromkeys(NODES, CLEAN), "ctl2": None})
    assert observed_from_data(json.loads(json.dumps(silent.as_data()))).after["ctl2"] is None


def test_an_invalid_balance_is_refused() -> None:
    data = json.loads(json.dumps(OBSERVED.as_data()))
    data["bank"] = [{"nodes": ["ctl1"], "has": {"balances": ["much"], "ledger": []}}]
    with pytest.raises(ValueError, match=r"balances.\d is 'much'"):
        observed_from_data(data)
