"""What the instance of the lab ``cloud`` can do that needs the computes' keys and certificates."""

from __future__ import annotations

import re
from urllib.parse import unquote

from fournines.layers.common import backends
from lab.cloud import BOOT_ID, create_instance, host_of, in_guest, openstack
from lab.compute_rights import VIP, client
from lab.conftest import eventually
from lab.controlplane import ControlPlane


def assert_the_console_opens(plane: ControlPlane) -> None:
    url = unquote(openstack(plane, "console", "url", "show", "test", "-fvalue", "-curl"))
    token = re.search(r"token=([\w-]+)", url)[1]
    assert client(plane, "ctl1", "console_greeting", VIP, backends.CONSOLE_PORT, token).startswith("QEMU")


def assert_migrates_live_and_has_a_console(plane: ControlPlane) -> None:
    address = create_instance(plane)
    boot, source = in_guest(plane, address, BOOT_ID), host_of(plane)
    assert_the_console_opens(plane)
    openstack(plane, "server", "migrate", "--live-migration", "--wait", "test")
    assert (host_of(plane) != source, in_guest(plane, address, BOOT_ID)) == (True, boot)
    assert_the_console_opens(plane)


def assert_resizes_onto_another_compute(plane: ControlPlane) -> None:
    address, source = create_instance(plane), host_of(plane)
    service = ("compute", "service", "set", source, "nova-compute")
    openstack(plane, "flavor", "create", "--ram", "160", "--vcpus", "1", "--disk", "1", "larger")
    openstack(plane, *service, "--disable")
    try:
        openstack(plane, "server", "resize", "--flavor", "larger", "--wait", "test")
        assert host_of(plane) != source
        in_guest(plane, address, "true")
        openstack(plane, "server", "resize", "revert", "test")
        eventually(lambda: "ACTIVE" in openstack(plane, "server", "show", "test", "-fvalue", "-cstatus"),
                   "the resize is reverted", 300)
    finally:
        openstack(plane, *service, "--enable")
        openstack(plane, "flavor", "delete", "larger")
