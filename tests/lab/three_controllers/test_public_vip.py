"""A public VIP is added to a running cluster, and removed again."""

from __future__ import annotations

import pytest

from lab.conftest import connect, on
from lab.stalls import NODES, VIP
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(*ONE_PER_DEBIAN)]

PUBLIC = "192.168.42.102"


def served(plane, port):
    try:
        connect(plane.lab, PUBLIC, port, 10.0).close()
    except (ConnectionRefusedError, TimeoutError):   # the firewall drops
        return False
    return True


def add_and_check_public_vip(plane):
    plane.change(f"internal: {VIP}",
                 f"internal: {VIP}\n  public: {{address: {PUBLIC}, fqdn: cloud.example.org}}")
    applied = plane.run("apply", plane.file)
    assert applied.code == 0, applied.out + applied.err
    plane.wait_healthy()
    assert plane.owners(PUBLIC, NODES) == plane.owners(VIP, NODES)
    ports = (3306, 5000, 5671, 5672, 9292, 11211, 11212)
    assert [port for port in ports if served(plane, port)] == [5000, 9292]
    assert on(plane.lab, "ctl2", "getent", "hosts", "cloud.example.org").split()[0] == PUBLIC


def test_the_public_vip_serves_the_apis_and_nothing_else(plane):
    before = plane.file.read_text()
    add_and_check_public_vip(plane)
    plane.file.write_text(before)
    assert plane.run("apply", plane.file, "--yes").code == 0
    assert plane.owners(PUBLIC, NODES) == []
