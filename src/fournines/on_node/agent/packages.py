"""Query packages, and install them without starting their services."""

from __future__ import annotations

import contextlib
import os
import re
import time

from fournines.on_node.agent import Refusal
from fournines.on_node.agent.commands import REASON_LIMIT, Batch, ended, execute, must, words
from fournines.on_node.agent.units import unit_facts

TYPE_CHECKING = False   # importing typing would take longer than most requests
if TYPE_CHECKING:
    from fournines.on_node.agent import Facts

POLICY = "/usr/sbin/policy-rc.d"
POLICY_TEXT = "#!/bin/sh\n# Made by fournines for the time of a package installation.\nexit 101\n"
_DPKG_ERROR = re.compile(r"dpkg(-\w+)?( \(subprocess\))?: (error|dependency problems|unrecoverable)")
_UNMET = "The following packages have unmet dependencies"
_PROGRESS = ("Setting up ", "Unpacking ", "Preparing to unpack ", "Selecting previously ",
             "Processing triggers ", "(Reading database ")
_SCRIPT_LINES = 12
_DISABLE_S = 300.0


class Policy:
    """A policy-rc.d that stops packages from starting their services (see invoke-rc.d(8)).

    An existing foreign one is kept. One left by a killed agent is recognised and removed.
    """

    def __init__(self) -> None:
        self.ours = False

    def place(self) -> None:
        try:
            handle = os.open(POLICY, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o755)
        except FileExistsError:
            with open(POLICY) as file:
                self.ours = file.read() == POLICY_TEXT
            return
        self.ours = True
        with os.fdopen(handle, "w") as file:
            os.fchmod(handle, 0o755)
            file.write(POLICY_TEXT)

    def remove(self) -> None:
        if self.ours:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(POLICY)
        self.ours = False


HOLDING_BACK = Policy()


def package_facts(batch: Batch, names: list[str]) -> dict[str, str | None]:
    if not names:
        return {}
    shape = "-f=${Package}\\t${db:Status-Abbrev}\\t${Version}\\n"
    code, out, err = execute(batch, ["dpkg-query", "-W", shape, "--", *names])
    if code not in (0, 1):   # 1: some are not known
        raise Refusal(f"dpkg-query {ended(code)}{words(err)}")
    found: dict[str, str | None] = dict.fromkeys(names)
    for line in out.splitlines():
        name, status, version = line.split("\t")
        if status[1:] == "i " and name in found:
            found[name] = version
    return found


def install_packages(batch: Batch, names: list[str], timeout_s: float,
                     disabled: list[str] | None = None) -> Facts:
    deadline = time.monotonic() + timeout_s
    new = [unit for unit, facts in unit_facts(batch, disabled or []).items() if facts["load"] == "not-found"]
    env = {"DEBIAN_FRONTEND": "noninteractive", "NEEDRESTART_SUSPEND": "1"}
    install = ["apt-get", "install", "--yes", "--quiet", "--no-install-recommends",
               "-oDPkg::Lock::Timeout=120", "-oDpkg::Options::=--force-confdef",
               "-oDpkg::Options::=--force-confold", "--", *names]

    def step(argv: list[str]) -> tuple[int, str, str]:
        return execute(batch, argv, env=env, timeout_s=max(1.0, deadline - time.monotonic()))

    HOLDING_BACK.place()
    try:
        step(["dpkg", "--configure", "-a"])   # finish an interrupted installation
        code, out, err = step(install)
        if code != 0 and not batch.cancelled:   # usually the package lists are missing or outdated
            updated, _, complaint = step(["apt-get", "update", "--quiet"])
            if updated != 0:
                raise Refusal(f"apt-get install {ended(code)}{words(install_failure(out, err))}\n"
                              f"apt-get update: {complaint.strip()[-REASON_LIMIT // 2:]}")
            code, out, err = step(install)
    finally:
        HOLDING_BACK.remove()
        if new and not batch.cancelled:   # also after a failure, because the next attempt finds them there
            _disable(batch, new)
    if code != 0:
        raise Refusal(f"apt-get install {ended(code)}{words(install_failure(out, err))}")
    return {}


def _disable(batch: Batch, units: list[str]) -> None:
    """Maintainer scripts enable their units. Some call systemctl or have only an init script, so a preset
    would not do. An init script beside a unit has no effect, and disabling it would only cost time."""
    must(batch, ["systemctl", "daemon-reload"], _DISABLE_S)
    found = unit_facts(batch, units)
    for state, env in (("enabled", {"SYSTEMCTL_SKIP_SYSV": "1"}), ("generated", {})):
        names = [unit for unit, facts in found.items() if facts["enabled"] == state]
        if names:
            must(batch, ["systemctl", "disable", "--", *names], _DISABLE_S, env)


def install_failure(out: str, err: str) -> str:
    """The reason for a failed ``apt-get install``, from its two streams.

    apt runs dpkg on a pseudo-terminal that it copies to stdout. So dpkg's errors and the output of maintainer
    scripts are there, while stderr only says that dpkg returned an error code.
    """
    found = [_first_error(text.replace("\r\n", "\n").splitlines()) for text in (out, err)]
    summary = [line for line in err.splitlines() if line.startswith("E: ") and line not in found[1]]
    if not any(found):
        return err or out
    return "\n".join([*found[0], *found[1], *summary])


def _first_error(lines: list[str]) -> list[str]:
    """The first error, with the script output before it. Later ones are usually its consequences."""
    first = next((at for at, line in enumerate(lines) if _DPKG_ERROR.match(line) or line.startswith(_UNMET)),
                 None)
    if first is None:
        return []
    start, end = first, first + 1
    if not lines[first].startswith(_UNMET):
        while start > max(0, first - _SCRIPT_LINES) and not lines[start].startswith(_PROGRESS):
            start -= 1
    while end < len(lines) and lines[end].startswith((" ", "dpkg-deb: ")):
        end += 1
    return [line for line in lines[start:end] if line.strip()]
