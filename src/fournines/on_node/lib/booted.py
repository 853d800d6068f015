"""The mark of a node's boot. systemd-tmpfiles creates it then, and at no other time."""

import time
from pathlib import Path

BOOTED = Path("/run/fournines-booted")


def booted_within(seconds: float) -> bool:
    """Whether the node has booted so recently, with Fournines' files in place."""
    return BOOTED.exists() and abs(time.time() - BOOTED.stat().st_mtime) < seconds
