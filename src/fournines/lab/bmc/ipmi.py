"""IPMI for the lab's BMC: one ``ipmi_sim`` of OpenIPMI per machine, each on its own UDP port.

The simulator speaks the protocol and runs a ``chassis_control`` command for each power request. That command
passes the request to the BMC process through a UNIX socket. Source: ipmi_lan(5).
"""

from __future__ import annotations

import os
import shlex
import shutil
import socketserver
import subprocess
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError, LabUnavailable
from fournines.lab.bmc.redfish import ResetType
from fournines.lab.process import run

SIMULATOR = "ipmi_sim"
FIRST_PORT = 623
PASSWORD_LENGTH = 16   # the longest that IPMI 1.5 allows, and the simulator
LISTEN_TIMEOUT_S = 30.0
FAILED = "failed"
# The simulator's words for ``set``.
ACTIONS = {("power", "0"): ResetType.FORCE_OFF, ("power", "1"): ResetType.ON,
           ("reset", "1"): ResetType.FORCE_RESTART, ("shutdown", "1"): ResetType.GRACEFUL_SHUTDOWN}
# The path is relative, because that of a UNIX socket may have only 107 bytes.
_CHASSIS_CONTROL = f"""cd "$(dirname "$0")" || exit
reply=$(echo "$*" | socat -t 86400 - UNIX-CONNECT:socket) && [ "$reply" != {FAILED} ] && echo "$reply"
"""
_CONTROLLER = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n"


def ports(nodes: Iterable[str]) -> dict[str, int]:
    """Each machine's UDP port, which ``fence_ipmilan`` calls ``ipport``."""
    return {node: port for port, node in enumerate(nodes, FIRST_PORT)}


def demand() -> None:
    """Raise ``LabUnavailable`` unless the simulator is installed."""
    if shutil.which(SIMULATOR) is None:
        raise LabUnavailable(f"the lab's BMC needs {SIMULATOR} to speak IPMI",
                             hint="apt-get install --no-install-recommends openipmi")


class Ipmi:
    """The simulators of one BMC process. They die with the thread that creates this object.

    ``chassis`` answers a request such as ``node1 get power``. ``inside`` is the command prefix that enters
    the network to listen in. Raises ``LabError`` if a simulator does not listen.
    """

    def __init__(self, directory: Path, address: str, listen: Mapping[str, int], account: tuple[str, str],
                 chassis: Callable[[Sequence[str]], str], inside: Sequence[str] = ()) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(mode=0o700)
        write_durably(directory / "chassis-control", _CHASSIS_CONTROL.encode())
        write_durably(directory / "controller.emu", _CONTROLLER.encode())
        self._server = _serve(directory / "socket", chassis)
        self._simulators = []
        for node, port in listen.items():
            config = directory / f"{node}.conf"
            write_durably(config, _config(directory, node, address, port, account).encode())
            self._simulators.append(subprocess.Popen(
                [*inside, "setpriv", "--pdeathsig", "KILL", SIMULATOR, "--nostdio", "--nopersist",
                 "--config-file", str(config), "--command-file", str(directory / "controller.emu"),
                 "--state-dir", str(directory)], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        self._wait_listening({f"{address}:{port}" for port in listen.values()}, inside)

    def close(self) -> None:
        """Stop the simulators."""
        for simulator in self._simulators:
            simulator.kill()
            simulator.wait()
        self._server.shutdown()
        self._server.server_close()

    def _wait_listening(self, desired: set[str], inside: Sequence[str]) -> None:
        end = time.monotonic() + LISTEN_TIMEOUT_S
        while missing := desired - set(run([*inside, "ss", "--udp", "--all", "--numeric"]).output.split()):
            if time.monotonic() > end or any(each.poll() is not None for each in self._simulators):
                self.close()
                raise LabError(f"{SIMULATOR} does not listen on {', '.join(sorted(missing))}")
            time.sleep(0.05)


def _config(directory: Path, node: str, address: str, port: int, account: tuple[str, str]) -> str:
    user, password = account
    control = shlex.join(["sh", str(directory / "chassis-control"), node])
    levels = "".join(f"  allowed_auths_{level} md5\n" for level in ("callback", "user", "operator", "admin"))
    return (f'name "{node}"\nset_working_mc 0x20\nstartlan 1\n  addr {address} {port}\n  priv_limit admin\n'
            f'{levels}  guid {uuid.uuid4().hex}\nendlan\nchassis_control "{control}"\n'
            f'user 2 true "{user}" "{password[:PASSWORD_LENGTH]}" admin 10 md5\n')


def _serve(path: Path, chassis: Callable[[Sequence[str]], str]) -> socketserver.BaseServer:
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            self.wfile.write(f"{chassis(self.rfile.readline().decode().split())}\n".encode())

    directory = os.open(path.parent, os.O_PATH)
    try:
        server = socketserver.ThreadingUnixStreamServer(f"/proc/self/fd/{directory}/{path.name}", Handler)
    finally:
        os.close(directory)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()
    return server
