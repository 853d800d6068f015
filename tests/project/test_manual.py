"""The tutorial has the commands that lab tests run, and troubleshooting names real invariants."""

from __future__ import annotations

import ast
import re
import shlex
from pathlib import Path
from types import SimpleNamespace

from fournines.drills.catalog import NAMED
from golden.rendering import blueprint
from lab.cloud import create_instance
from lab.typical_site.tutorial import FIRST_TENANT

ROOT = Path(__file__).resolve().parents[2]
TUTORIAL = (ROOT / "docs" / "tutorial" / "first-instance.md").read_text(encoding="utf-8")


def tutorial_commands(program):
    return [shlex.split(line)[1:] for line in TUTORIAL.splitlines() if line.startswith(f"    {program} ")]


class Recorder:
    """Stands in for a lab without a floating IP, and records the commands that it is given."""

    def __init__(self, folder):
        self.file = folder / "cluster.yaml"
        self.commands = []

    def run(self, *words):
        self.commands.append([str(word).removeprefix(f"{self.file.parent}/") for word in words])
        answers = {"guest-image": "$image", "-fjson": '{"floating_ip_address": "$address"}'}
        return SimpleNamespace(code=0, out=answers.get(words[-1], ""), err="")


def test_the_tutorial_creates_the_instance_as_the_lab_does(tmp_path):
    lab = Recorder(tmp_path)
    create_instance(lab)
    _lookup, *creating = (
        [word for word in words[words.index("openstack") + 1:] if word != "-fjson"]
        for words in lab.commands if "openstack" in words)
    assert tutorial_commands("openstack") == [*creating, *map(str.split, FIRST_TENANT)]
    assert ["lab", "guest-image"] in lab.commands
    assert ["lab", "guest-image"] in tutorial_commands("fournines")
    [login] = tutorial_commands("ssh")
    assert any(login[-1] in words for words in lab.commands)


def test_the_tutorial_deploys_as_the_test_of_bare_hosts_does():
    source = (ROOT / "tests" / "lab" / "test_bare_hosts.py").read_text(encoding="utf-8")
    shared = (ROOT / "tests" / "lab" / "controlplane.py").read_text(encoding="utf-8")
    options = re.search(r'return \(self\.file, (.*), "--ssh-config"', shared)
    tested = [[verb, "cluster.yaml", *ast.literal_eval(options[1])]
              for verb in re.findall(r'plane\.run\("(\w+)", \*plane\.over_ssh\)', source)]
    on_no_node = ("init", "check", "credentials", "lab")
    deploying = [words for words in tutorial_commands("fournines") if words[0] not in on_no_node]
    assert sorted(deploying) == sorted(tested)


def test_every_daemon_and_hook_names_a_drill_or_a_test_that_exists():
    page = (ROOT / "docs" / "explanation" / "node-software.md").read_text(encoding="utf-8")
    rows = re.findall(r"(?m)^\| `.*\|([^|]+)\|$", page.partition("## Changes to upstream")[0])
    named = [re.findall(r"`([^`]+)`", cell) for cell in rows]
    assert rows
    assert all(named)
    assert not [name for names in named for name in names
                if name not in NAMED and not (ROOT / "tests" / name).is_file()]


def test_troubleshooting_names_real_invariants():
    page = (ROOT / "docs" / "how-to" / "troubleshooting.md").read_text(encoding="utf-8")
    tables = "".join(re.findall(r"(?m)^\| Symptom \| Invariant .*\n(?:\|.*\n)+", page))
    cells = re.findall(r"^\|[^|]+\|([^|]+)\|[^|]+\|$", tables, flags=re.MULTILINE)
    named = {name for cell in cells for name in re.findall(r"`([^`]+)`", cell)}
    checked = {each.name for each in blueprint(ROOT / "examples" / "cloud.yaml").invariants}
    assert named - checked == {"every Ceph user reaches its pools",      # only with an external Ceph
                               "every Ceph disk works and has an OSD"}   # only with devices
