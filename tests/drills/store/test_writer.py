"""A run folder takes whatever the probes have read."""

from __future__ import annotations

import json
from types import SimpleNamespace

from fournines.drills.store.writer import RunFolder
from fournines.layers.openstack.tenant_work.facts import WorkFacts


def test_the_health_of_a_cloud_with_running_jobs_is_written(tmp_path):
    work = WorkFacts((), {("cinder-backup.service", "ctl1"): {"backup": 2}}, {})
    snapshot = SimpleNamespace(values={"ctl1": {"work": work}}, gone={})
    RunFolder(tmp_path).write_health("after.json", SimpleNamespace(findings=(), snapshot=snapshot))
    written = json.loads((tmp_path / "after.json").read_text())
    assert list(written["values"]["ctl1"]["work"]["running"].values()) == [{"backup": 2}]
