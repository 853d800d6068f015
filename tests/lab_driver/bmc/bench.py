"""The lab's BMC on loopback for Debian's fence agents, with machines that only record their power."""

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

from fournines.lab.bmc.behaviour import NORMAL
from fournines.lab.bmc.control import USER, Bmc
from fournines.lab.bmc.ipmi import Ipmi
from fournines.lab.bmc.redfish import system_uri
from fournines.lab.bmc.server import BmcService, Handler, Server
from fournines.lab.drivers.driver import Power
from fournines.lab.layout import Driver, Layout, Made
from fournines.lab.paths import LabPaths, Paths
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
                              env={"REQUESTS_CA_BUNDLE": str(self.bmc.paths.authority)}, text=True,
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
    bmc = Bmc(Paths(tmp_path / "images", tmp_path), LabPaths(tmp_path), IPv4Address(LOOPBACK))
    bmc.prepare()
    service = BmcService(tmp_path, LabPaths(tmp_path), Layout(
        "small", "abc", "", ("management",), dict.fromkeys(NODES, Made(Driver.NSPAWN, {}, {}))))
    if request.param == "ipmi":
        if not (shutil.which("ipmi_sim") and shutil.which("ipmitool")):
            pytest.skip("needs the Debian packages openipmi and ipmitool")
        ports = free_udp_ports()
        ipmi = Ipmi(bmc.paths.ipmi, LOOPBACK, ports, (USER, bmc.password), service.chassis)
        yield Bench(bmc, machines, tool, lambda node: {"ipport": ports[node], "lanplus": 1, "cipher": 3})
        bmc.behave(dict.fromkeys(NODES, NORMAL))
        ipmi.close()
        return
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(bmc.paths.certificate, bmc.paths.key)
    listening = socket.create_server((LOOPBACK, 0))
    server = Server(listening, context, type("TestHandler", (Handler,), {"service": service}))
    threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
    yield Bench(bmc, machines, tool,
                lambda node: {"ipport": listening.getsockname()[1], "systems_uri": system_uri(node)})
    bmc.behave(dict.fromkeys(NODES, NORMAL))
    server.shutdown()
    server.server_close()
