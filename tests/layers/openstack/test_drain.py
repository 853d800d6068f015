"""The drain script waits for in-flight requests before an API stops."""

from __future__ import annotations

import os
import socket
import threading
from pathlib import Path

import pytest

from fournines.on_node.openstack import leave


@pytest.fixture(autouse=True)
def at_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Skip the wait for HAProxy's next agent-check."""
    (tmp_path / "within").write_text("0\n")
    monkeypatch.setattr(leave, "ASKED_WITHIN_S", tmp_path / "within")


def test_it_returns_once_the_last_request_has_its_answer(tmp_path: Path) -> None:
    mark = tmp_path / "leaving"
    with socket.create_server(("127.0.0.1", 0)) as service:
        port = service.getsockname()[1]
        client = socket.create_connection(("127.0.0.1", port))   # stays in the accept queue
        assert leave.connected(port) == 1
        ended = threading.Thread(target=leave.main, args=(str(mark), port))
        ended.start()
        ended.join(0.5)
        assert ended.is_alive()
        assert mark.exists()

        with client, service.accept()[0]:
            pass

        ended.join(60.0)
        assert not ended.is_alive()


def test_haproxys_connections_on_the_same_port_are_not_counted(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As on the VIP holder."""
    own, vip, unset, client = "0C2AA8C0:1388", "652AA8C0:1388", "00000000:0000", "FE2AA8C0:900"
    rows = [(own, unset, "0A", os.getuid()), (vip, unset, "0A", os.getuid() + 1),
            (own, f"{client}9", "01", 0), *((vip, f"{client}{number}", "01", 0) for number in range(5))]
    monkeypatch.setattr(leave, "SOCKETS", tmp_path / "tcp")
    leave.SOCKETS.write_text("sl local_address rem_address st ...\n" + "".join(
        f"{number}: {local} {remote} {state} 0:0 00:0 0 {user} 0 1\n"
        for number, (local, remote, state, user) in enumerate(rows)))
    assert leave.connected(5000) == 1


def test_the_drain_times_out(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(leave, "PATIENCE_S", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as service, socket.create_connection(service.getsockname()):
        leave.main(str(tmp_path / "leaving"), service.getsockname()[1])
    assert capsys.readouterr().out == "still under way after 0.3 s, and cut: 1 requests\n"
