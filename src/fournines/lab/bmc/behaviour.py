"""The faults of each machine's BMC. They are kept in a file that the BMC reads for every request."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass

from fournines.durable import write_durably
from fournines.lab.paths import BmcPaths


@dataclass(frozen=True, slots=True)
class Behaviour:
    """How one machine's BMC departs from a fast and correctly cabled one."""

    delay_s: float = 0.0
    """It accepts a power action at once, and performs it this much later."""
    silent: bool = False
    """It never answers, so clients run into their timeouts."""
    read_only: bool = False
    """It reports the power state and refuses to change it."""
    attached_to: str = ""
    """The machine that it reports on and powers instead of its own."""

    def __str__(self) -> str:
        faults = (f"acts after {self.delay_s:g} s" if self.delay_s else "", "silent" if self.silent else "",
                  "read-only" if self.read_only else "",
                  f"attached to {self.attached_to}" if self.attached_to else "")
        return ", ".join(filter(None, faults)) or "normal"


NORMAL = Behaviour()


def read_behaviours(paths: BmcPaths) -> dict[str, Behaviour]:
    """By node. A node whose BMC is normal has no entry."""
    try:
        return {node: Behaviour(**each) for node, each in json.loads(paths.behaviour.read_text()).items()}
    except FileNotFoundError:
        return {}


def write_behaviours(paths: BmcPaths, behaviours: Mapping[str, Behaviour]) -> None:
    """For ``read_behaviours``."""
    faulty = {node: asdict(each) for node, each in behaviours.items() if each != NORMAL}
    write_durably(paths.behaviour, json.dumps(faulty).encode())
