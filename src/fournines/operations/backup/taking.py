"""The operation ``backup``. It changes nothing on the nodes, and holds the lock so that no migration runs."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path

from fournines.blueprint.requests import FileFacts
from fournines.engine import os_release
from fournines.errors import Refused
from fournines.layers.backup import contents
from fournines.on_node.backup.archive_writer import ArchiveWriter, file_name
from fournines.operations.backup import operator_files, signing
from fournines.operations.backup.archive import Archive, new_archive
from fournines.operations.backup.progress import refuse_half_loaded
from fournines.operations.backup.streams import ready_node, size_text, streams
from fournines.operations.connection import Via
from fournines.operations.operation import Context, Local, Operation, Stage
from fournines.operations.record import releases


def backup(output: Path = Path(), *, images: bool = True, via: Via = Via.AUTO,
           ssh_config: Path | None = None) -> Operation:
    """Write an archive to the file ``output``, or into it if it is a directory. The result has its path.

    ``via`` and ``ssh_config`` have no effect: the data take the way that ``operate`` is given.
    """
    async def stages(context: Context) -> Sequence[Stage]:
        opened = context.opened
        path = _path(output, opened.cluster.name)
        if not opened.secrets_file.exists():
            raise Refused(f"there is no secret store {opened.secrets_file}",
                          hint="name the cluster file that was applied")
        if not images and "images" not in opened.cluster.layers:
            raise Refused("--no-images has no effect: the cluster has no layer images", hint="leave it out")
        await refuse_half_loaded(context.nodes, context.site.controllers)
        datasets = contents.chosen(context.site, images=images)
        sources = {each.name: await ready_node(context, each, each.nodes) for each in datasets}
        await _refuse_others(context, tuple(dict.fromkeys(sources.values())))
        parts = ", ".join(("the cluster file and secrets",
                           *(f"{each.title} from {sources[each.name]}" for each in datasets)))
        return [Local(f"write {path}: {parts}", partial(_write, path, sources, images))]

    return Operation("backup", stages)


def _path(output: Path, cluster: str) -> Path:
    path = output / file_name(cluster, time.time()) if output.is_dir() else output
    if os.path.lexists(path):
        raise Refused(f"{path} exists", hint="name a new file, or a directory, with --output")
    if not path.parent.is_dir():
        raise Refused(f"there is no directory {path.parent}", hint="create it, or name another with --output")
    return path


async def _refuse_others(context: Context, nodes: Sequence[str]) -> None:
    """The archive would pair these nodes' data with the wrong secrets or release."""
    blueprint = context.blueprint
    snapshot = await context.observe([os_release.probe(tuple(nodes))])
    for finding in os_release.mismatches(context.site.distro, tuple(nodes), snapshot):
        raise Refused(finding.summary, hint="back up with the cluster file that was applied")
    running = releases.known(await releases.of_controllers(context.opened.cluster, context.nodes))
    progress, release = releases.progress_of(running), context.site.release.name
    other = progress.in_effect if progress else releases.other_release(running, release) or release
    if other != release:
        raise Refused(f"the databases are those of release {other}, not {release}",
                      hint=f"back up with release: {other} in the cluster file")
    for node in nodes:
        for item in (each for each in blueprint.files[node] if each.claims):
            [reply] = await context.nodes[node].ask([FileFacts((item.path,))])
            facts = reply.get(item.path) if isinstance(reply, dict) else None
            if not isinstance(facts, dict) or facts["sha256"] != item.sha256:
                raise Refused(f"{node} was not deployed with the secret store {context.opened.secrets_file}",
                              hint="back up with the cluster file that was applied")


async def _write(path: Path, sources: Mapping[str, str], images: bool, context: Context) -> None:
    site = context.site
    files = operator_files.collect(context.opened, site.exchange.secrets)
    description = {**contents.description(site, images=images), **files.description}
    with new_archive(path, context.store.identity) as new:
        archive = ArchiveWriter(new.write, description, files.members, time.time())
        async with streams(context) as streaming:
            for each in contents.chosen(site, images=images):
                archive.begin(each.name)
                size = await streaming.run(sources[each.name], f"read {each.title}", each.dump,
                                           sink=archive.add, harmless=each.harmless)
                await asyncio.to_thread(archive.end)
                context.notice(f"{each.title}: {size_text(size)}")
        archive.finish(signing.key_of(context.store.identity, site.cluster.name).sign)
    _report(context, new.verified)


def _report(context: Context, archive: Archive) -> None:
    context.result.update(archive.summary())
    context.notice(f"wrote and verified {archive.path}, {size_text(archive.path.stat().st_size)}")
    for what in archive.header.left_out:
        context.notice(f"not in the backup: {what}")
    context.notice("only your identity opens it: keep a copy of that file on another machine")
