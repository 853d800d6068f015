"""Run Pacemaker's scheduler (crm_simulate) on a rendered configuration."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from lxml import etree

from fournines.formats import cib

from .test_rendered import GOLDEN

CIB = "etc/fournines/cib.xml"
MEMBERS: dict[str, list[str]] = {}
for _example, _node in sorted(path.relative_to(GOLDEN).parts[:2] for path in GOLDEN.glob(f"*/*/{CIB}")):
    MEMBERS.setdefault(_example, []).append(_node)
"""The nodes of each example that has a CIB. The CIB is the same on all of them."""


def configuration(example: str) -> Path:
    return GOLDEN / example / MEMBERS[example][0] / CIB


def simulate(tool: str, before: Path, after: Path, *what: str) -> set[str]:
    """The resources on which the scheduler would act. The resulting state is written to ``after``."""
    done = subprocess.run(
        [tool, "--xml-file", before, "--simulate", "--save-output", after, "--output-as=xml", *what],
        capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    actions = etree.fromstring(done.stdout.encode()).find("actions")
    return set() if actions is None else {each.get("resource", "") for each in actions.iter("rsc_action")}


@cache
def all_started(tool: str, example: str) -> bytes:
    """All members up and everything started: the state after the first load."""
    with TemporaryDirectory() as folder:
        up, started, final = (Path(folder, name) for name in ("up.xml", "started.xml", "final.xml"))
        simulate(tool, configuration(example), up, "--quorum", "1",
                 *(word for name in MEMBERS[example] for word in ("--node-up", name)))
        simulate(tool, up, started)
        _both_sides_are_up_to_date(started)
        simulate(tool, started, final)
        return final.read_bytes()


def _both_sides_are_up_to_date(state: Path) -> None:
    """Set the promotion scores that DRBD's agent would set."""
    configured = cib.parse(state.read_text())
    for each in configured.resources.clones:
        if each.promotable:
            set_attribute(state, f"master-{each.of}", {name: 10000 for name in configured.nodes})


def set_attribute(state: Path, attribute: str, values: Mapping[str, int]) -> None:
    """Set a transient attribute on each node, as a resource agent would."""
    root = etree.parse(state).getroot()
    for node in root.iter("node_state"):
        attributes = node.find("transient_attributes")
        if attributes is None:
            attributes = etree.SubElement(node, "transient_attributes", id=node.get("id", ""))
        prefix = f"status-{node.get('id')}-{attribute}"
        for old in attributes.findall(f"instance_attributes[@id='{prefix}']"):
            attributes.remove(old)
        mine = etree.SubElement(attributes, "instance_attributes", id=prefix)
        etree.SubElement(mine, "nvpair", id=f"{prefix}-value", name=attribute,
                         value=str(values[node.get("uname", "")]))
    state.write_bytes(etree.tostring(root))


def placed(tool: str, state: Path) -> Mapping[str, Mapping[str, str]]:
    """Map each resource to the nodes that run it, with its role on each."""
    return _placed(tool, state.read_bytes())


@cache   # many tests begin with the same state
def _placed(tool: str, state: bytes) -> dict[str, dict[str, str]]:
    done = subprocess.run([tool, "--xml-pipe", "--output-as=xml"], input=state, capture_output=True,
                          timeout=120, check=True)
    found: dict[str, dict[str, str]] = {}
    for each in etree.fromstring(done.stdout).find("cluster_status").iter("resource"):
        roles = found.setdefault(each.get("id").partition(":")[0], {})
        roles |= {node.get("name"): each.get("role") for node in each.iter("node")}
    return found
