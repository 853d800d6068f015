"""Which units use oslo.messaging's queue manager."""

from __future__ import annotations

from pathlib import PurePath

import pytest

from .optional import cloud

NOVA = {"nova-conductor", "nova-scheduler", "nova-compute"}
CINDER = {"cinder-scheduler", "cinder-volume", "cinder-backup"}
OWN_CHOICE = "config: {nova: {oslo_messaging_rabbit: {use_queue_manager: false}}}"


@pytest.mark.parametrize(("release", "expected"), [
    ("2026.1", NOVA | CINDER), ("2025.1", set()), (f"2026.1\n{OWN_CHOICE}", CINDER)])
def test_rpc_servers_use_it_unless_the_file_sets_the_option(tmp_path, release, expected):
    opened = cloud(tmp_path, "heat", ("release: 2026.2", f"release: {release}"))
    files = opened.blueprint_with_placeholders().files

    assert expected == {PurePath(file.path).stem for node in ("ctl1", "cmp1") for file in files[node]
                        if b"RABBIT__USE_QUEUE_MANAGER=true" in file.content}
