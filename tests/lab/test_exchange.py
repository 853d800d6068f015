"""A dead controller of the cloud example, with its OSD and gateway, gives way to one with another name."""

from __future__ import annotations

import re
import time

import pytest

from fournines.operations.context import open_cluster
from lab.cloud import create_instance, in_guest, openstack
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud", area="exchange"), pytest.mark.destroys_lab]

_ELECTIONS_S = 300.0
_TOO_EARLY = "keeps its quorum|are down, since|on an OSD that is up|former broker"   # refusals that pass


def test_a_dead_controller_is_exchanged_by_following_the_messages(plane: ControlPlane) -> None:
    address = create_instance(plane)
    number = int(open_cluster(plane.file).cluster.controllers[-1].name[-1])   # of a kept lab too
    dead, new = f"ctl{number}", f"ctl{number + 1}"
    plane.lab.machine(dead).power_off()
    assert "remove it from the cluster file" in " ".join(plane.run("plan").out.split())

    plane.change(f"name: {dead}", f"name: {new}")
    for network in ("192.168.52", "198.51.100", "10.0.53", "172.24.4"):
        plane.change(f"{network}.1{number}", f"{network}.1{number + 1}")
    refused = plane.run("apply")
    advice = re.search(r"run fournines (node remove \w+)", " ".join(refused.err.split()))
    assert advice, refused.out + refused.err

    deadline = time.monotonic() + _ELECTIONS_S
    while (done := plane.run(*advice[1].split(), "--yes", timeout_s=3600.0)).code:
        assert re.search(_TOO_EARLY, done.err), done.out + done.err
        assert time.monotonic() < deadline, done.err
        time.sleep(15)

    plane.assert_no_plan()
    tree = on(plane.lab, "ctl1", "ceph", "osd", "tree")
    assert (dead in tree, new in tree) == (False, True), tree
    assert dead not in openstack(plane, "compute", "service", "list", "-fvalue", "-cHost").split()
    assert in_guest(plane, address, "echo alive") == "alive"
