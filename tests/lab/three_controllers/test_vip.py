"""Exactly one node has the VIP, whatever happens to its Keepalived."""

from __future__ import annotations

import pytest

from fournines.layers.common import backends
from fournines.operations.context import open_cluster
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.three_controllers import NODES
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(*ONE_PER_DEBIAN)]

# A cache client that idles while the VIP leaves its node. Prints how its next request ends.
LEFT_BEHIND = """
import socket, subprocess, sys, time
idle = socket.create_connection(("192.168.42.101", int(sys.argv[1])), 10)
subprocess.run(["systemctl", "stop", "keepalived"], check=True)
end = time.monotonic() + 20
while (ping := subprocess.run(["ping", "-c1", "-W1", "192.168.42.101"], capture_output=True)).returncode:
    assert time.monotonic() < end, f"no other node has the address after 20 s: {ping}"
    time.sleep(0.1)
try:
    idle.sendall(b"version\\r\\n")
    print(idle.recv(100))
except OSError as error:
    print(type(error).__name__)
"""


def test_the_vip_has_one_holder_after_keepalived_is_killed(plane: ControlPlane) -> None:
    lab = plane.lab

    def holders() -> list[str]:
        return [node for node in NODES if "192.168.42.101" in on(lab, node, "ip", "-o", "-4", "address")]

    (holder,) = holders()
    on(lab, holder, "systemctl", "kill", "--signal=KILL", "--kill-who=all", "keepalived")
    eventually(lambda: len(holders()) == 1, "one holder again")
    seen = [len(holders()) for _ in range(20)]
    assert max(seen) == 1
    plane.wait_healthy()


def test_a_local_client_of_the_old_holder_gets_a_reset(plane: ControlPlane) -> None:
    """Otherwise each pooled connection of that node's APIs would cost a later request a timeout.
    Its own node aborts it. If the kernel cannot do that, the new holder resets it."""
    (holder,) = plane.owners("192.168.42.101", NODES)
    port = backends.cache_port(open_cluster(plane.file).cluster)
    try:
        error = on(plane.lab, holder, "python3", "-c", LEFT_BEHIND, str(port))
        assert error in {"ConnectionAbortedError", "ConnectionResetError"}
    finally:
        on(plane.lab, holder, "systemctl", "start", "keepalived")
    plane.wait_healthy()


def test_keepalived_keeps_its_real_time_limit_after_a_reload(plane: ControlPlane) -> None:
    """Where limits cannot be raised, Keepalived's own real-time setup leaves it none, and it is killed."""
    child = "$(pgrep --parent $(systemctl show --property=MainPID --value keepalived))"
    said = on(plane.lab, "ctl2", "sh", "-c",
              f"systemctl reload keepalived && sleep 1 && grep 'realtime timeout' /proc/{child}/limits")
    assert said.split()[3:5] == ["1000000", "1000000"]


def test_a_hung_keepalived_loses_the_vip(plane: ControlPlane) -> None:
    def holders() -> list[str]:
        return plane.owners("192.168.42.101", NODES)

    (hung,) = holders()
    on(plane.lab, hung, "systemctl", "kill", "--signal=STOP", "--kill-who=all", "keepalived")
    eventually(lambda: bool(set(holders()) - {hung}), "another has taken it")
    assert hung not in holders()
    eventually(lambda: "Watchdog timeout" in on(plane.lab, hung, "journalctl", "--unit=keepalived", "-n100"),
               "it was killed")
    plane.wait_healthy()


def test_a_briefly_stalled_keepalived_is_not_killed(plane: ControlPlane) -> None:
    """Otherwise a stall on all nodes would kill every Keepalived. It resumes to find the VIP taken."""
    (stalled,) = plane.owners("192.168.42.101", NODES)
    main_pid = ("systemctl", "show", "--property=MainPID", "keepalived")
    before = on(plane.lab, stalled, *main_pid)
    on(plane.lab, stalled, "sh", "-c", "pkill -STOP -x keepalived && sleep 4; pkill -CONT -x keepalived")
    plane.wait_healthy()
    assert on(plane.lab, stalled, *main_pid) == before
    assert len(plane.owners("192.168.42.101", NODES)) == 1


def test_stopping_the_quorum_daemon_releases_keepalived(plane: ControlPlane) -> None:
    backup = next(node for node in NODES if node not in plane.owners("192.168.42.101", NODES))

    def state() -> str:
        return on(plane.lab, backup, "cat", "/run/fournines/vrrp/internal").strip()

    on(plane.lab, backup, "sh", "-c", "echo 1 > /run/fournines/witness/internal.aside")
    eventually(lambda: state() == "FAULT", "it stands aside")
    on(plane.lab, backup, "systemctl", "stop", "fournines-vip-witness")
    eventually(lambda: state() == "BACKUP", "it takes part again")
    on(plane.lab, backup, "systemctl", "start", "fournines-vip-witness")
    plane.wait_healthy()
