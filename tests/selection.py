"""Decides which tests ``make test`` runs, and to which area of ``make test-long`` the others belong.

A lab test is long unless it is marked ``quick``. A test without a lab is quick unless it is marked ``long``
or is in ``REAL_TIME``. Tests of the labs in ``BY_RELEASE`` and of ``machines`` run on every release, or on
those that ``only_on`` names, and are quick on the default release only. A slow test of Fournines' own logic
names only the default release.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import gate
import results

LAB = Path(__file__).parent / "lab"
RELEASES = ("2026.2", "2026.1", "2025.1", "zed")
# For tests that involve no OpenStack service: all releases but Zed have the same Debian packages.
ONE_PER_DEBIAN = (RELEASES[0], "zed")
# A test of a shared lab is in that lab's area, unless its marker names another. Any other file or folder in
# tests/lab is an area of its own, unless it is listed here: test_bare_hosts.py is bare-hosts.
AREAS = dict.fromkeys(("building", "control-groups", "requirements", "shared-disk"), "machines")
OWN_AREAS = {"optional_services/test_telemetry.py": "telemetry",
             "release_upgrade/test_cloud.py": "release-upgrade-cloud"}
# These run whole drills or real daemons against the clock. Each takes seconds, and a noisy host can fail it.
REAL_TIME = {
    "cli/test_drill_observe.py",
    "drills/clients/test_probe_loop.py",
    *(f"drills/run/test_{name}.py"
      for name in ("runner", "runner_faults", "no_fault", "runner_second_faults", "runner_several",
                   "runner_instance", "runner_jobs", "runner_bmc", "series_runner")),
    *(f"layers/haproxy/test_{name}.py"
      for name in ("failing", "handover", "much_to_do", "one_member", "one_owner", "sent_again", "tls",
                   "slow_servers", "fair_shares", "stale_cache")),
}
assert all((LAB.parent / name).exists() for name in REAL_TIME), "REAL_TIME names a file that does not exist"


def is_lab(item: pytest.Item) -> bool:
    return LAB in item.path.parents


def release_of(item: pytest.Item) -> str:
    return item.callspec.params.get("release", RELEASES[0]) if hasattr(item, "callspec") else RELEASES[0]


def lab_of(item: pytest.Item) -> str:
    """The name of the shared lab, or an empty string."""
    marker = item.get_closest_marker("on_lab")
    return marker.args[0] if marker else ""


def area_of(item: pytest.Item) -> str:
    if not is_lab(item):
        return "no-lab"
    if marker := item.get_closest_marker("on_lab"):
        area = marker.kwargs.get("area", lab_of(item))
    else:
        name = item.path.relative_to(LAB).parts[0].removeprefix("test_").removesuffix(".py").replace("_", "-")
        area = OWN_AREAS.get(item.path.relative_to(LAB).as_posix(), AREAS.get(name, name))
    return area if release_of(item) == RELEASES[0] else f"{area}-{release_of(item)}"


def areas_of(item: pytest.Item) -> set[str]:
    return {area_of(item), "gate"} if gate.has(item.nodeid) else {area_of(item)}


def applies(item: pytest.Item) -> bool:
    return all(release_of(item) in only.args for only in item.iter_markers("only_on"))


def mark(item: pytest.Item) -> None:
    if is_lab(item):
        item.add_marker(pytest.mark.lab)
        if not (item.get_closest_marker("quick") and release_of(item) == RELEASES[0]):
            item.add_marker(pytest.mark.long)
    elif item.nodeid.partition("::")[0].removeprefix("tests/") in REAL_TIME:
        item.add_marker(pytest.mark.long)


def select(items: list[pytest.Item], areas: str) -> list[pytest.Item]:
    """Mark the tests, and return those of ``areas``: a comma-separated list, or empty for all."""
    items = [item for item in items if applies(item)]
    for item in items:
        mark(item)
    desired, known = set(filter(None, areas.split(","))), set().union(*map(areas_of, items))
    if desired == {"list"}:
        print(f"\n{listing(items, results.read())}")
        pytest.exit("listed the areas", returncode=0)
    if desired - known:
        raise pytest.UsageError(f"unknown area in {areas}; choose from: {', '.join(sorted(known))}")
    return [item for item in items if not desired or areas_of(item) & desired]


def listing(items: list[pytest.Item], recorded: results.Results) -> str:
    """A line for each area, with its lab and its recorded time."""
    by_area: dict[str, list[pytest.Item]] = {}
    for item in items:
        if item.get_closest_marker("long"):
            for area in areas_of(item):
                by_area.setdefault(area, []).append(item)
    lines = [f"{'area':32}{'lab':20}last run"]
    for area, tests in sorted(by_area.items()):
        labs = {lab_of(test) or ("its own" if is_lab(test) else "none") for test in tests}
        summary = results.summary([test.nodeid for test in tests], recorded)
        lines.append(f"{area:32}{'several' if len(labs) > 2 else ', '.join(sorted(labs)):20}{summary}")
    return "\n".join(lines)


def order(item: pytest.Item) -> tuple[object, ...]:
    """Lab tests come last, grouped so that a lab is built as seldom as possible, and else in source order."""
    if not is_lab(item):
        return (0,)
    destroys = item.get_closest_marker("destroys_lab") is not None
    return (1, lab_of(item), RELEASES.index(release_of(item)), destroys, area_of(item), item.path.parts,
            item.location[1])
