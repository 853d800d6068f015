"""A control group for each node, which freezes it, holds its systemd's groups and gives it an equal CPU
share. With cgroup v1, its starting daemons get only idle CPU time (``starting_share.py``).

Without its own group, each node would share one in systemd's hierarchy and kill the others' services. The
groups are at the top of the hierarchy, beside those of the host's systemd, as with other container runtimes.

Supports hybrid cgroup v1 and pure v2. The latter is tested by mounting a v2 hierarchy without controllers
over /sys/fs/cgroup.
"""

from __future__ import annotations

import contextlib
import errno
import time
from dataclasses import dataclass
from pathlib import Path

from fournines.errors import LabError
from fournines.lab.drivers.pids import ProcessId

TOP = "fournines"
V1_FREEZER = "freezer"
V1_SYSTEMD = "name=systemd"
V1_SHARES = "cpu"     # cpu.shares, equal for all groups by default
V2_SHARES = "+cpu"    # cpu.weight, likewise, once the parent groups enable the controller
V1_QUOTA, V2_QUOTA = "cpu.cfs_quota_us", "cpu.max"
QUOTA_PERIOD_US = 100_000   # the kernel's default period for a quota
# With RT_GROUP_SCHED, real-time scheduling needs a budget, which comes out of the parent group's. In percent
# of each core: for all labs, one lab and one node.
V1_AHEAD = (80, 40, 4)
V1_AHEAD_PERIOD_US = 100_000   # a group that has used its budget waits for the next period
BUDGET_TIMEOUT_S = 2.0
MAKE_TIMEOUT_S = 10.0
REMOVE_TIMEOUT_S = 60.0
FREEZE_TIMEOUT_S = 60.0


@dataclass(frozen=True, slots=True)
class Hierarchy:
    """One mounted cgroup hierarchy that nodes join."""

    mount: Path
    freezer: str = ""
    """The file that freezes a group, or empty if this hierarchy has none."""
    frozen_word: str = ""
    thawed_word: str = ""
    quota: str = ""
    """The file that limits CPU time, or empty."""


def hierarchies(mountinfo: str | None = None) -> tuple[Hierarchy, ...]:
    """This host's hierarchies, from ``/proc/self/mountinfo``. Raises ``LabError`` without a freezer."""
    text = Path("/proc/self/mountinfo").read_text() if mountinfo is None else mountinfo
    v1: list[Hierarchy] = []
    v2: Path | None = None
    for line in text.splitlines():
        before, _, after = line.partition(" - ")
        mount = Path(before.split()[4])
        kind, _, options = after.split()[:3]
        if kind == "cgroup2":
            v2 = mount
        elif kind == "cgroup" and V1_FREEZER in options.split(","):
            v1.append(Hierarchy(mount, "freezer.state", "FROZEN", "THAWED"))
        elif kind == "cgroup" and {V1_SYSTEMD, V1_SHARES} & set(options.split(",")):
            v1.append(Hierarchy(mount, quota=V1_QUOTA if V1_SHARES in options.split(",") else ""))
    if v2 is not None:
        v1.append(Hierarchy(v2) if any(each.freezer for each in v1)
                  else Hierarchy(v2, "cgroup.freeze", "1", "0", quota=V2_QUOTA))
    if not any(each.freezer for each in v1):
        raise LabError("this host has no cgroup hierarchy that can freeze",
                       hint="mount cgroup2 on /sys/fs/cgroup")
    return tuple(v1)


