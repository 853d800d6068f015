"""The fencing test on a node, against agents that exit as the fence agents' API says."""

from __future__ import annotations

import pytest

from fournines.on_node.pacemaker import fence_test

WARNING = "/usr/sbin/fence_x:7: DeprecationWarning: 'pipes' is deprecated"


@pytest.mark.parametrize(("code", "stderr", "expected"), [
    (0, WARNING, ""),
    (2, WARNING, "reports the power as off, but node2 is running"),
    (1, f"{WARNING}\n2026-01-01 00:00:00,000 ERROR: Ipmitool not found\n\n"
        "2026-01-01 00:00:00,000 ERROR: Please use '-h' for usage", ": Ipmitool not found"),
    (2, "2026-01-01 00:00:00,000 ERROR: Parse error", ": Parse error"),
    (1, "Traceback (most recent call last):\n  File x\nKeyError: 'ip'", ": KeyError: 'ip'"),
    (3, "", ": exit code 3"),
])
def test_only_a_device_that_reports_power_on_passes(tmp_path, code, stderr, expected):
    agent = tmp_path / "fence_x"
    (tmp_path / "stderr").write_text(stderr)
    agent.write_text(f"#!/bin/sh\ncat >/dev/null; cat {tmp_path}/stderr >&2; exit {code}\n")
    agent.chmod(0o755)
    problem = fence_test.ask({"name": "bmc", "node": "node2", "agent": str(agent), "parameters": {}}, 60)
    assert expected in problem
    assert bool(problem) == bool(expected)
