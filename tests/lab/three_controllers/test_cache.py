"""The active memcached, as it moves between nodes."""

from __future__ import annotations

import re

import pytest

from fournines.layers.common import backends
from fournines.operations.context import open_cluster
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(*ONE_PER_DEBIAN)]

ASK = "exec 3<>/dev/tcp/$1/11211 && printf '%b\\r\\nquit\\r\\n' \"$0\" >&3 && timeout 2 cat <&3"


def test_a_deleted_key_does_not_return_with_a_cache_that_hung(plane: ControlPlane) -> None:
    address = backends.cache_address(open_cluster(plane.file).cluster)

    def ask(command: str) -> str:
        return on(plane.lab, "ctl1", "bash", "-c", f"{ASK}; true", command, address)

    def in_use() -> str:
        listening = re.search(r"STAT inter \S*192\.168\.42\.1(\d)", ask("stats settings"))
        return f"ctl{listening[1]}" if listening else ""

    plane.wait_healthy()
    hung = in_use()
    assert "STORED" in ask("set role 0 600 5\\r\\nadmin")
    on(plane.lab, hung, "systemctl", "kill", "--signal=STOP", "memcached")
    eventually(lambda: in_use() not in (hung, ""), "another is in use")
    assert "NOT_FOUND" in ask("delete role")
    on(plane.lab, hung, "systemctl", "kill", "--signal=CONT", "memcached")
    plane.wait_healthy()
    others = {"ctl1", "ctl2", "ctl3"} - {hung}
    try:
        for node in others:
            on(plane.lab, node, "systemctl", "stop", "memcached")
        eventually(lambda: in_use() == hung, "the first is in use again")
        assert ask("get role").split() == ["END"]
    finally:
        for node in others:
            on(plane.lab, node, "systemctl", "start", "memcached")
    plane.wait_healthy()
