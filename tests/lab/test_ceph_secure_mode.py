"""With TLS, Ceph's daemons and clients talk in the secure mode."""

from __future__ import annotations

import subprocess

import pytest

from lab.ceph import ceph
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")


def test_the_connections_of_an_osd_are_encrypted(plane: ControlPlane) -> None:
    for messenger in ("client", "cluster"):
        found = ceph(plane, f"tell osd.0 messenger dump {messenger}")["messenger"]["connections"]
        connections = [each["async_connection"] for each in found]
        assert {each["protocol"]["v2"]["con_mode"] for each in connections
                if each["status"]["connected"] and not each["status"]["loopback"]} == {"secure"}


def test_a_client_that_insists_on_the_plain_mode_gets_nothing(plane: ControlPlane) -> None:
    def listing(mode: str) -> int:
        command = ("timeout", "20", "rados", f"--ms-client-mode={mode}", "--pool=volumes", "ls")
        return subprocess.run(plane.lab.machine("ctl1").enter_argv(command), capture_output=True,
                              check=False).returncode

    assert listing("crc secure") == 0
    assert listing("crc") != 0
