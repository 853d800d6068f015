"""Fixtures and helpers for tests that boot lab nodes."""

from __future__ import annotations

import json
import socket
import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from fournines.blueprint.hardware import Hardware
from fournines.errors import CommandFailed
from fournines.findings import Finding
from fournines.lab.drivers.driver import Power
from fournines.lab.lab import Lab
from fournines.lab.network.bridges import fabric_socket
from fournines.lab.process import run
from fournines.lab.requirements import findings
from lab.journals import save_journals
from lab_cluster import small_cluster
from selection import RELEASES, lab_of

if TYPE_CHECKING:
    from lab.controlplane import ControlPlane
    from lab.holder import Holder

TIMEOUT_S = 120.0   # for operations that take a second on an idle host
_BRIEF_S = 30.0     # a shorter test has not waited for a node to return
_HOLDER: pytest.StashKey[Holder] = pytest.StashKey()
_NEEDS_VERIFY: pytest.StashKey[bool] = pytest.StashKey()


def skip_unless_hostable(*, shared_disks: bool = False) -> None:
    """Skips, with the reason, if this host cannot run such a lab."""
    if problems := findings(shared_disks=shared_disks):
        pytest.skip("; ".join(finding.summary for finding in problems))


@pytest.fixture(scope="session")
def can_host() -> None:
    skip_unless_hostable()


@pytest.fixture(scope="session")
def release(request: pytest.FixtureRequest) -> str:
    """A test that depends on this runs once for each OpenStack release, unless its shared lab has one."""
    return getattr(request, "param", RELEASES[0])


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    from lab.labs import BY_RELEASE, LABS  # it imports this module

    name = lab_of(metafunc.definition)
    if name and name not in LABS:
        pytest.fail(f"there is no lab {name}; choose from: {', '.join(LABS)}", pytrace=False)
    if "release" in metafunc.fixturenames and (not name or name in BY_RELEASE):
        metafunc.parametrize("release", RELEASES, indirect=True)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """One lab at a time: a test that names no shared lab may boot its own machines."""
    if not lab_of(item) and _HOLDER in item.config.stash:
        item.config.stash[_HOLDER].take_down()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """A module of long tests ends with verify, which takes a cloud most of a minute."""
    if item.get_closest_marker("long") and (nextitem is None or nextitem.path != item.path):
        item.stash[_NEEDS_VERIFY] = True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    is_slow = report.when == "call" and report.duration > _BRIEF_S and item.get_closest_marker("long")
    if report.failed or is_slow:
        item.stash[_NEEDS_VERIFY] = True
    if report.failed and "plane" in item.funcargs:
        report.sections.append(("lab", save_journals(item.funcargs["plane"])))
    return report


@pytest.fixture(scope="session")
def holder(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Holder]:
    from lab.holder import Holder, built  # it imports this module

    pytestconfig.stash[_HOLDER] = held = Holder(partial(built, tmp_path_factory.mktemp))
    yield held
    held.take_down()


@pytest.fixture(scope="module")
def plane(request: pytest.FixtureRequest, holder: Holder, release: str) -> ControlPlane:
    """The shared lab that the module names: applied and healthy."""
    if not lab_of(request.node):
        pytest.fail("name a lab of tests/lab/labs.py: pytestmark = pytest.mark.on_lab(NAME)", pytrace=False)
    return holder.get(lab_of(request.node), release)


@pytest.fixture(autouse=True)
def _lab_in_order(request: pytest.FixtureRequest) -> Iterator[None]:
    """Undo a test's edits of the cluster file and its faults. A slow or failed test also ends with verify."""
    from lab.holder import put_back
    from lab.labs import LABS

    test = request.node
    if not lab_of(test) or "plane" not in request.fixturenames:
        yield
        return
    held, shared = request.getfixturevalue("holder"), request.getfixturevalue("plane")
    if held.broken_by:
        pytest.fail(f"the lab is not healthy since {held.broken_by}", pytrace=False)
    if test.get_closest_marker("destroys_lab"):
        held.is_spent = True
        yield
        return
    text = shared.file.read_text()
    yield
    try:
        put_back(shared, text, LABS[lab_of(test)].healthy_within_s, verify=_NEEDS_VERIFY in test.stash)
    except Exception:
        held.is_spent, held.broken_by = True, test.nodeid
        raise


