"""The risks of a loss or a leak that a cluster file may accept by name, under ``accept_risks``."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import Literal, TypeAlias

from fournines.cluster.document import Problem

Risk: TypeAlias = Literal[
    "fencing-key-in-cib", "fencing-by-cycle", "hidden-mount", "local-disks", "lvm-volumes", "open-spice",
    "open-swift", "plain-ldap", "shared-backup-key", "unstable-disk-name", "wide-clients"]


def unless_accepted(risk: Risk, accepted: Collection[str], problem: Problem) -> Iterator[Problem]:
    """The problem, with the way to accept it."""
    if risk not in accepted:
        yield replace(problem, instead=f"{problem.instead}; or write accept_risks: [{risk}]")
