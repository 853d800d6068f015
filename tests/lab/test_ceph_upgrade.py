"""A Ceph cluster with Debian's packages is upgraded while a client writes, and the upgrade is killed once."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from lab.ceph import assert_runs_the_locked_release, ceph
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, kill_once, removed_afterwards
from lab.test_takeover import released, unpack_release
from opt_outs import keep_as_it_is

COMMIT = "2f9b2338"
CLUSTER = Path(__file__).with_name("clusters") / "ceph.yaml"
LONGEST_GAP_S = 60.0
# One connection, to the port that Nova gives QEMU. Each line of the log is an acknowledged write's duration.
WRITER = """
import os, rados, rbd, time
cluster = rados.Rados(conffile="/etc/ceph/ceph.conf", name="client.tester",
                      conf={"mon_host": "192.168.42.11:6789,192.168.42.12:6789,192.168.42.13:6789"})
cluster.connect()
pool = cluster.open_ioctx("volumes")
rbd.RBD().create(pool, "written", 1 << 30, order=16)
with rbd.Image(pool, "written") as image, open("/root/writes", "w", buffering=1) as log:
    for number in range(1 << 18):
        began = time.monotonic()
        image.write(b"%4096d" % number, number * 4096)
        image.flush()
        print(time.monotonic() - began, file=log)
        if os.path.exists("/run/enough"):
            break
        time.sleep(0.5)
open("/run/ended", "w").close()
"""
READER = """
import rados, rbd, sys
with rados.Rados(conffile="/etc/ceph/ceph.conf", name="client.tester") as cluster:
    with rbd.Image(cluster.open_ioctx("volumes"), "written") as image:
        print(sum(image.read(n * 4096, 4096) == b"%4096d" % n for n in range(int(sys.argv[1]))))
"""


@pytest.mark.long
def test_upgrade_moves_ceph_and_loses_no_write(can_host: None, tmp_path: Path) -> None:
    plane = ControlPlane(tmp_path / "cluster.yaml")
    unpack_release(tmp_path, COMMIT)
    text = CLUSTER.read_text().replace("  firewall: false\n", "")
    text = re.sub(r"(?m)^release: .*", "release: 2026.1", text)   # it has the image of that commit's cloud
    plane.file.write_text(text.replace("cluster: cephtest", "cluster: cephupgrade"))
    with removed_afterwards(plane):
        released(tmp_path, "lab", "up", plane.file, timeout_s=3600)
        on(plane.lab, "ctl1", "sh", "-ec", 'printf %s "$0" >/root/writer; systemd-run python3 /root/writer',
           WRITER)
        keep_as_it_is(plane.file)
        plane.succeed("apply", "--yes")
        assert all(" 18.2." in version for version in ceph(plane, "versions")["overall"])

        upgrade = ("upgrade", "--no-refresh", "--yes")
        kill_once(plane.start(*upgrade, "--json"), lambda event: event["event"] == "ActionDone"
                  and event["step"] == "ceph: stop the OSDs of ctl2 and replace their keys")
        plane.succeed(*upgrade)

        on(plane.lab, "ctl1", "touch", "/run/enough")
        eventually(lambda: "ended" in on(plane.lab, "ctl1", "ls", "/run").split(), "the writer ends", 60.0)
        writes = list(map(float, on(plane.lab, "ctl1", "cat", "/root/writes").split()))
        print(f"{len(writes)} writes; the slowest took {max(writes):.1f} s")
        assert max(writes) < LONGEST_GAP_S
        assert "nothing to do" in plane.succeed(*upgrade).out
        assert "noout" not in ceph(plane, "osd dump")["flags"]
        plane.assert_no_plan()

        plane.lose_all_power()
        assert_runs_the_locked_release(plane)
        assert on(plane.lab, "ctl3", "python3", "-c", READER, str(len(writes))) == str(len(writes))