@contextmanager
def lab_with(name: str, hardware: Mapping[str, Hardware], problems: Sequence[Finding]) -> Iterator[Lab]:
    """A three-node lab with extra hardware. Skips if there are ``problems``; checks that teardown is
    clean."""
    if problems:
        pytest.skip("; ".join(problem.summary for problem in problems))
    made = Lab(small_cluster(name))
    try:
        made.up(hardware)
        yield made
    finally:
        made.down()
        assert traces(name) == set()


def on(lab: Lab, node: str, *argv: str) -> str:
    """Run a command on a node and return its output."""
    return run(lab.machine(node).enter_argv(argv), timeout_s=TIMEOUT_S).output.strip()


def pings(lab: Lab, node: str, address: str) -> bool:
    """Whether a ping from the node is answered."""
    ping = ("ping", "-n", "-q", "-c", "1", "-W", "1", address)
    return run(lab.machine(node).enter_argv(ping), accept=None, timeout_s=TIMEOUT_S).returncode == 0


def connect(lab: Lab, address: str, port: int = 22, timeout_s: float = TIMEOUT_S) -> socket.socket:
    """A connection from a client in the fabric."""
    link = fabric_socket(lab.fabric.path)
    link.settimeout(timeout_s)
    try:
        link.connect((address, port))
    except OSError:
        link.close()
        raise
    return link


def assert_silent_power_loss(lab: Lab, name: str, address: str) -> None:
    """Power a node off. A connected client must see neither FIN nor RST, and the node cannot be entered."""
    machine = lab.machine(name)
    with connect(lab, address) as peer:
        assert peer.recv(100).startswith(b"SSH-2.0")

        machine.power_off()

        assert machine.power is Power.OFF
        peer.settimeout(2.0)
        with pytest.raises(TimeoutError):   # b"" would be a FIN, ConnectionResetError a RST
            peer.recv(1)
    with pytest.raises(CommandFailed, match="powered off"):
        on(lab, name, "true")


def reset_through_bmc(lab: Lab, node: str, kind: str) -> None:
    """A Redfish request from ctl1."""
    access = lab.bmc.access((node,))
    url = f"https://{access.address}:{access.port}{access.systems[node]}/Actions/ComputerSystem.Reset"
    run(lab.machine("ctl1").enter_argv(["curl", "-fsS", "--config", "-", url, "--json",
                                        json.dumps({"ResetType": kind})]),
        stdin=f'user = "{access.user}:{lab.bmc.password}"', timeout_s=TIMEOUT_S)


def eventually(holds: Callable[[], bool], what: str, timeout_s: float = TIMEOUT_S) -> None:
    """Poll until ``holds`` is true, or fail. Pauses as long as each poll took, to leave CPU time to the
    lab."""
    end = time.monotonic() + timeout_s
    while True:
        asked = time.monotonic()
        if holds():
            return
        assert time.monotonic() < end, f"not within {timeout_s:g} s: {what}"
        time.sleep(max(0.05, time.monotonic() - asked))


def traces(name: str) -> set[str]:
    """Everything that the named lab has on this host, except its image."""
    mounts = {line.split()[1] for line in Path("/proc/self/mounts").read_text().splitlines() if name in line}
    groups = {str(found) for found in Path("/sys/fs/cgroup").glob(f"**/fournines/{name}")}
    files = {str(found) for found in Path("/var/lib/fournines/labs").glob(f"{name}*")}
    namespaces = {str(found) for found in Path("/run/netns").glob(f"fournines-{name}")}
    backing = run(["losetup", "--list", "--noheadings", "--output", "BACK-FILE"]).output.splitlines()
    devices = {file.strip() for file in backing if f"/{name}/" in file}
    devices |= {str(found) for found in Path("/dev").glob(f"fournines-{name}-*")}
    return mounts | groups | files | namespaces | devices | _processes(name)


def _processes(name: str) -> set[str]:
    return {f"{pid} {words}" for pid, words in command_lines().items()
            if f"--machine={name}-" in words or f"labs/{name}/" in words}


def command_lines() -> dict[int, str]:
    """The command line of every process, by PID. Processes that exit meanwhile are left out."""
    found = {}
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found[int(path.parent.name)] = path.read_bytes().replace(b"\0", b" ").decode(errors="replace")
        except (FileNotFoundError, ProcessLookupError):
            continue
    return found
