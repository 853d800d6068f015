"""Which site is the primary, as a site's controllers have recorded it and as the cluster file says."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.cluster.changes.compare import Change
from fournines.cluster.changes.impact import impossible
from fournines.cluster.defaults import at
from fournines.cluster.document import read_document
from fournines.cluster.second_site import KEY
from fournines.durable import write_durably
from fournines.engine.observe import observe_twice
from fournines.errors import Refused
from fournines.layers.ceph import standby
from fournines.on_node.ceph.site_record import PROMOTING, SETTLED, Record

if TYPE_CHECKING:
    from fournines.cluster.topology import Cluster
    from fournines.operations.context import Opened
    from fournines.transport.node import Node


async def read(cluster: Cluster, nodes: Mapping[str, Node]) -> Record | None:
    """The valid record among those of the controllers that answer. An interrupted change counts as begun."""
    keepers = {node.name: nodes[node.name] for node in cluster.controllers}
    found = (await observe_twice(keepers, (standby.record_probe(tuple(keepers)),))).known(standby.RECORDED)
    return max((each for each in found.values() if isinstance(each, Record)),
               key=lambda each: (each.serial, each.phase != SETTLED), default=None)


async def refused_role(opened: Opened, nodes: Mapping[str, Node]) -> tuple[Change, ...]:
    """An apply must neither start a cloud at the standby nor treat the primary as a copy."""
    sites = opened.cluster.sites
    if sites is None or opened.changes_role or (record := await read(opened.cluster, nodes)) is None:
        return ()
    if record.phase == PROMOTING:
        effect, remedy = "its promotion has not finished", f"run fournines site promote {sites.own} again"
    elif record.primary != sites.primary:
        effect = f"the {sites.own} site's controllers have recorded {record.primary}"
        remedy = f"write primary: {record.primary}. Only fournines site changes it"
    elif record.phase != SETTLED:
        effect = f"the {sites.own} site is not its standby yet"
        remedy = f"run fournines site demote {sites.own}"
    else:
        return ()
    return (Change(f"{KEY}.primary", f"is {sites.primary}", impossible(effect, remedy), is_edit=False),)


def edited(file: Path, primary: str) -> bytes:
    """The file's content with that primary, and nothing else changed. Raises ``Refused``."""
    content = file.read_bytes()
    candidates = (content[:word.start()] + primary.encode() + content[word.end():]
                  for word in re.finditer(rb"(?i)\b(?:first|second)\b", content))
    for candidate in (content, *candidates):
        if str(at(read_document(candidate).data, KEY, "primary")).lower() == primary:
            return candidate
    raise Refused(f"cannot change {KEY}.primary in {file}", hint=f"write primary: {primary} there yourself")


def write_to_file(file: Path, primary: str) -> None:
    """A symbolic link stays one."""
    if (content := edited(file, primary)) != file.read_bytes():
        write_durably(file.resolve(), content, file.stat().st_mode & 0o777)
