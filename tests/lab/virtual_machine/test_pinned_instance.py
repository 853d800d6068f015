"""The virtual machine becomes a compute with huge pages and a dedicated CPU."""

from __future__ import annotations

import re

import pytest

from lab.cloud import openstack
from lab.conftest import on
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, changed
from lab.labs import VIRTUAL_COMPUTE

pytestmark = [pytest.mark.on_lab("virtual-machine"), pytest.mark.destroys_lab]


def test_an_instance_runs_with_huge_pages_and_a_dedicated_cpu(plane: ControlPlane) -> None:
    if "compute:" not in (text := plane.file.read_text()):
        plane.file.write_text(changed(text, VIRTUAL_COMPUTE))
    applied = plane.run("apply", "--yes", timeout_s=DEPLOY_TIMEOUT_S)
    assert applied.code == 0, applied.out + applied.err
    image = openstack(plane, "image", "create", "--file", plane.run("lab", "guest-image").out.strip(),
                      "-fvalue", "-cid", "guest").strip()
    try:
        openstack(plane, "server", "create", "--image", image, "--flavor=pinned", "--no-network", "--wait",
                  "pinned")

        domain = on(plane.lab, "vm1", "sh", "-c", "virsh dumpxml $(virsh list --state-running --name)")
        assert "<vcpupin vcpu='0' cpuset='0'/>" in domain
        assert re.search(r"HugePages_Total: +64\nHugePages_Free: +0\n",
                         on(plane.lab, "vm1", "cat", "/proc/meminfo"))
    finally:
        openstack(plane, "server", "delete", "--wait", "pinned")
        openstack(plane, "image", "delete", image)
