"""The settings of the images layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from fournines.cluster.changes.impact import HOLDS_DATA, NEEDED


@dataclass(frozen=True, slots=True)
class ImagesSpec:
    """A replicated directory for Glance's images: a GlusterFS volume with a full replica on each of the first
    three controllers.

    ``brick`` is where a node keeps its replica. Give it a file system of its own, so that images cannot fill
    the root file system."""

    CHANGES = NEEDED

    brick: Annotated[str, HOLDS_DATA] = "/srv/fournines/images"

    def __post_init__(self) -> None:
        """Gluster and systemd must accept the path without quoting."""
        if not self.brick.startswith("/") or any(character in self.brick for character in " :%,\\\"'"):
            raise ValueError("brick must be an absolute path without blanks, colons, commas, quotes or %")
