"""drbd_device.py: parsing DRBD's output, recorded from 8.4.11, and reading disks."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.on_node.drbd import drbd_device
from fournines.on_node.lib.disk_content import Refused

PROC = """version: 8.4.11 (api:1/proto:86-101)
srcversion: 059B1B470318F053F5077D5
 0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
    ns:228608 nr:0 dw:65960 dr:230375 al:15 bm:0 lo:129 pe:0 ua:129 ap:0 ep:1 wo:f oos:115644
\t[=============>......] sync'ed: 72.0% (115644/409548)K
\tfinish: 0:00:01 speed: 58,780 (58,780) K/sec
 1: cs:WFConnection ro:Secondary/Unknown ds:Inconsistent/DUnknown C r----s
    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:409548
 3: cs:Unconfigured
"""


def test_proc_drbd_is_parsed() -> None:
    assert drbd_device.states(PROC) == {
        0: {"connection": "SyncSource", "role": "Primary", "peer_role": "Secondary", "disk": "UpToDate",
            "peer_disk": "Inconsistent", "out_of_sync": "115644"},
        1: {"connection": "WFConnection", "role": "Secondary", "peer_role": "Unknown", "disk": "Inconsistent",
            "peer_disk": "DUnknown", "out_of_sync": "409548"},
        3: {"connection": "Unconfigured", "role": "", "peer_role": "", "disk": "", "peer_disk": ""}}


SHOWN = """resource mysql {
    net {
        protocol        \tC; # default
        timeout         \t16; # 1/10 seconds
        shared-secret   \t""; # default
        verify-alg      \t"crc32c";
    }
    _this_host {
        address\t\t\tipv4 10.0.42.100:7700;
        volume 0 {
            device\t\t\tminor 0;
            disk {
                resync-rate     \t102400k; # bytes/second
                c-plan-ahead    \t0; # 1/10 seconds
"""


def test_the_running_settings_are_parsed() -> None:
    assert drbd_device.settings(SHOWN) == {
        "protocol": "C", "timeout": "16", "shared-secret": "", "verify-alg": "crc32c",
        "resync-rate": "102400k", "c-plan-ahead": "0",
        "address": "ipv4 10.0.42.100:7700", "device": "minor 0"}


def test_generations_ignore_the_primary_bit() -> None:
    primary = "7A0AC9D698AE5EE5:A4B2C74994E79265:0000000000000004:0000000000000000:1:1:1:1:0:1:0\n"
    assert drbd_device.generations(primary) == [
        "7A0AC9D698AE5EE4", "A4B2C74994E79264", "0000000000000004", "0000000000000000"]
    assert drbd_device.generations("") == []


def facts(**changed: object) -> dict[str, object]:
    return {"used": False, "connection": "Connected", "disk": "Inconsistent", "peer_disk": "Inconsistent",
            "role": "Secondary", **changed}


@pytest.mark.parametrize("changed", [{"used": True}, {"peer_disk": "UpToDate"}, {"peer_disk": "Outdated"},
                                     {"connection": "WFConnection"}, {"disk": "UpToDate"}])
def test_the_first_sync_needs_two_new_replicas(changed: dict[str, object]) -> None:
    with pytest.raises(Refused, match="not new on both nodes"):
        drbd_device.first("mysql", facts(**changed))


def test_only_zeroed_disks_skip_the_sync() -> None:
    with pytest.raises(Refused, match="not new on both nodes"):
        drbd_device.equal("mysql", facts(peer_disk="UpToDate", zeroed="yes"))
    with pytest.raises(Refused, match="nothing was changed"):
        drbd_device.equal("mysql", facts(zeroed="no"))


def test_the_zeroed_mark_does_not_apply_to_other_metadata(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """They were recreated by hand, perhaps over data."""
    monkeypatch.setattr(drbd_device, "ZEROED", tmp_path)
    disk = tmp_path / "disk"

    def made(number: int) -> str:
        block = bytes(drbd_device.ID_AT) + number.to_bytes(drbd_device.ID_SIZE, "big")
        disk.write_bytes(bytes(1 << 20) + block.ljust(drbd_device.BLOCK, b"\0") + b"less than a block")
        return drbd_device.metadata_id(str(disk))

    assert made(0x592899B2EEA618B7) == "592899b2eea618b7"
    assert not drbd_device.was_zeroed("mysql", str(disk))
    (tmp_path / "mysql").write_text(made(1))
    assert drbd_device.was_zeroed("mysql", str(disk))
    made(2)
    assert not drbd_device.was_zeroed("mysql", str(disk))


def test_only_a_transient_disconnect_is_waited_for() -> None:
    told = [facts(connection="WFConnection"), facts(connection="WFReportParams"), facts(), facts()]
    assert drbd_device.once_connected(lambda: told.pop(0)) == facts()
    assert len(told) == 1
    for connection, within_s in (("StandAlone", 30.0), ("", 30.0), ("WFConnection", 0.3)):
        parted = facts(connection=connection)
        assert drbd_device.once_connected(lambda seen=parted: seen, within_s) == parted


@pytest.mark.parametrize("changed", [{"connection": "StandAlone"}, {"connection": ""}, {"disk": "Diskless"}])
def test_a_standalone_or_diskless_device_is_not_adjusted(changed: dict[str, object]) -> None:
    with pytest.raises(Refused, match="nothing was changed"):
        drbd_device.adjust("mysql", facts(**changed))


def test_only_a_split_brain_is_resolved() -> None:
    with pytest.raises(Refused, match="not split"):
        drbd_device.split("mysql", facts(), "discard")
    with pytest.raises(Refused, match="Primary here"):
        drbd_device.split("mysql", facts(connection="StandAlone", role="Primary"), "discard")
    with pytest.raises(Refused, match="not up"):
        drbd_device.split("mysql", facts(connection=""), "keep")


def test_the_kept_replica_may_already_be_syncing() -> None:
    """It was waiting for the other one, which connects first."""
    drbd_device.split("mysql", facts(connection="SyncSource", role="Primary"), "keep")
