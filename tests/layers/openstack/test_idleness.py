"""The list of queues in which requests wait is whole, or the probe fails."""

from __future__ import annotations

import os
import subprocess

import pytest

from fournines.layers.openstack.tenant_work.idleness import queues_probe

# RabbitMQ 4.0 prints this when a broker does not answer, and exits with 0.
TIMED_OUT = ('{:badrpc, {:timeout, 60.0, "Some queue(s) are unresponsive,'
             ' use list_unresponsive_queues command."}}')


@pytest.mark.parametrize(("last_line", "exit_code", "is_known"), [
    ("conductor\t0", 0, True), (TIMED_OUT, 0, False), ("conductor\t0", 69, False)])
def test_a_short_list_is_no_proof(site, tmp_path, last_line, exit_code, is_known):
    tool = tmp_path / "rabbitmqctl"
    tool.write_text(f"#!/bin/sh\ncat <<'END'\nscheduler\t2\n{last_line}\nEND\nexit {exit_code}\n")
    tool.chmod(0o755)
    request = queues_probe(site).requests[site.controllers[0]]

    done = subprocess.run(request.argv, env={"PATH": f"{tmp_path}:{os.defpath}"}, capture_output=True,
                          text=True, check=False)

    assert (done.returncode == 0) == is_known
    assert done.stdout.split() == ["scheduler"]
