"""Horizon and the SPICE console in Chromium. Screenshots are saved beside the cluster file."""

from __future__ import annotations

import re
import signal
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

from fournines.layers.haproxy.tls_config import SOCKET
from lab.cloud import host_of
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services.browser import Browser, browser
from lab.optional_services.client import CONTROLLERS, NAME, PUBLIC_VIP, shown

INSTANCES, FLOATING_IPS = f"https://{NAME}/project/instances/", "172.24.4."
HAS_STYLES = "[...document.styleSheets].some(sheet => sheet.href && sheet.cssRules.length > 100)"
SCREEN_IS_DRAWN = "document.querySelector('#spice-screen canvas')?.width >= 640"
_TELL = ("import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); "
         "s.sendall(sys.argv[2].encode() + b'\\n'); print(s.recv(999).decode())")


@contextmanager
def _forwarded(plane: ControlPlane, name: str, vip: str, port: int) -> Iterator[str]:
    """Chromium's resolver rule for a port of a VIP."""
    process = plane.start("lab", "forward", f"{vip}:{port}", "--cluster", plane.file)
    try:
        assert process.stdout is not None
        yield f"MAP {name}:{port} {process.stdout.readline().split()[1]}"
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate()


@contextmanager
def window_on(plane: ControlPlane, name: str = NAME, vip: str = PUBLIC_VIP) -> Iterator[Browser]:
    with ExitStack() as stack:
        rules = [stack.enter_context(_forwarded(plane, name, vip, port)) for port in (80, 443, 6082)]
        yield stack.enter_context(browser(", ".join(rules)))


def vip_holder(plane: ControlPlane) -> str:
    (holder,) = plane.owners(PUBLIC_VIP, CONTROLLERS)
    return holder


def list_instances(plane: ControlPlane, window: Browser, name: str) -> str:
    """Returns the controller that served the page."""
    window.see(INSTANCES, FLOATING_IPS)
    window.save_screenshot(plane.file.parent / f"horizon-{name}.png")
    log = on(plane.lab, vip_holder(plane), "journalctl", "--unit=haproxy", "--grep=GET .*/project/instances/",
             "--lines=1")
    return re.findall(r"horizon/(ctl\d)", log)[-1]


def serve_only_from(plane: ControlPlane, holder: str, nodes: Iterable[str]) -> None:
    """The HAProxy on ``holder`` sends new requests only to the dashboards of these nodes."""
    for node in CONTROLLERS:
        state = "ready" if node in nodes else "drain"
        assert not on(plane.lab, holder, "python3", "-c", _TELL, SOCKET,
                      f"set server horizon/{node} state {state}")


def log_in_at_the_vip_holder(plane: ControlPlane, window: Browser) -> None:
    """Its HAProxy uses no other dashboard from now on, so that one power loss takes both."""
    holder = vip_holder(plane)
    serve_only_from(plane, holder, [holder])
    window.log_in(f"http://{NAME}/", "admin", plane.secrets()["api.admin"])
    assert window.evaluate("location.protocol") == "https:"


def open_console(plane: ControlPlane, window: Browser, name: str) -> None:
    url = shown(plane, "console url show --spice test")["url"]
    window.open(url)
    try:
        window.wait_until(SCREEN_IS_DRAWN)
    except AssertionError:
        # spice-html5 drops a leading zero byte of its encrypted ticket. A reload makes a new ticket.
        qemu_log = on(plane.lab, host_of(plane), "sh", "-c", "tail -n5 /var/log/libvirt/qemu/*.log")
        if "failed to decrypt RSA encrypted password" not in qemu_log:
            raise
        window.open(url)
        window.wait_until(SCREEN_IS_DRAWN)
    window.save_screenshot(plane.file.parent / f"spice-{name}.png")
