"""Disk changes on a powered-off machine, and the faults that a container must never get."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from fournines.blueprint.hardware import Disk
from fournines.errors import LabError
from fournines.lab.drivers import shared_disk
from fournines.lab.drivers.driver import Power
from fournines.lab.hardware_faults import HardwareFaults
from fournines.lab.layout import Driver, Made
from fournines.lab.paths import NodePaths


def faults(folder, *, shared=False, power=Power.OFF):
    """Of a container with two disks. It has no way to run a command."""
    folder.mkdir(exist_ok=True)
    disks = (Disk("/dev/a", 1, shared=shared), Disk("/dev/b", 1, shared=shared))
    return HardwareFaults(SimpleNamespace(name=folder.name, power=power),
                          Made(Driver.NSPAWN, {}, {"management": "eth0"}, disks), NodePaths(folder))


def fill(machine):
    for number, content in enumerate((b"a", b"b")):
        machine.paths.data(number).write_bytes(content)


def contents(machine):
    return [machine.paths.data(number).read_bytes() for number in (0, 1)]


def test_a_replaced_disk_is_blank(tmp_path):
    machine = faults(tmp_path)
    fill(machine)

    machine.replace_disk("/dev/b")

    assert contents(machine) == [b"a", bytes(1 << 20)]


def test_shared_disks_are_swapped_on_one_node_only(tmp_path):
    nodes = {name: faults(tmp_path / name, shared=True) for name in ("one", "other")}
    shared_disk.prepare({name: each.paths for name, each in nodes.items()},
                        {name: each.made.disks for name, each in nodes.items()})
    fill(nodes["one"])

    nodes["one"].swap_disks("/dev/a", "/dev/b")

    assert [contents(each) for each in nodes.values()] == [[b"b", b"a"], [b"a", b"b"]]


@pytest.mark.parametrize(("setup", "method", "arguments", "said"), [
    ({"power": Power.ON}, "replace_disk", ("/dev/a",), "not hot-pluggable"),
    ({"shared": True}, "replace_disk", ("/dev/a",), "is shared"),
    ({}, "swap_disks", ("/dev/a", "/dev/c"), "has no disk /dev/c"),
    ({}, "swap_disks", ("/dev/a", "/dev/a"), "with itself"),
    ({"power": Power.ON}, "jump_clock", (120,), "is a container"),
    ({"power": Power.ON}, "delay", ("management", 200), "is a container")])
def test_a_refusal_changes_nothing(tmp_path, setup, method, arguments, said):
    machine = faults(tmp_path, **setup)
    fill(machine)

    with pytest.raises(LabError, match=said):
        getattr(machine, method)(*arguments)

    assert contents(machine) == [b"a", b"b"]
