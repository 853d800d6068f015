"""Fixtures and hooks for all tests. Hypothesis has no deadlines, because the CPU is shared."""

from __future__ import annotations

import asyncio
import gc
import os
import shutil
import signal
from collections.abc import Callable, Generator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

import idle_clock
import results
import selection
from store_cluster import World

settings.register_profile("shared machine", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("shared machine")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--golden-update", action="store_true", default=False,
                     help="regenerate the golden files; review the diff before committing")
    parser.addoption("--area", default="", help="run only these areas, separated by commas; see selection.py")
    parser.addoption("--record", action="store_true", help="write each test's result to tests/results.json")


def pytest_configure(config: pytest.Config) -> None:
    # Tests started in a shell's background ignore SIGINT, and their children inherit that. The tests of
    # Ctrl-C need the default handler.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    # Pacemaker's tools are in sbin, which is not on an ordinary user's PATH.
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if config.getoption("--record"):
        config.pluginmanager.register(results.Recorder(results.FILE, results.commit_of(config.rootpath)))
    config.addinivalue_line("markers", "on_lab(name, area): runs on that shared lab of tests/lab/labs.py")
    config.addinivalue_line("markers", "destroys_lab: leaves its shared lab unfit for other modules")
    config.addinivalue_line("markers",
                            "root: skipped without root, which namespaces and chown need")
    config.addinivalue_line(
        "markers", "tool(program, package): runs a program, a name on PATH or a path with wildcards; skipped "
                   "where it is missing, naming its Debian package")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    if config.getoption("--record") and config.args_source is pytest.Config.ArgsSource.TESTPATHS:
        results.drop_stale(results.FILE, {item.nodeid for item in items if selection.applies(item)})
    items[:] = selection.select(items, config.getoption("--area"))
    for item in items:
        if item.get_closest_marker("root") and os.geteuid() != 0:
            item.add_marker(pytest.mark.skip(reason="needs root"))
    yield
    items.sort(key=selection.order)
    # Otherwise each full collection walks all modules and tests, and pauses the test that is running.
    gc.freeze()


def pytest_asyncio_loop_factories(item: pytest.Item) -> dict[str, Callable[[], asyncio.AbstractEventLoop]]:
    on_fake_nodes = item.nodeid.startswith(idle_clock.FOLDERS)
    return {"loop": idle_clock.IdleClockLoop if on_fake_nodes else asyncio.new_event_loop}


@pytest.fixture
def world() -> World:
    return World()


@pytest.fixture
def as_recorded(pytestconfig: pytest.Config) -> Callable[[Path, str], None]:
    """Compare a text with a golden file. With --golden-update, write the file first."""
    def compare(recorded: Path, text: str) -> None:
        if pytestconfig.getoption("--golden-update"):
            recorded.write_text(text, encoding="utf-8")
        assert text == recorded.read_text(encoding="utf-8"), "if this is intended, run make golden"

    return compare


@pytest.fixture(autouse=True)
def _no_wait_for_the_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    """What a fake node does not know, it never learns."""
    monkeypatch.setattr("fournines.operations.staging.UNKNOWN_FOR_S", 0.0)


@pytest.fixture
def tool(request: pytest.FixtureRequest) -> str:
    """The program that the test's mark names."""
    desired, package = map(str, request.node.get_closest_marker("tool").args)
    found = shutil.which(desired, path="/usr/sbin:/usr/bin:/sbin:/bin")
    if not found and "*" in desired:
        found = next((str(path) for path in sorted(Path("/").glob(desired.lstrip("/")))), None)
    if not found:
        pytest.skip(f"needs {desired}, from the Debian package {package}")
    return found
