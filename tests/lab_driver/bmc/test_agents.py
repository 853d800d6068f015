"""Debian's fence agents against the lab's BMC on loopback, with machines that only record their power."""

from __future__ import annotations

import shutil
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from fournines.lab.bmc.behaviour import NORMAL, Behaviour
from fournines.lab.bmc.control import USER, Bmc
from fournines.lab.bmc.ipmi import Ipmi
from fournines.lab.bmc.redfish import system_uri
from fournines.lab.bmc.server import BmcService, Handler, Server
from fournines.lab.drivers.driver import Power
from fournines.lab.layout import Driver, Layout, Made
from fournines.lab.paths import LabPlaces, Places
from lab_driver.bmc.test_server import LOOPBACK, Switch

NODES = ("node1", "node2")
ON, FAILED, OFF = 0, 1, 2   # exit codes of the agents


@dataclass
class Bench:
    bmc: Bmc
    machines: dict[str, Switch]
    agent: str
    parameters: Callable[[str], dict[str, object]]

    def fence(self, action: str, node: str = "node1", timeout_s: float = 120, **more: object) -> int:
        told = {"action": action, "ip": LOOPBACK, "username": USER, "password": self.bmc.password,
                "power_wait": 0, **self.parameters(node), **more}
        return subprocess.run([self.agent], input="".join(f"{key}={value}\n" for key, value in told.items()),
                              env={"REQUESTS_CA_BUNDLE": str(self.bmc.places.authority)}, text=True,
                              timeout=timeout_s, check=False).returncode

    def power(self) -> list[Power]:
        return [machine.power for machine in self.machines.values()]


def free_udp_ports() -> dict[str, int]:
    with socket.socket(type=socket.SOCK_DGRAM) as one, socket.socket(type=socket.SOCK_DGRAM) as other:
        for each in (one, other):
            each.bind((LOOPBACK, 0))
        return {node: each.getsockname()[1] for node, each in zip(NODES, (one, other), strict=True)}


@pytest.fixture(params=[
    pytest.param("redfish", marks=pytest.mark.tool("fence_redfish", "fence-agents")),
    pytest.param("ipmi", marks=pytest.mark.tool("fence_ipmilan", "fence-agents"))])
def bench(request: pytest.FixtureRequest, tool: str, tmp_path: Path,
          monkeypatch: pytest.MonkeyPatch) -> Iterator[Bench]:
    machines = {node: Switch() for node in NODES}
    monkeypatch.setattr(Layout, "machine", lambda _, name, *__: machines[name])
    bmc = Bmc(Places(tmp_path / "images", tmp_path), LabPlaces(tmp_path), IPv4Address(LOOPBACK))
    bmc.prepare()
    service = BmcService(tmp_path, LabPlaces(tmp_path), Layout(
        "small", "abc", "", ("management",), dict.fromkeys(NODES, Made(Driver.NSPAWN, {}, {}))))
    if request.param == "ipmi":
        if not (shutil.which("ipmi_sim") and shutil.which("ipmitool")):
            pytest.skip("needs the Debian packages openipmi and ipmitool")
        ports = free_udp_ports()
        ipmi = Ipmi(bmc.places.ipmi, LOOPBACK, ports, (USER, bmc.password), service.chassis)
        yield Bench(bmc, machines, tool, lambda node: {"ipport": ports[node], "lanplus": 1, "cipher": 3})
        bmc.behave(dict.fromkeys(NODES, NORMAL))
        ipmi.close()
        return
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(bmc.places.certificate, bmc.places.key)
    listening = socket.create_server((LOOPBACK, 0))
    server = Server(listening, context, type("TestHandler", (Handler,), {"service": service}))
    threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
    yield Bench(bmc, machines, tool,
                lambda node: {"ipport": listening.getsockname()[1], "systems_uri": system_uri(node)})
    bmc.behave(dict.fromkeys(NODES, NORMAL))
    server.shutdown()
    server.server_close()


def test_a_reboot_powers_only_its_node_off_and_on(bench: Bench) -> None:
    assert bench.fence("reboot", "node2") == 0

    assert [(each.node, each.asked) for each in bench.bmc.actions()] == [("node2", "ForceOff"),
                                                                         ("node2", "On")]
    assert bench.power() == [Power.ON, Power.STARTING]


def test_a_wrong_password_changes_nothing(bench: Bench) -> None:
    assert bench.fence("off", password="guess") == FAILED
    assert bench.bmc.actions() == ()


def test_a_slow_bmc_acts_late_and_the_agent_waits(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(delay_s=2)})

    assert bench.fence("off") == 0

    assert bench.power() == [Power.OFF, Power.ON]
    assert bench.bmc.actions()[0].took_s >= 2


def test_a_read_only_bmc_reports_the_power_and_keeps_it_on(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(read_only=True)})

    assert bench.fence("status") == ON
    assert bench.fence("off", power_timeout=1) == FAILED

    assert bench.power() == [Power.ON, Power.ON]
    assert {each.outcome for each in bench.bmc.actions()} == {"refused: read-only"}


def test_a_miswired_bmc_powers_another_machine_and_reports_success(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(attached_to="node2")})

    assert bench.fence("off") == 0

    assert bench.power() == [Power.ON, Power.OFF]
    assert bench.fence("status") == OFF


def test_a_silent_bmc_does_not_answer_and_never_acts_later(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(silent=True)})
    assert bench.fence("status", "node2") == ON

    with pytest.raises(subprocess.TimeoutExpired):
        bench.fence("off", timeout_s=3)

    bench.bmc.behave({"node1": NORMAL})
    assert bench.fence("status") == ON
    assert bench.bmc.actions() == ()
