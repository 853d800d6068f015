"""Nothing moves while all controllers are slow, and one that is hung, dead or degraded is replaced."""

from __future__ import annotations

import json
import time
from contextlib import closing
from pathlib import Path
from statistics import median

import pytest

from fournines.drills.model.operation import Outcome
from fournines.drills.store.reader import read_run
from lab.api_load import User, loops
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.stalls import VIP, sql
from lab.three_controllers import NODES

pytestmark = pytest.mark.on_lab("overload")

THROTTLED_S, SERVED_WITHIN_S, SAMPLE_S = 60, 10, 10
SHARE = 0.9   # of the CPU time that the drill's clients alone cost, which depends on the host
LOGINS = 9   # one for each of Keystone's slots: their hashes use up the quota on a host of any speed


def used_cpu_s(plane: ControlPlane) -> float:
    """The average of the controllers."""
    root = Path("/sys/fs/cgroup")
    unified = root / "unified" if (root / "unified").exists() else root
    stat = (unified / "fournines" / plane.lab.name / "cpu.stat").read_text()
    return int(dict(line.split() for line in stat.splitlines())["usage_usec"]) / 1e6 / len(NODES)


def overload(plane: ControlPlane) -> float:
    """Throttle all controllers. Returns when that ended."""
    machines, before_s = plane.lab.machines, used_cpu_s(plane)
    time.sleep(SAMPLE_S)
    percent = round(100 * SHARE * (used_cpu_s(plane) - before_s) / SAMPLE_S)
    with loops(LOGINS, User(plane, VIP).log_in) as durations:
        try:
            for machine in machines:
                machine.throttle(percent)
            time.sleep(THROTTLED_S)
            assert all(machine.throttled for machine in machines)
        finally:
            for machine in machines:
                machine.throttle(0)
        ended_s = time.monotonic()
    print(f"at {percent} % of a core, logins took {median(durations):.1f} s, at most {max(durations):.1f} s")
    return ended_s


def test_nothing_is_refused_or_moved_while_all_are_throttled(plane: ControlPlane, tmp_path) -> None:
    running = tmp_path / "running"
    drill = plane.start("drill", "run", "no-fault", "--json", "--during",
                        f"touch {running}; while test -e {running}; do sleep 1; done")
    try:
        eventually(lambda: running.exists() or drill.poll() is not None, "the drill's clients run", 600)
        assert running.exists()
        with closing(sql(plane)) as session, session.cursor() as cursor:
            ended_s = overload(plane)
            time.sleep(SERVED_WITHIN_S)
            assert cursor.execute("SELECT 1")   # a move of the writer or the VIP would have cut it
    finally:
        running.unlink(missing_ok=True)
        out, err = drill.communicate(timeout=1200)
        print(err)

    history = read_run(plane.file.parent / json.loads(out)["folder"]).history
    assert [request for request in history.operations if request.error == "status 503"] == []
    assert {request.path for request in history.operations if request.outcome is Outcome.OK
            and ended_s < request.done_s < ended_s + SERVED_WITHIN_S} == set(history.paths)


@pytest.mark.parametrize("drill", ["hang-keystone", "hang-broker", "power-off-vip-holder"])
def test_a_hung_or_dead_member_is_still_replaced(plane: ControlPlane, drill: str) -> None:
    """A busy host can leave the verdict unknown, but every path must be served while the fault lasts."""
    done = plane.run("drill", "run", drill, "--watch", "20s", "--json")
    assert done.out, done.err
    run = read_run(plane.file.parent / done.data["folder"])
    print(run.result.verdict)
    assert run.result.verdict.truth is not False, done.err
    served = {request.path for request in run.history.operations if request.outcome is Outcome.OK
              and run.timeline.healed_s - SERVED_WITHIN_S < request.done_s < run.timeline.healed_s}
    assert served >= {row.path for row in run.result.rows}


def test_a_holder_that_loses_packets_gives_up_the_vip(plane: ControlPlane) -> None:
    (holder,) = plane.owners(VIP, NODES)
    since = f"--since=@{int(time.time())}"
    done = plane.run("drill", "run", "lose-packets-of-vip-holder", "--watch", "30s")
    print(done.out, done.err)
    for peer in {*NODES} - {holder}:
        assert f"Node {holder} is degraded" in on(plane.lab, peer, "journalctl", "--unit=haproxy", since)
    assert holder not in plane.owners(VIP, NODES)
