"""A pinned wheel file reaches the nodes, and restarts only its own service. The cluster ends as it began."""

from __future__ import annotations

import hashlib
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines import api
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on("2026.2")]

NODES, UNITS = ("ctl1", "ctl2", "ctl3"), ("keystone", "glance-api", "placement-api")
PROJECT = "openstack-placement"
VERSIONS, FIX = "placement/handlers/root.py", "    version_data['pinned_fix'] = True\n"
BEFORE_FIX = "    version_json = jsonutils.dumps("


def processes(plane: ControlPlane) -> dict[tuple[str, str], str]:
    return {(node, unit): on(plane.lab, node, "systemctl", "show", "-P", "InvocationID", unit)
            for node in NODES for unit in UNITS}


def nodes_with_fix(plane: ControlPlane) -> list[str]:
    """Asks each node's running Placement."""
    fetch = "import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1]).read())"
    return [node.name for node in api.load(plane.file).cluster.controllers
            if "pinned_fix" in on(plane.lab, node.name, "python3", "-c", fetch,
                                  f"http://{node.management}:8778/")]


def patched_wheel(plane: ControlPlane) -> Path:
    """The locked Placement, with a further key in its list of versions."""
    fetched = plane.run("fetch-wheels", plane.file, "--json")
    assert fetched.code == 0, fetched.err
    locked = api.load(plane.file).cluster.platform.release.environment.wheel(PROJECT)
    [original] = Path(str(fetched.data["cache"]), locked.sha256).glob("*.whl")
    patched = plane.file.with_name(original.name)
    with zipfile.ZipFile(original) as source, zipfile.ZipFile(patched, "w") as target:
        for member in source.infolist():
            content = source.read(member)
            if member.filename == VERSIONS:
                assert BEFORE_FIX.encode() in content
                content = content.replace(BEFORE_FIX.encode(), (FIX + BEFORE_FIX).encode())
            target.writestr(member, content)
    return patched


@pytest.fixture
def wheel(plane: ControlPlane) -> Iterator[Path]:
    before, patched = plane.file.read_text(), patched_wheel(plane)
    yield patched
    plane.file.write_text(before)
    patched.unlink()
    applied = plane.run("apply", plane.file)
    assert applied.code == 0, applied.out + applied.err
    assert nodes_with_fix(plane) == []
    plane.assert_no_plan()


def test_a_wheel_file_reaches_the_nodes_unless_its_hash_is_wrong(plane: ControlPlane, wheel: Path) -> None:
    def environments() -> list[str]:
        return [on(plane.lab, node, "ls", "/opt/fournines/openstack") for node in NODES]

    started, installed, wrong = processes(plane), environments(), "0" * 64
    plane.change("\nlayers:", f"\nwheels: {{pins: {{{PROJECT}: {wheel.name} sha256:{wrong}}}}}\nlayers:")
    refused = plane.run("upgrade", plane.file, "--yes", "--no-refresh")
    assert (refused.code, "does not have the expected hash" in refused.err) == (1, True), refused.err
    plane.change(wrong, hashlib.sha256(wheel.read_bytes()).hexdigest())
    assert (processes(plane), environments()) == (started, installed)

    applied = plane.run("apply", plane.file)
    assert applied.code == 0, applied.out + applied.err

    assert nodes_with_fix(plane) == list(NODES)
    restarted = {key for key, invocation in processes(plane).items() if invocation != started[key]}
    assert restarted == {(node, "placement-api") for node in NODES}
    plane.assert_no_plan()
