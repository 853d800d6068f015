"""Idle RPC clients, keep-alive sessions and slow maintenance commands work with default settings."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.ordinary_clients import assert_unharmed, run_cases


# It holds one SQL connection for over 30 s. A second lab on the same cores makes health checks fail.
@pytest.mark.long
def test_clients_with_default_settings_are_not_disconnected(plane: ControlPlane) -> None:
    plane.become_whole()
    try:
        assert_unharmed(run_cases(plane))
    finally:
        on(plane.lab, "ctl1", "sh", "-c", "for each; do rabbitmqctl delete_queue $each; done; true", "sh",
           "ordinary", "ordinary.one")
