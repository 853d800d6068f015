"""A node's package updates, and the requests that list, download and install them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.predicate import Predicate
from fournines.blueprint.requests import NODE_PYTHON, Request, Run, RunInUnit, WriteFile
from fournines.blueprint.scripts import script, source
from fournines.blueprint.snapshot import Probe
from fournines.distros import debian

PROBE, SCRIPT = "host.updates", "/usr/lib/fournines/package_updates.py"
LIST_S, INSTALL_S = 600.0, 3600.0


@dataclass(frozen=True, slots=True)
class Update:
    """One package that apt would install."""

    name: str
    old: str
    """Empty for a new dependency."""
    new: str
    layers: tuple[str, ...] = ()
    """The layers whose packages include it or depend on it."""

    @property
    def needs_reboot(self) -> bool:
        """Whether it takes effect only at a reboot."""
        return re.fullmatch(debian.NEEDS_REBOOT, self.name) is not None

    @property
    def changes_series(self) -> bool:
        """Whether it is a new major version of Debian, OpenStack or a clustered server."""
        old, new = (re.findall(r"\d+", version.split(":", 1)[-1])[:debian.SERIES.get(self.name, 0)]
                    for version in (self.old, self.new))
        return bool(self.old) and old != new

    def __str__(self) -> str:
        if self.old == self.new:
            return f"{self.name} {self.new} (unfinished)"
        return f"{self.name} {self.old} -> {self.new}" if self.old else f"{self.name} {self.new} (new)"


@dataclass(frozen=True, slots=True)
class Updates:
    """What ``apt-get upgrade --with-new-pkgs`` would do on one node."""

    packages: tuple[Update, ...] = ()
    kept: tuple[str, ...] = ()
    """The packages that it keeps back."""


@replies.json_text("not a list of updates")
def parse_updates(said: Any) -> Updates:
    """Parse the output of ``package_updates.py list``."""
    updates = tuple(Update(name, old, new, tuple(layers)) for name, old, new, layers in said["updates"])
    return Updates(updates, tuple(said["kept"]))


def _script(*arguments: str, env: Mapping[str, str], timeout_s: float) -> Run:
    return Run((*NODE_PYTHON, "-", *arguments), stdin=source("host", "package_updates.py"), env=env,
               timeout_s=timeout_s)


def listing(layers: Mapping[str, Sequence[str]], *, refresh: bool = False) -> Run:
    """The request that lists a node's updates. ``layers`` are its packages, by layer."""
    return _script("refresh" if refresh else "list", env={"LAYERS": json.dumps(layers)}, timeout_s=LIST_S)


def probe(nodes: Sequence[str]) -> Probe:
    """The updates that are left on these nodes, without their layers."""
    return Probe(PROBE, dict.fromkeys(nodes, listing({})), parse_updates, costly=True)


def _versions(packages: Sequence[Update]) -> Iterator[str]:
    """New dependencies are left to apt, so that it can remove them when nothing needs them."""
    return (f"{each.name}={each.new}" for each in packages if each.old)


def download(packages: Sequence[Update]) -> tuple[Request, ...]:
    """The requests that fetch exactly these versions into apt's cache."""
    return (WriteFile.of(script("host", SCRIPT)),
            Run((*NODE_PYTHON, SCRIPT, "download", *_versions(packages)), timeout_s=INSTALL_S))


def install(packages: Sequence[Update]) -> Request:
    """The request that installs them. Packages that no layer uses, such as sshd, restart as usual."""
    others = " ".join(each.name for each in packages if each.old and not each.layers)
    return RunInUnit("fournines-upgrade.service", (*NODE_PYTHON, SCRIPT, "install", *_versions(packages)),
                     {"MAY_RESTART": others}, timeout_s=INSTALL_S)


def up_to_date() -> Predicate:
    """The node has no update left. If it has, the reason lists them."""
    def judge(found: Updates, _node: str) -> Judgement:
        left = ", ".join(map(str, found.packages))
        return Judgement(not left, left or "no updates", seen=left)

    return Check(PROBE, Updates, "no update is left", judge)
