"""The idle benchmark's reading of /proc."""

import runpy
from pathlib import Path

TICKS = runpy.run_path(str(Path(__file__).parents[2] / "benchmarks" / "idle" / "run.py"))["ticks"]


def test_units_are_summed_over_the_nodes_of_one_lab(tmp_path):
    for pid, (name, group) in enumerate((
            ("ceph-osd", "cloud/ctl1/payload/system.slice/system-ceph.slice/ceph-osd@0.service"),
            ("a) b", "cloud/ctl2/payload/system.slice/system-ceph.slice/ceph-osd@1.service"),
            ("systemd", "cloud/ctl1/payload/init.scope"),
            ("haproxy", "cloudtest/ctl1/payload/system.slice/haproxy.service"))):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / f"{pid}/cgroup").write_text(
            f"3:memory:/system.slice/ssh.service\n2:freezer:/fournines/{group.partition('/payload')[0]}\n"
            f"1:name=systemd:/fournines/{group}\n")
        (tmp_path / f"{pid}/stat").write_text(f"{pid} ({name}) S 1 1 1 0 -1 0 9 9 9 9 1 20 300 4000 20 0\n")
    assert TICKS("cloud", tmp_path) == {"ceph-osd@.service": 2 * 4321, "(systemd)": 4321}
