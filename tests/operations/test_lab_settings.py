"""A file for real servers in a lab. No lab is built: tests/lab/test_smallest_file.py does that."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines import api, cli
from fournines.api import Via
from fournines.errors import FourninesError, LabError
from fournines.lab.layout import Driver, Layout, machines_of, write_layout
from fournines.lab.paths import Paths
from fournines.layers import nftables
from fournines.operations.location import lab_setup

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture(autouse=True)
def paths(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Paths:
    made = Paths(labs=tmp_path / "labs")
    for module in ("operations.location.lab", "lab.lab"):
        monkeypatch.setattr(f"fournines.{module}.Paths", lambda: made)
    monkeypatch.chdir(tmp_path)
    return made


def written(example: str) -> api.Opened:
    assert cli.run(["init", "--example", example]) == 0
    return api.load("cluster.yaml")


def planned(opened: api.Opened, *, keep_settings: bool = False) -> tuple[api.Opened, str]:
    said: list[str] = []
    return lab_setup.for_lab(opened, said.append, keep_settings=keep_settings), "".join(said)


def as_reached(opened: api.Opened, via: Via, ssh_config: Path | None = None) -> api.Opened:
    return opened.with_settings(opened.locate(via, ssh_config).substitute)


def drivers(opened: api.Opened) -> set[Driver]:
    return {made.driver for made in machines_of(opened.cluster, opened.hardware()).values()}


def record(paths: Paths, opened: api.Opened) -> None:
    """What ``lab up`` leaves on disk."""
    cluster = opened.cluster
    lab = paths.lab(cluster.name)
    lab.directory.mkdir(parents=True)
    write_layout(lab.state, Layout(cluster.name, "", "", tuple(cluster.networks),
                                   machines_of(cluster, opened.hardware())))
    lab_setup.leave_notes(opened)


@pytest.mark.parametrize("example", ["cloud", "three-controllers", "guide-two-node"])
def test_the_lab_of_a_written_file_renders_as_its_example(example: str) -> None:
    """Except that three-controllers.yaml turns two defaults off, that scratch space stays on a disk, and that
    only the written cloud is monitored."""
    text = (EXAMPLES / f"{example}.yaml").read_text().replace(", in_memory: true", "")
    text = text.replace("  # lab; real hosts write monitoring", "  monitoring")
    Path("example.yaml").write_text(text.replace("quotas: false, scratch: false", "scratch: {size_gib: 1}"))
    in_lab, said = planned(written(example))
    assert "unlike the cluster file" in said
    assert (in_lab.blueprint_with_placeholders().files
            == api.load("example.yaml").blueprint_with_placeholders().files)


@pytest.mark.parametrize("example", ["smallest", "everything"])
def test_a_cloud_runs_in_containers_unless_it_keeps_its_settings(example: str) -> None:
    real = api.load(EXAMPLES / f"{example}.yaml")
    in_lab, said = planned(real)
    assert in_lab.blueprint_with_placeholders().files
    assert "emulation for KVM" in said
    assert not in_lab.hardware()
    assert planned(real, keep_settings=True) == (real, "")
    assert Driver.QEMU in drivers(real)


def test_only_fence_devices_outside_the_lab_are_substituted() -> None:
    real = written("two-node-arbitrator")
    assert [set(device.nodes) for device in real.cluster.specs.membership.fencing] == [{"node1", "node2"}]
    in_lab, said = planned(real)
    assert in_lab.cluster.specs.membership.fencing == "lab"
    assert "its own BMC" in said

    real.file.write_text(real.file.read_text().replace("192.0.2.2}", "192.168.42.254}"))
    real = api.load(real.file)
    assert planned(real)[0].cluster.specs.membership == real.cluster.specs.membership


def test_tunnels_on_the_management_network_keep_the_kernel_datapath() -> None:
    file = written("smallest").file
    file.write_text(file.read_text().replace(", tunnel_network: tunnel", ""))
    in_lab, said = planned(api.load(file))
    assert "datapath" not in said
    assert in_lab.blueprint_with_placeholders().files
    assert drivers(in_lab) == {Driver.QEMU}


@pytest.mark.parametrize("example", ["cloud", "production-lab", "three-controllers", "guide-two-node",
                                     "three-node-active-passive", "three-node-shared-disk"])
def test_a_file_for_a_lab_is_taken_as_it_is(example: str) -> None:
    opened = api.load(EXAMPLES / f"{example}.yaml")
    assert planned(opened) == (opened, "")


@pytest.mark.parametrize("example", ["smallest", "guide-two-node"])
def test_later_commands_substitute_only_in_the_lab(example: str, paths: Paths) -> None:
    real = written(example)
    in_lab = planned(real)[0]
    record(paths, in_lab)
    for via, config in ((Via.AUTO, None), (Via.SSH, paths.lab(real.cluster.name).ssh_config)):
        assert as_reached(real, via, config).cluster == in_lab.cluster != real.cluster
    assert as_reached(in_lab, Via.LAB).cluster == planned(real)[0].cluster == in_lab.cluster
    on_hosts = as_reached(real, Via.SSH)
    assert on_hosts is real
    assert any(each.path == nftables.RULESET for own in on_hosts.blueprint_with_placeholders().files.values()
               for each in own)
    with pytest.raises(LabError, match="without --keep-settings"):
        planned(real, keep_settings=True)


def test_a_lab_that_kept_the_settings_goes_on_keeping_them(paths: Paths) -> None:
    real = written("smallest")
    record(paths, real)
    assert planned(real) == (real, "")
    assert as_reached(real, Via.LAB) is real


def test_via_chooses_the_location(paths: Paths) -> None:
    opened = written("smallest")
    assert (opened.locate().via, opened.locate().arguments) == (Via.SSH, ())
    with pytest.raises(FourninesError, match="no lab of the cluster"):
        opened.locate(Via.LAB)
    record(paths, opened)
    lab, hosts = opened.locate(), opened.locate(Via.SSH)
    assert (lab.via, lab.is_disposable, lab.needs_preflight) == (Via.LAB, True, False)
    assert (hosts.arguments, hosts.is_disposable, hosts.needs_preflight) == (("--via", "ssh"), False, True)
    over_ssh = opened.locate(Via.SSH, paths.lab(opened.cluster.name).ssh_config)
    assert (over_ssh.via, over_ssh.is_disposable, over_ssh.needs_preflight) == (Via.SSH, False, False)
