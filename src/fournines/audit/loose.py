"""Assign files that are outside any node's tree to nodes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fournines.audit.cloud import File
from fournines.audit.parsers import crm
from fournines.formats import drbd, haproxy, ini, keepalived


def assigned(files: Sequence[tuple[File, str]]) -> list[File]:
    """Give each (file, its folder) a node.

    The files stay on one node unless two of them cannot both be there, such as two corosync.conf. Then each
    folder is a node, and files that still clash within a folder are nodes of their own. Only such folders
    show which host a file is from.
    """
    found = [replace(file, loose=True) for file, _ in files]
    if _clashing(found):
        one_folder = len({folder for _, folder in files}) == 1
        found = [replace(file, node=folder or file.node, loose=one_folder) for file, folder in files]
    clashing = _clashing(found)
    return [replace(file, node=file.shown) if file.shown in clashing else file for file in found]


def _clashing(files: Sequence[File]) -> set[str]:
    owners: dict[tuple[str, str, str], set[str]] = {}
    for file in files:
        for name in (file.path, *_unique(file)):
            owners.setdefault((file.node, file.kind, name), set()).add(file.shown)
    return {shown for several in owners.values() if len(several) > 1 for shown in several}


def _unique(file: File) -> list[str]:
    """What the file defines that a node has only once."""
    match file.document:
        case haproxy.Document(sections):
            return [section.kind for section in sections if section.kind == "global"]
        case keepalived.Document(items):
            return [" ".join(item.words) for item in items if item.words[0] in ("global_defs",
                                                                                 "vrrp_instance")]
        case drbd.Document():
            return [" ".join(section.words) for section in file.document.sections]
        case crm.Document(statements):
            return [f"{each.kind} {each.id}" for each in statements if each.kind in ("node", "primitive")]
        case ini.Document(_, sections):
            return ["address" for section in sections for entry in section.entries
                    if entry.key.replace("-", "_") == "wsrep_cluster_address"]
    whole = file.kind in ("corosync", "cib", "etcd", "sbd") or (
        file.kind == "rabbitmq" and "/conf.d/" not in file.path)
    return ["all"] if whole else []
