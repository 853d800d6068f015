"""One busy address does not hold up a user at another."""

from __future__ import annotations

import re
import time
from statistics import median

import pytest

from fournines.lab.network.bridges import segments
from fournines.lab.process import run
from fournines.operations.context import open_cluster
from lab.api_load import User, loops, seconds
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")

VIP, BUSY, OTHER = "198.51.100.10", "198.51.100.201", "198.51.100.202"
LOOPS, ROUNDS = 30, 7


@pytest.fixture
def addresses(plane: ControlPlane):
    fabric, bridge = plane.lab.fabric, f"net{segments(open_cluster(plane.file).cluster).index('public')}"
    for address in (BUSY, OTHER):
        run(fabric.inside(("ip", "address", "replace", f"{address}/32", "dev", bridge)))
    yield
    for address in (BUSY, OTHER):
        run(fabric.inside(("ip", "address", "delete", f"{address}/32", "dev", bridge)))


def queues(log: str, address: str) -> list[tuple[str, int]]:
    """Each request's backend, and how many requests left its queue while it waited there."""
    pattern = rf'{re.escape(address)}:\d+ \S+ \S+ (\S+)/\S+ .* \d+/(\d+) "'
    return [(backend, int(ahead)) for backend, ahead in re.findall(pattern, log)]


@pytest.mark.usefixtures("addresses")
def test_a_user_does_not_queue_behind_thirty_loops(plane: ControlPlane) -> None:
    other = User(plane, VIP, OTHER)
    idle_s = median(seconds(other.list_servers) for _ in range(3))
    with loops(LOOPS, User(plane, VIP, BUSY).list_servers) as durations:
        eventually(lambda: len(durations) >= LOOPS // 3, "the loops have reached Nova", 300)
        since = f"--since=@{int(time.time())}"
        busy_s = median(seconds(other.list_servers) for _ in range(ROUNDS))
    print(f"median: {idle_s:.1f} s idle, {busy_s:.1f} s beside the loops, {median(durations):.1f} s in them")

    (holder,) = plane.owners(VIP, ("ctl1", "ctl2", "ctl3"))
    log = on(plane.lab, holder, "journalctl", "--unit=haproxy", "--output=cat", since)
    assert max(ahead for _, ahead in queues(log, BUSY)) >= LOOPS // 6
    assert {backend for backend, _ in queues(log, OTHER)} == {"keystone", "nova"}
    assert median(ahead for _, ahead in queues(log, OTHER)) <= 1   # a service's request may go first
