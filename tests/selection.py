"""Decides which tests ``make test`` runs, and to which area of ``make test-long`` the others belong.

A lab test is long unless it is marked ``quick``. A test without a lab is quick unless it is marked ``long``
or is in ``REAL_TIME``. Tests that share a lab run on every release, or on those that ``only_on`` names, and
are quick on the default release only.
"""

from __future__ import annotations

from pathlib import Path

import pytest

LAB = Path(__file__).parent / "lab"
RELEASES = ("2026.1", "2025.1", "zed")
# Any other file or folder in tests/lab is an area of its own: test_bare_hosts.py is bare-hosts.
AREAS = {
    "three-controllers": "controllers",
    **dict.fromkeys(("building", "control-groups", "requirements"), "machines"),
    **dict.fromkeys(("active-passive", "arbitrator", "faulty-bmc", "services-together"), "pacemaker"),
    **dict.fromkeys(("existing-data", "guide-two-node", "san", "shared-disk"), "storage"),
    "planned-work": "upgrade",
    "watchdog": "uml",
    "replacing-pacemaker": "storage",
}
# These run whole drills or real daemons against the clock. Each takes seconds, and a noisy host can fail it.
REAL_TIME = {
    "cli/test_drill_observe.py",
    "drills/clients/test_probe_loop.py",
    *(f"drills/run/test_{name}.py"
      for name in ("runner", "runner_faults", "no_fault", "runner_second_faults", "runner_several",
                   "runner_instance", "runner_jobs", "runner_bmc", "series_runner")),
    *(f"layers/loadbalancer/test_{name}.py"
      for name in ("failing", "handover", "much_to_do", "one_member", "one_owner", "sent_again", "tls")),
}
assert all((LAB.parent / name).exists() for name in REAL_TIME), "REAL_TIME names a file that does not exist"


def is_lab(item: pytest.Item) -> bool:
    return LAB in item.path.parents


def release_of(item: pytest.Item) -> str:
    return item.callspec.params.get("release", RELEASES[0]) if hasattr(item, "callspec") else RELEASES[0]


def area_of(item: pytest.Item) -> str:
    if not is_lab(item):
        return "no-lab"
    name = item.path.relative_to(LAB).parts[0].removeprefix("test_").removesuffix(".py").replace("_", "-")
    area = AREAS.get(name, name)
    return area if release_of(item) == RELEASES[0] else f"{area}-{release_of(item)}"


def applies(item: pytest.Item) -> bool:
    only = item.get_closest_marker("only_on")
    return only is None or release_of(item) in only.args


def mark(item: pytest.Item) -> None:
    if is_lab(item):
        item.add_marker(pytest.mark.lab)
        if not (item.get_closest_marker("quick") and release_of(item) == RELEASES[0]):
            item.add_marker(pytest.mark.long)
    elif item.nodeid.partition("::")[0].removeprefix("tests/") in REAL_TIME:
        item.add_marker(pytest.mark.long)


def select(items: list[pytest.Item], areas: str) -> list[pytest.Item]:
    """``areas`` is a comma-separated list, or empty for all."""
    items = [item for item in items if applies(item)]
    desired, known = set(filter(None, areas.split(","))), {area_of(item) for item in items}
    if desired == {"list"}:
        pytest.exit(f"areas: {', '.join(sorted(known))}", returncode=0)
    if desired - known:
        raise pytest.UsageError(f"unknown area in {areas}; choose from: {', '.join(sorted(known))}")
    return [item for item in items if not desired or area_of(item) in desired]


def order(item: pytest.Item) -> tuple[object, ...]:
    """Lab tests come last and in source order, grouped so that each lab is built once."""
    return (1, area_of(item), item.path.parts, item.location[1]) if is_lab(item) else (0,)
