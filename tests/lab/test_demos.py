"""The README's demos build their labs, power off the VIP holder and end with a healthy cluster."""

from __future__ import annotations

import re
import shutil
import sys

import pytest

from installations import ROOT
from lab.conftest import skip_unless_hostable
from lab.controlplane import ControlPlane, removed_afterwards


@pytest.mark.parametrize(("example", "command"), [
    ("three-controllers", "demo"),
    ("guide-two-node", "demo active-passive"),
    ("cloud", "demo-cloud")], ids=["demo", "demo-active-passive", "demo-cloud"])
def test_a_demo_succeeds(example, command, tmp_path):
    """It runs in a copy with another cluster name, because it would reuse a lab that the user has left up."""
    skip_unless_hostable()
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    (tmp_path / ".venv").symlink_to(sys.prefix)
    (tmp_path / "examples").mkdir()
    file = tmp_path / "examples" / f"{example}.yaml"
    text = (ROOT / "examples" / file.name).read_text()
    file.write_text(re.sub(r"(?m)^cluster: .*", "cluster: demotest", text))
    script, *arguments = command.split()

    with removed_afterwards(ControlPlane(file)):
        done = ControlPlane(file, tmp_path / "scripts" / script).succeed(*arguments)
        print(done.out, done.err)
        assert len(list(tmp_path.glob("runs/*-power-off-vip-holder/report.html"))) == 1
