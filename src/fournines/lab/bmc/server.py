"""The BMC process, started by ``control.Bmc``. It serves Redfish and IPMI, and powers the machines.

    python -m fournines.lab.bmc.server IMAGES LAB_DIRECTORY ADDRESS PORT [ipmi]

Only its sockets are in the lab's network. It acts on the machines like any other command on the lab host.
"""

from __future__ import annotations

import base64
import hmac
import http.server
import json
import os
import socket
import ssl
import sys
import threading
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path

from fournines.errors import FourninesError
from fournines.lab.bmc import ipmi, redfish
from fournines.lab.bmc.behaviour import NORMAL, Behaviour, read_behaviours
from fournines.lab.bmc.control import USER, PowerAction, note_action, write_process
from fournines.lab.bmc.redfish import Reset, ResetType, Response
from fournines.lab.drivers.driver import Machine, Power
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.layout import Layout, read_layout
from fournines.lab.network.bridges import LabLinks, fabric_socket
from fournines.lab.paths import LabPaths

SILENCE_S = 30.0   # an idle connection is closed after this
BODY_LIMIT = 64 << 10
BACKLOG = 32
POLL_S = 0.2


class BmcService:
    """The machines behind the BMC."""

    def __init__(self, images: Path, paths: LabPaths, layout: Layout) -> None:
        self._images = images
        self._paths = paths
        self._layout = layout

    def go_on(self) -> None:
        """Boot the machines that were in their firmware phase when an earlier BMC exited."""
        for name in self._layout.machines:
            if (machine := self._machine(name)).power is Power.STARTING:
                start(machine)

    def knows(self, authorization: str) -> bool:
        """Whether the Authorization header has the right user and password."""
        desired = base64.b64encode(f"{USER}:{self._paths.bmc.password.read_text()}".encode())
        return hmac.compare_digest(authorization.encode(), b"Basic " + desired)

    def ignores(self, node: str) -> bool:
        """Whether a request gets no answer. If so, block until the silence ends. A request about no machine
        is ignored if all are silent."""
        nodes = [node] if node in self._layout.machines else list(self._layout.machines)
        ignored = False
        while all(self._behaviour(each).silent for each in nodes):
            ignored = True
            time.sleep(POLL_S)
        return ignored

    def answer(self, method: str, path: str, body: bytes, by: str) -> Response:
        """Handle a Redfish request. Unless the BMC is slow, returns when a power action has completed."""
        power = {name: self._machine(self._attached(name)).power.value for name in self._layout.machines}
        found = redfish.answer(method, path, body, power)
        return self._accept(found, by, wait=True) if isinstance(found, Reset) else found

    def chassis(self, words: Sequence[str]) -> str:
        """Handle a request of an IPMI simulator. It never waits for an action, because ipmitool would repeat
        its request after a second."""
        match words:
            case [node, *_] if self.ignores(node):
                pass
            case [node, "get", "power"]:
                return f"power:{int(self._machine(self._attached(node)).power is not Power.OFF)}"
            case [node, "set", name, value] if kind := ipmi.ACTIONS.get((name, value)):
                if self._accept(Reset(node, kind), "IPMI", wait=False) == redfish.DONE:
                    return ""
        return ipmi.FAILED

    def _accept(self, asked: Reset, by: str, *, wait: bool) -> Response:
        behaviour, at = self._behaviour(asked.node), datetime.now(UTC)
        reset = Reset(self._attached(asked.node), asked.kind)
        if behaviour.read_only:
            note_action(self._paths.bmc,
                        PowerAction(at, by, reset.node, reset.kind, 0.0, "refused: read-only"))
            return redfish.problem(403, "the account has no privilege to control the power")
        if wait and not behaviour.delay_s:
            return self._act(reset, by, at)
        timer = threading.Timer(behaviour.delay_s, self._act, (reset, by, at))
        timer.daemon = True
        timer.start()
        return redfish.DONE

    def _act(self, reset: Reset, by: str, at: datetime) -> Response:
        machine = self._machine(reset.node)
        try:
            do(machine, reset.kind)
            outcome, said = machine.power.value, redfish.DONE
        except FourninesError as failed:
            outcome, said = failed.message, redfish.problem(500, failed.message)
        took_s = round((datetime.now(UTC) - at).total_seconds(), 3)
        note_action(self._paths.bmc, PowerAction(at, by, reset.node, reset.kind, took_s, outcome))
        return said

    def _behaviour(self, node: str) -> Behaviour:
        return read_behaviours(self._paths.bmc).get(node, NORMAL)

    def _attached(self, node: str) -> str:
        return self._behaviour(node).attached_to or node

    def _machine(self, name: str) -> Machine:
        return self._layout.machine(name, self._images, self._paths)


