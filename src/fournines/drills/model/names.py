"""Tells the resources that drills create from a user's, by their names."""

from __future__ import annotations

import re
from dataclasses import dataclass

from fournines.drills.model.jobs import TAG_PREFIX

_OF_A_RUN = re.compile(rf"({TAG_PREFIX}-\d{{8}}t\d{{6}}z-[0-9a-f]{{4}})(-.+)?")
"""What ``tag_of`` returns, and what the run appends to it."""
_OF_THE_FIXTURE = re.compile(rf"{TAG_PREFIX}s((-temporary)?(-root)?|-[0-9a-f]{{12}})")
"""The instance's parts, the temporary server, their boot volumes, and the key pair."""
_OF_AN_UPLOAD = re.compile(rf"{TAG_PREFIX} (transfer )?run_.+")


@dataclass(frozen=True, slots=True)
class Listed:
    """A resource whose name begins like those of drills. It may still be a user's."""

    kind: str
    id: str
    name: str
    status: str

    @property
    def tag(self) -> str:
        """That of the run that created it. Empty if it has no such name."""
        named = _OF_A_RUN.fullmatch(self.name)
        return named[1] if named else ""

    @property
    def is_of_a_clusters_drill(self) -> bool:
        """Whether ``drill run`` creates it, in the project that Fournines keeps for that."""
        if self.tag or _OF_THE_FIXTURE.fullmatch(self.name):
            return True
        if self.kind == "image":
            return bool(_OF_AN_UPLOAD.fullmatch(self.name))
        return (self.kind, self.name) == ("container", TAG_PREFIX)
