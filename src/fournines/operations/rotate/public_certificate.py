"""Install the operator's renewed certificates and nothing else, so that an ACME client can run it."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.steps import files_of
from fournines.errors import Refused
from fournines.findings import Severity
from fournines.layers.haproxy import tls_config
from fournines.operations.operation import Context, Local, Operation, Stage, Steps
from fournines.operations.record import applied
from fournines.operations.rotate import certificates


def install_public_certificate() -> Operation:
    """Load the files under ``tls.public`` and ``tls.internal`` into each HAProxy that is reachable."""
    return Operation("rotate public-certificate", _stages)


async def _stages(context: Context) -> Sequence[Stage]:
    opened = context.opened
    if not opened.cluster.tls.own:
        raise Refused(f"{opened.file} names no certificate of your own",
                      hint="set tls.public, or renew generated ones with fournines rotate certificates")
    for finding in opened.certificate_findings:
        if finding.severity is Severity.ERROR:
            raise Refused(finding.summary, hint=finding.remedy)
    copies = await applied.read(applied.controllers(opened, context.nodes), context.store.identity)
    record = copies.newest(context.store.contents)
    if record is None:
        raise Refused("no reachable controller has a record of an apply",
                      hint="see fournines status, and run fournines apply")
    current = applied.Files.of(opened, context.store)
    named = _with_renewed_files(context, record.files, current)
    if copies.gone:
        context.skipped = tuple(copies.gone)
        context.result["skipped_nodes"] = list(context.skipped)
        context.notice(f"unreachable, and skipped: {name_list(context.skipped)}. Run this command again "
                       "when they are back")

    async def save(context: Context) -> None:
        files = replace(record.files, named=named, store=opened.secrets_file.read_bytes())
        await applied.save(opened, context.store, context.nodes, files)

    is_only_change = (current.cluster_file, current.named) == (record.files.cluster_file, named)
    install = Steps("install the certificate", _work(context, copies.by_node, with_backups=is_only_change))
    return [install] if named == record.files.named else [Local("record the certificate", save), install]


def _with_renewed_files(context: Context, recorded: applied.Files,
                        current: applied.Files) -> dict[str, bytes]:
    """The applied files, with today's certificates and keys. Only an apply gives the nodes another root."""
    named = dict(recorded.named)
    for name, own in context.opened.cluster.tls.own.items():
        if not {own.certificate, own.key} <= named.keys() or named.get(own.ca) != current.named.get(own.ca):
            raise Refused(f"tls.{name} has other paths or another ca than at the last apply",
                          hint="run fournines apply")
        named |= {path: current.named[path] for path in (own.certificate, own.key)}
    return named


def _work(context: Context, nodes: Collection[str], *, with_backups: bool) -> Work:
    """HAProxy loads all its certificates at once, so all are written. Scheduled backups hold a copy of the
    operator's files, which must not get changes that were never applied."""
    site = context.site
    files = {node: tls_config.files(site, site.cluster.node(node)) for node in nodes}
    write = certificates.writing("loadbalancer: write the certificates", "HAProxy loads them next", files)
    steps = [reload.step(site) for reload in tls_config.reloads(site, write.name)]
    if with_backups:
        steps += [step for step in context.blueprint.steps if step.name == files_of("backup")]
    return Work((write, *(replace(step, needs=(write.name,),
                                  do={node: step.do[node] for node in nodes if node in step.do})
                          for step in steps)))
