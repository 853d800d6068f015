"""Idle RPC clients, keep-alive sessions and slow maintenance commands work with default settings."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.ordinary_clients import assert_unharmed, run_cases

pytestmark = pytest.mark.on_lab("controllers")


def test_clients_with_default_settings_are_not_disconnected(plane: ControlPlane, release: str) -> None:
    plane.wait_healthy()
    try:
        reports = run_cases(plane)
        assert_unharmed(reports)
        if release != "zed":   # whose oslo.messaging cannot replicate reply and fanout queues
            queues = reports["rpc"]["queues"]
            assert any(name.startswith("reply_") for name in queues)
            assert any("_fanout_" in name for name in queues)
            assert set(queues.values()) == {"quorum"}
    finally:
        on(plane.lab, "ctl1", "sh", "-c", "for each; do rabbitmqctl delete_queue $each; done; true", "sh",
           "ordinary", "ordinary.one")
