"""A drill deletes the port that an interrupted request for a load balancer leaves on its network."""

from __future__ import annotations

import shlex
import uuid

import pytest

from fournines.drills.checkers.jobs import NOTHING_LEFT
from lab.cloud import openstack
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("optional-services")

CREATE_PORT = """
until network=$(openstack network list -fvalue -cName | grep 'shared$'); do sleep 2; done
project=$(openstack network show "$network" -fvalue -cproject_id)
openstack port create --project "$project" --network "$network" "$0" > "$1"
"""


def test_the_drill_leaves_nothing(plane: ControlPlane, tmp_path) -> None:
    port, output = f"ovn-lb-vip-{uuid.uuid4()}", tmp_path / "created"
    create = shlex.join(["fournines", "lab", "run", "--", "timeout", "300", "sh", "-c", CREATE_PORT,
                         port, str(output)])

    verdicts = job_verdicts(plane, *during(create), "--job=load-balancer", *SLOW_PACE)

    assert port in output.read_text()
    assert verdicts[NOTHING_LEFT]["truth"] == "true"
    assert port not in openstack(plane, "port", "list")
