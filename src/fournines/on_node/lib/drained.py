"""The mark of a drained node."""

from pathlib import Path

DRAINED = Path("/var/lib/fournines/drained")
