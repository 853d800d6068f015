"""Slow readers and brief network outages end no connection."""

from __future__ import annotations

import pytest

from lab import stalls
from selection import ONE_PER_DEBIAN, RELEASES

pytestmark = pytest.mark.on_lab("controllers")


def test_a_download_and_a_dump_may_pause(plane):
    plane.wait_healthy()
    stalls.assert_paused_readers_get_everything(plane)


@pytest.mark.only_on(RELEASES[0])
def test_ssh_survives_a_link_cut(plane):
    stalls.assert_ssh_survives_a_link_cut(plane, "ctl2")


@pytest.mark.only_on(*ONE_PER_DEBIAN)
def test_row_locks_are_released_when_the_vip_holder_is_lost(plane):
    stalls.assert_row_locks_end_with_the_vip_holder(plane)