def do(machine: Machine, kind: ResetType) -> None:
    """Perform one power action. Does nothing if the machine is already in that state."""
    match kind:
        case ResetType.ON:
            start(machine)
        case ResetType.FORCE_OFF:
            machine.power_off()
        case ResetType.GRACEFUL_SHUTDOWN:
            machine.shut_down()
        case ResetType.FORCE_RESTART:
            machine.power_off()
            start(machine)


def start(machine: Machine) -> None:
    """Power on now and boot after the firmware delay. Without it, a fenced node would return while the others
    still recover, which no real server does."""
    if begun := machine.enter_firmware():
        timer = threading.Timer(machine.firmware_s, _boot, (machine, begun))
        timer.daemon = True
        timer.start()


def _boot(machine: Machine, begun: str) -> None:
    try:
        machine.boot(begun)
    except FourninesError as failed:
        print(f"{machine.name} failed to boot: {failed.message}", file=sys.stderr)


class Handler(http.server.BaseHTTPRequestHandler):
    """Handles one connection, in its own thread."""

    protocol_version = "HTTP/1.1"
    timeout = SILENCE_S
    service: BmcService   # set on a subclass, because the server creates the handlers

    def do_GET(self) -> None:
        self._handle(b"")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > BODY_LIMIT:
            self.close_connection = True
            self._respond(redfish.problem(400, f"a body of at most {BODY_LIMIT} bytes is needed"))
            return
        self._handle(self.rfile.read(int(length)))

    def _handle(self, body: bytes) -> None:
        if self.service.ignores(redfish.system_of(self.path)):
            self.close_connection = True
        else:
            self._respond(self._answer(body))

    def _answer(self, body: bytes) -> Response:
        if not redfish.is_open(self.command, self.path) \
                and not self.service.knows(self.headers.get("Authorization", "")):
            return redfish.problem(401, "authentication required")
        return self.service.answer(self.command, self.path, body, str(self.client_address[0]))

    def _respond(self, answer: Response) -> None:
        content = b"" if answer.data is None else json.dumps(answer.data).encode()
        self.send_response(answer.status)
        self.send_header("OData-Version", "4.0")
        if answer.status == HTTPStatus.UNAUTHORIZED:
            self.send_header("WWW-Authenticate", 'Basic realm="Redfish"')
        if content:
            self.send_header("Content-Type", "application/json")
        if answer.status != HTTPStatus.NO_CONTENT:
            self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: object) -> None:
        """Requests are not logged. The service logs power actions."""


class Server(http.server.ThreadingHTTPServer):
    """Serves on an existing socket. The TLS handshake runs in each connection's thread, so that a stalled one
    blocks no other."""

    daemon_threads = True

    def __init__(self, listening: socket.socket, context: ssl.SSLContext, handler: type[Handler]) -> None:
        super().__init__(listening.getsockname(), handler, bind_and_activate=False)
        self.socket.close()
        self.socket = listening
        self._context = context

    def get_request(self) -> tuple[socket.socket, tuple[str, int]]:
        link, peer = self.socket.accept()
        link.settimeout(SILENCE_S)
        return self._context.wrap_socket(link, server_side=True, do_handshake_on_connect=False), peer

    def handle_error(self, request: object, client_address: object) -> None:
        """Log one line for a broken connection."""
        print(f"{client_address}: {sys.exception()!r}", file=sys.stderr)


def main(words: list[str]) -> None:
    """Serves until it is killed."""
    paths = LabPaths(Path(words[1]))
    layout = read_layout(paths.state)
    if layout is None:
        sys.exit("the lab is not up")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(paths.bmc.certificate, paths.bmc.key)
    lab_links = LabLinks(layout.lab, (), ())
    listening = fabric_socket(lab_links.path)
    listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listening.bind((words[2], int(words[3])))
    listening.listen(BACKLOG)
    service = BmcService(Path(words[0]), paths, layout)
    handler = type("LabHandler", (Handler,), {"service": service})
    if words[4:] == ["ipmi"]:
        ipmi.Ipmi(paths.bmc.ipmi, words[2], ipmi.ports(layout.machines),
                  (USER, paths.bmc.password.read_text()), service.chassis, lab_links.inside())
    process = ProcessId.of(os.getpid())
    assert process is not None
    write_process(paths.bmc, process)
    service.go_on()
    Server(listening, context, handler).serve_forever()


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except (FourninesError, OSError) as problem:
        sys.exit(str(problem))
