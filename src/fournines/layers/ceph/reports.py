"""The requests for Ceph's reports on its health and usage."""

from __future__ import annotations

from typing import Literal

from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import source

_TIMEOUT_S = 20.0   # the script gives up sooner without a quorum or a manager


def request(name: Literal["health", "pools", "osds"]) -> Run:
    """The script goes on standard input, so it needs no apply first. It needs the system's python3-rados."""
    return Run(("python3", "-I", "-", name), stdin=source("ceph", "ceph_report.py"), timeout_s=_TIMEOUT_S)
