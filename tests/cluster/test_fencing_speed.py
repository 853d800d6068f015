"""The fencing delay and timeouts follow from how long the devices need."""

from __future__ import annotations

import pytest

from fournines.cluster.file import load
from fournines.cluster.timers import derive
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

FILE = """\
cluster: pair
release: zed
recovery: {recover_within: 20s}
networks: {management: {cidr: 10.0.0.0/24}}
vips: {internal: 10.0.0.9}
nodes: [{name: a, management: 10.0.0.1}, {name: b, management: 10.0.0.2}]
layers:
  host: {}
  membership:
    fencing: [{agent: fence_redfish, nodes: {a: {ip: 10.1.0.1}, b: {ip: 10.1.0.2}}%s}]
"""


def timers(tmp_path, device="", more=""):
    (tmp_path / "cluster.yaml").write_text(FILE % device + more)
    return derive(load(tmp_path / "cluster.yaml", SPECS))


@pytest.mark.parametrize(("device", "delay", "timeout"), [
    ("", 15, 60), (", acts_within: 1s", 2, 40), (", acts_within: 5s", 8, 40), (", acts_within: 1m", 90, 360)])
def test_the_delay_outlasts_the_device(tmp_path, device, delay, timeout):
    found = timers(tmp_path, device)
    assert found.seconds("pacemaker.fence_delay") == delay
    assert found.seconds("pacemaker.fence_timeout") == timeout


def test_a_device_too_slow_for_the_recovery_target_is_a_warning(tmp_path):
    (warning,) = timers(tmp_path).warnings
    assert "a fencing device that needs 10 s" in warning.summary
    assert not timers(tmp_path, ", acts_within: 2s").warnings


def test_an_overridden_delay_that_is_too_short_is_a_warning(tmp_path):
    found = timers(tmp_path, ", acts_within: 3s", "overrides: {pacemaker.fence_delay: 2s}\n")
    assert any("power each other off" in each.summary for each in found.warnings)


@pytest.mark.parametrize("value", ["soon", "0s", "2m", "5"])
def test_a_wrong_time_is_refused(tmp_path, value):
    with pytest.raises(ClusterFileError) as refused:
        timers(tmp_path, f", acts_within: {value}")
    assert "acts_within" in str(refused.value.findings[0])
