"""``release`` and ``distro`` select a platform, and what it does not support is refused at its line."""

from __future__ import annotations

import re
from pathlib import Path

import jsonschema
import pytest
from ruamel.yaml import YAML

from fournines.cluster.file import load
from fournines.cluster.schema import schema
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

EXAMPLES = Path(__file__).parents[2] / "examples"


def written(folder: Path, release: str, example: str = "three-controllers", services: str = "") -> Path:
    text = re.sub(r"(?m)^release: .*$", f"release: {release}", (EXAMPLES / f"{example}.yaml").read_text())
    file = folder / "cluster.yaml"
    file.write_text(text.replace("[keystone, glance", f"[keystone, {services}glance"))
    return file


def refusals(file: Path) -> list[tuple[str, str]]:
    """Each message with the line that it points at."""
    with pytest.raises(ClusterFileError) as refused:
        load(file, SPECS)
    lines = file.read_text().splitlines()
    return [(f"{each.summary}: {each.remedy}", lines[each.where.line - 1]) for each in refused.value.findings]


@pytest.mark.parametrize(("release", "platform"), [
    ("2025.1", ("2025.1", "debian13")), ('"2025.1"', ("2025.1", "debian13")),
    ("epoxy", ("2025.1", "debian13")), ("epoxy\ndistro: debian13", ("2025.1", "debian13")),
    ("zed", ("zed", "debian12")), ("zed\ndistro: debian12", ("zed", "debian12"))])
def test_the_release_selects_the_platform(tmp_path: Path, release: str, platform: tuple[str, str]) -> None:
    file = written(tmp_path, release)
    cluster = load(file, SPECS)
    assert (cluster.release, cluster.distro) == platform
    jsonschema.validate(YAML(typ="safe").load(file), schema(SPECS))


@pytest.mark.parametrize(("release", "message"), [
    ("2025.2", "release is 2025.2: write one of: 2026.2, hibiscus, 2026.1, gazpacho, 2025.1, epoxy, zed"),
    ("epoxi", 'release is "epoxi": did you mean epoxy?'),
    ("[zed]", "release is a list: write one of: 2026.2, hibiscus, 2026.1, gazpacho, 2025.1, epoxy, zed"),
    ("zed\ndistro: ubuntu", 'distro is "ubuntu": write one of: debian13, debian12'),
    ("2025.1\ndistro: debian12",
     "Debian 12 ships release zed, not 2025.1: write distro: debian13, or release: zed")])
def test_an_unknown_platform_is_refused(tmp_path: Path, release: str, message: str) -> None:
    assert [said for said, _ in refusals(written(tmp_path, release))] == [message]


def test_a_service_of_another_release_is_refused(tmp_path: Path) -> None:
    ((said, line),) = refusals(written(tmp_path, "zed", services="placement, "))
    assert said.startswith("placement is not supported on release zed (Debian 12)")
    assert said.endswith("remove it, or write release: 2026.2")
    assert "placement" in line


def test_the_network_controller_group_is_refused_on_debian_13(tmp_path: Path) -> None:
    file = written(tmp_path, "2025.1", "three-node-active-passive-zed")
    (central, _), (network, line) = refusals(file)
    assert central.startswith("ceilometer-central is not supported on release 2025.1 (Debian 13)")
    assert "OVN's highly available gateways replace the network controller group" in network
    assert network.endswith("use the layer ovn instead, or write release: zed")
    assert line.split()[0] == "network:"


@pytest.mark.parametrize("example", ["three-node-shared-disk", "two-node-arbitrator"])
def test_shared_disks_and_arbitrators_are_accepted_on_debian_12(tmp_path: Path, example: str) -> None:
    assert load(written(tmp_path, "zed", example), SPECS).distro == "debian12"
