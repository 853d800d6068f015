"""Run folders of earlier versions open whole, with the old keys, the new ones or both."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from fournines.drills.analysis.observed import observed_from_data
from fournines.drills.analysis.spec import drill_from_data
from fournines.drills.store.reader import read_run, read_values
from fournines.drills.store.reevaluate import reevaluate
from fournines.drills.store.writer import OBSERVED, SPEC, TIMELINE
from report.recorded_runs import WITH_BOTH_KEYS

OLD = ("deeds", "mended", "whole_again", "processors")
NEW = ("injections", "self_heals", "healthy_again", "cpu_load")


def copy_without(keys: tuple[str, ...], below: Path) -> Path:
    folder = Path(shutil.copytree(WITH_BOTH_KEYS, below / WITH_BOTH_KEYS.name))
    removed = []
    for name in (SPEC, TIMELINE, OBSERVED):
        data = json.loads((folder / name).read_text())
        holder = data["drill"] if name == SPEC else data
        for key in set(keys) & set(holder):
            del holder[key]
            removed.append(key)
        (folder / name).write_text(json.dumps(data))
    assert sorted(removed) == sorted(keys)
    return folder


@pytest.mark.parametrize("missing", [(), NEW, OLD], ids=["both", "old", "new"])
def test_nothing_of_a_stored_run_is_lost(missing: tuple[str, ...], tmp_path: Path) -> None:
    folder = copy_without(missing, tmp_path)
    run, observed = read_run(folder), read_values(folder / OBSERVED, observed_from_data)

    # An injection that was only inferred from the drill would have the timeline's moment.
    (stored,) = json.loads((WITH_BOTH_KEYS / TIMELINE).read_text())["deeds"]
    assert [injection.injected_s for injection in run.injections] == [stored["injected_s"]]
    assert stored["injected_s"] != run.timeline.injected_s
    assert read_values(folder / SPEC, drill_from_data).self_heals
    assert observed.healthy_again is True
    assert len(observed.cpu_load) > 1
    assert run.notes == ()
    assert reevaluate(folder) == run.result
