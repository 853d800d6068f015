"""How far a restore has come. Every controller has a record, so any machine can continue it."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from enum import StrEnum

from fournines.blueprint.node_names import name_list
from fournines.blueprint.replies import content
from fournines.blueprint.requests import JsonValue, ReadFile, WriteFile
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.engine.observe import observe
from fournines.errors import Refused
from fournines.transport.node import Node

RECORD = "/var/lib/fournines/restore.json"
PROBE = "restore.progress"


class Phase(StrEnum):
    """In order."""

    LOADING = "loading"
    LOADED = "loaded"
    FINISHED = "finished"


@dataclass(frozen=True, slots=True)
class Progress:
    """One record. Without an archive, there has been no restore."""

    archive: str = ""
    """The id in its header."""
    name: str = ""
    """Its file name, for messages."""
    phase: Phase = Phase.LOADING
    begun: tuple[str, ...] = ()
    """The loads that found no other data, and may therefore overwrite what is there."""
    loaded: tuple[str, ...] = ()
    unchecked: tuple[str, ...] = ()
    """The computes whose domains have not been compared with Nova's records."""

    @property
    def rank(self) -> tuple[int, ...]:
        """Grows as the restore goes on."""
        return list(Phase).index(self.phase), len(self.loaded), len(self.begun), -len(self.unchecked)

    def request(self) -> WriteFile:
        """Writes the record."""
        return WriteFile(RECORD, json.dumps(asdict(self)).encode() + b"\n")


def probe(nodes: Sequence[str]) -> Probe:
    """Its value is a ``Progress``."""
    return Probe(PROBE, dict.fromkeys(nodes, ReadFile(RECORD)), _parse)


def _parse(reply: JsonValue) -> Progress:
    if (stored := content(reply)) is None:
        return Progress()
    try:
        data = json.loads(stored)
        return Progress(data["archive"], data["name"], Phase(data["phase"]), tuple(data["begun"]),
                        tuple(data["loaded"]), tuple(data.get("unchecked", ())))
    except (KeyError, TypeError, ValueError):
        raise Unreadable(f"{RECORD} is damaged") from None


async def refuse_half_loaded(nodes: Mapping[str, Node], controllers: Sequence[str]) -> None:
    """For commands that would take a part of the data for all of them. Raises ``Refused``."""
    found = (await observe(nodes, (probe(controllers),))).known(PROBE)
    loading = {node: each.name for node, each in found.items()
               if isinstance(each, Progress) and each.archive and each.phase is Phase.LOADING}
    if loading:
        raise Refused(f"a restore has not finished loading its data on {name_list(loading)}",
                      hint=f"run fournines restore {next(iter(loading.values()))} again. To give it up, "
                           "reinstall the controllers")