class ControlGroup:
    """The groups of one node in all hierarchies, addressed as one."""

    def __init__(self, lab: str, node: str) -> None:
        self._path = Path(TOP, lab, node)
        self._hierarchies = hierarchies()

    @property
    def directories(self) -> tuple[Path, ...]:
        return tuple(each.mount / self._path for each in self._hierarchies)

    @property
    def visitors(self) -> tuple[Path, ...]:
        """Groups for processes that enter from outside, so that they freeze with the node. They are child
        groups, because in v2 a group with children and controllers can hold no processes."""
        return tuple(directory / "visitors" for directory in self.directories)

    @property
    def v1_cpu(self) -> Path | None:
        """Its group in cgroup v1's CPU hierarchy, if this host has that."""
        return next((each.mount / self._path for each in self._hierarchies if each.quota == V1_QUOTA), None)

    @property
    def starting(self) -> Path | None:
        """The sibling of ``v1_cpu`` for its starting daemons. In v2, they could not leave the groups of
        their systemd."""
        own = self.v1_cpu
        return None if own is None else own.with_name(f"{own.name}+starting")

    def create(self) -> None:
        for directory in self.visitors:
            _make(directory)
        for each in self._hierarchies:
            for above in (each.mount / TOP, each.mount / self._path.parent):
                with contextlib.suppress(OSError):   # v1, or a v2 host that has the controller elsewhere
                    (above / "cgroup.subtree_control").write_text(V2_SHARES)
            if each.quota == V1_QUOTA:
                self._allow_real_time(each.mount)
        if starting := self.starting:
            _make(starting)
            with contextlib.suppress(OSError):   # before Linux 5.15
                (starting / "cpu.idle").write_text("1")

    def _allow_real_time(self, mount: Path) -> None:
        """Give the node a real-time scheduling budget."""
        node = mount / self._path
        for directory, percent in zip((mount / TOP, node.parent, node), V1_AHEAD, strict=True):
            if not _set_budget(directory, percent):
                return

    def freeze(self) -> None:
        """Freeze every process of the node, and wait until all have stopped."""
        self._switch(True)

    def thaw(self) -> None:
        self._switch(False)

    @property
    def frozen(self) -> bool:
        return all(self._state(each) for each in self._hierarchies if each.freezer)

    def throttle(self, percent: int) -> None:
        """Limit the node to this percentage of one core; 0 removes the limit. Raises ``LabError`` if this
        host has no CPU controller."""
        file = self._quota()
        if file is None:
            raise LabError("this host has no control group that limits CPU time",
                           hint="mount cgroup2, or cgroup v1's cpu controller, then recreate the lab")
        quota_us = percent * QUOTA_PERIOD_US // 100
        if file.name == V2_QUOTA:
            file.write_text(f"{quota_us or 'max'} {QUOTA_PERIOD_US}")
        else:
            file.write_text(str(quota_us or -1))

    @property
    def throttled(self) -> int:
        """How often it has been throttled since its creation, or 0 if it has no limit now."""
        file = self._quota()
        if file is None or file.read_text().split()[0] in ("-1", "max"):
            return 0
        told = dict(line.split() for line in (file.parent / "cpu.stat").read_text().splitlines())
        return int(told.get("nr_throttled", 0))

    def _quota(self) -> Path | None:
        files = (each.mount / self._path / each.quota for each in self._hierarchies if each.quota)
        return next((file for file in files if file.exists()), None)

    @property
    def populated(self) -> bool:
        """Whether any process is in it."""
        return bool(self._processes())

    def kill_all(self) -> None:
        """SIGKILL to every process that is left in it."""
        if self.frozen:
            self.thaw()
        for process in self._processes():
            process.kill()

    def remove(self) -> None:
        """Remove the groups once their processes have exited, and the lab's groups if they are empty."""
        end = time.monotonic() + REMOVE_TIMEOUT_S
        for directory in filter(None, (self.starting, *self.directories)):
            while not _removed(directory):
                if time.monotonic() > end:
                    raise LabError(f"control group {directory} still has processes",
                                   hint="see its cgroup.procs")
                time.sleep(0.02)
            for above in (directory.parent, directory.parent.parent):
                with contextlib.suppress(OSError):   # other nodes or labs still use it
                    above.rmdir()

    def _processes(self) -> set[ProcessId]:
        listed: set[ProcessId] = set()
        for directory in self.directories:
            for file in directory.rglob("cgroup.procs"):
                with contextlib.suppress(FileNotFoundError):   # a group that its systemd removed meanwhile
                    listed |= {found for pid in file.read_text().split() if (found := ProcessId.of(int(pid)))}
        return listed

    def _switch(self, freeze: bool) -> None:
        for each in self._hierarchies:
            if each.freezer:
                (each.mount / self._path / each.freezer).write_text(
                    each.frozen_word if freeze else each.thawed_word)
        end = time.monotonic() + FREEZE_TIMEOUT_S
        while self.frozen != freeze:
            if time.monotonic() > end:
                raise LabError(f"{self._path} did not {'freeze' if freeze else 'thaw'}",
                               hint="one of its processes may be stuck in the kernel: see dmesg")
            time.sleep(0.005)

    def _state(self, hierarchy: Hierarchy) -> bool:
        directory = hierarchy.mount / self._path
        if not (directory / hierarchy.freezer).exists():
            return False
        if hierarchy.freezer == "cgroup.freeze":   # that file holds the request; cgroup.events has the state
            return "frozen 1" in (directory / "cgroup.events").read_text()
        return (directory / hierarchy.freezer).read_text().strip() == hierarchy.frozen_word


def _set_budget(directory: Path, percent: int) -> bool:
    """False if this kernel needs no real-time budget, or none is left. Retries, because a removed group
    keeps its budget until the kernel has freed it."""
    end = time.monotonic() + BUDGET_TIMEOUT_S
    while True:
        try:
            (directory / "cpu.rt_period_us").write_text(str(V1_AHEAD_PERIOD_US))
            (directory / "cpu.rt_runtime_us").write_text(str(V1_AHEAD_PERIOD_US * percent // 100))
        except OSError as problem:
            if problem.errno != errno.EINVAL or time.monotonic() > end:
                return False
            time.sleep(0.005)
        else:
            return True


def _make(directory: Path) -> None:
    """Create a group and its parents. Retries, because removing another node's group removes empty
    parents."""
    end = time.monotonic() + MAKE_TIMEOUT_S
    while True:
        try:
            directory.mkdir(parents=True, exist_ok=True)
        except OSError as problem:
            # A parent is gone, vanished between two checks, or is being removed.
            if problem.errno not in (errno.ENOENT, errno.EEXIST, errno.ENODEV):
                raise
            if time.monotonic() > end:
                raise LabError(f"cannot create control group {directory}: it keeps being removed",
                               hint="check which other process manages it") from None
            time.sleep(0.005)
        else:
            return


def _removed(directory: Path) -> bool:
    """Remove a tree of groups from its leaves; False while any of them still has processes."""
    try:
        for child in [entry for entry in directory.iterdir() if entry.is_dir()]:
            if not _removed(child):
                return False
        directory.rmdir()
    except FileNotFoundError:
        return True
    except OSError as problem:
        if problem.errno not in (errno.EBUSY, errno.ENOTEMPTY):
            raise
        return False
    return True
