"""Replace the cluster's CAs together, and repair a cluster whose certificates have expired.

A replacement has the stages of ``cluster/tls/replacement.py``. Each changes the secret store in one write and
then applies it, so an ordinary apply is safe at any point. A repair cannot rely on health: it installs the
certificates on all nodes at once, and only then waits for the cluster.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial

from fournines.blueprint.files import NodeFile, digest
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Request, Run, Unit, WriteFile
from fournines.blueprint.steps import On, Step, files_of
from fournines.cluster.needs import TLS_AUTHORITY, SecretKind
from fournines.cluster.tls import authority, replacement
from fournines.cluster.topology import CONTROLLER
from fournines.engine.steps.desired_state import FilesAsDesired, PathState
from fournines.engine.steps.service_steps import writes
from fournines.errors import Refused
from fournines.layers.common import tls
from fournines.layers.host import expiry
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.settled import pending_changes, require_settled

_HEALTHY_S = 900.0
_REPAIRING = "repairing"
_EVERY_CA = (TLS_AUTHORITY, tls.CHASSIS_AUTHORITY, tls.QEMU_AUTHORITY, tls.METRICS_AUTHORITY)
_IN_TURN = "restarting the services that use TLS on one node at a time"
# $1: the unit, $2: restart or reload. One that was stopped on purpose stays so.
_RESTART = 'test "$(systemctl is-active "$1")" = inactive || systemctl --no-block "$2" "$1"'
_LOAD_OR_RESTART = f'(shift 2; timeout 30 "$@") || {_RESTART}'


def replace_ca(*, prepare: bool = False) -> Operation:
    """Move the cluster to a new CA. With ``prepare``, stop once both are trusted and the old one signs."""
    return Operation("rotate ca", partial(_replacement_stages, _EVERY_CA, prepare),
                     "Add a new CA?" if prepare else "Replace the CA? Clients that lack the new one fail",
                     is_rotation=True)


def replace_cas(names: Collection[str]) -> Operation:
    """Revoke what these CAs have signed. Without the cluster's own, no client needs a change."""
    if TLS_AUTHORITY in names:
        return replace_ca()
    return Operation("rotate the computes' CAs", partial(_replacement_stages, sorted(names), False))


def require_tls(context: Context) -> None:
    """Raise ``Refused`` for a cluster file without TLS."""
    opened = context.opened
    if not opened.cluster.tls.apis:
        raise Refused(f"the cluster {opened.cluster.name} has no certificates",
                      hint=f"add tls: {{}} to {opened.file}, then apply it")


async def expired(context: Context) -> set[str]:
    """The names of the generated certificates that have expired on a controller, or that an unfinished run of
    this operation was replacing."""
    cluster = context.opened.cluster
    names = {probe.name for probe in expiry.probes(cluster)}
    snapshot = await context.observe([probe for probe in context.blueprint.probes if probe.name in names])
    return {*expiry.expired(cluster, snapshot), *str(context.remembered.get(_REPAIRING, "")).split()}


async def _replacement_stages(cas: Sequence[str], prepare: bool, context: Context) -> Sequence[Stage]:
    """The first of ``cas`` tells the stage."""
    require_tls(context)
    await context.skip_lost_computes("They get their certificates with the next apply. Until then they "
                                     "cannot reach the controllers, and their instances stay as they are")
    stored, file = context.site.secret(cas[0]), context.opened.file
    if names := await expired(context):
        if expiry.CA not in names:
            raise Refused("certificates have expired, but the CA has not", hint=f"first run {expiry.RENEW}")
        if prepare:
            raise Refused("the CA has expired, so there is nothing to prepare", hint="leave out --prepare")
        context.notice(f"afterwards, give clients the new CA: fournines credentials {file} --format ca")
        return repair(context, names)
    stage, old = replacement.stage(stored), digest(tls.authority(context.site.secrets, cas[0]).encode())
    if prepare and stage is replacement.Stage.REISSUE:
        raise Refused("the new CA already signs", hint="to finish, leave out --prepare")
    has_dropped = stage is None and context.remembered.get("old CA", old) != old and not prepare
    restarts = _IN_TURN if TLS_AUTHORITY in cas else "restarting OVN's relays and Nova on one node at a time"
    stages: list[Stage] = []
    if stage is None and not has_dropped:
        await require_settled(context, await pending_changes(context))
        stages.append(Local("generate a new CA", partial(_add, cas)))
    if stage is not replacement.Stage.REISSUE and not has_dropped:
        stages.append(Apply(f"trust both CAs, {restarts}", every_node=True))
        if TLS_AUTHORITY in cas:
            context.notice(f"once both CAs are trusted, clients get them with: fournines credentials {file} "
                           "--format ca")
        if prepare:
            context.notice(f"when the clients have them, finish with: fournines rotate ca {file}")
            return stages
        stages.append(Local("issue every certificate from the new CA", partial(_switch, cas)))
    context.remember("old CA", "" if stage else old)
    if not has_dropped:
        stages += [Apply("install the certificates", every_node=True),
                   Local("forget the old CA", partial(_drop, cas))]
    return [*stages, Apply(f"trust only the new CA, {restarts}")]


def _cas(context: Context, names: Collection[str] = _EVERY_CA) -> dict[str, str]:
    return {need.name: context.site.secret(need.name) for need in tls.needs(context.opened.cluster)
            if need.name in names}


def _switched(cas: Mapping[str, str]) -> dict[str, str]:
    """A CA that was created during the replacement has no successor."""
    return {name: replacement.switched(stored) if replacement.stage(stored) is replacement.Stage.TRUST
            else stored for name, stored in cas.items()}


async def _add(cas: Collection[str], context: Context) -> None:
    """Another operation may have begun to replace some."""
    context.store.renew_certificates((), {name: stored + authority.create(context.opened.cluster.name)
                                          for name, stored in _cas(context, cas).items()
                                          if replacement.stage(stored) is None})


async def _switch(cas: Collection[str], context: Context) -> None:
    signed = [need for need in tls.needs(context.opened.cluster) if need.issuer in cas]
    context.store.renew_certificates(signed, _switched(_cas(context, cas)))


async def _drop(cas: Collection[str], context: Context) -> None:
    signers = {name: (SecretKind.TLS_AUTHORITY, replacement.only_signer(stored))
               for name, stored in _cas(context, cas).items()}
    revoked = [tls.node_secret(node) for node in context.opened.cluster.nodes
               if TLS_AUTHORITY in cas and not node.has(CONTROLLER)]
    context.store.put(signers, remove=revoked)


def repair(context: Context, names: set[str]) -> list[Stage]:
    """The stages for a cluster in which these certificates have expired. They need every node to answer, but
    no service. An expired CA is replaced at once."""
    new_ca = expiry.CA in names
    context.remembered[_REPAIRING] = " ".join(sorted(names))
    context.notice(f"{'the CA has' if new_ca else 'certificates have'} expired, so all nodes change at once, "
                   "whatever the cluster's health")
    return [Local(f"issue the certificates{' from a new CA' if new_ca else ''}", _issue),
            Steps("install the certificates, and wait for the cluster", partial(_install, new_ca),
                  healthy_within_s=_HEALTHY_S, batched=True),
            Steps("check that every program has loaded them", _confirm, batched=True)]


async def _issue(context: Context) -> None:
    """A second run keeps a CA that the first has made: nodes may have loaded it."""
    cas, cluster = _cas(context), context.opened.cluster
    if authority.has_expired(cas[TLS_AUTHORITY]):
        cas = _switched(cas)
    if expiry.CA in str(context.remembered[_REPAIRING]).split():
        is_due = authority.has_expired(cas[TLS_AUTHORITY])
        cas = {name: replacement.only_signer(authority.create(cluster.name) if is_due else stored)
               for name, stored in cas.items()}
    context.result["certificates"] = context.store.renew_certificates(tls.needs(cluster), cas)


def _is_pem(item: NodeFile) -> bool:
    return item.content.startswith(b"-----BEGIN ") and item.path.endswith((".pem", ".key", ".crt"))


def _install(new_ca: bool, context: Context) -> Work:
    blueprint = context.blueprint
    files = {node: list(filter(_is_pem, items)) for node, items in blueprint.files.items()}
    write = writing("tls: write the certificates", "a program that starts from now on uses them", files)
    loads, restarts = [], {step.name: step for step in blueprint.steps if new_ca and _trust_files(step)}
    copies_data = {name for name, step in restarts.items() if step.until and step.until.meter}
    for step in tls.reload_steps(blueprint.steps):
        own = [blueprint.step(need) for need in tls.restarts_before(step)]
        if all(each.name in copies_data or each.name not in restarts for each in own):
            loads.append(_load_now(step, own[0].unit if own else ""))
    return Work((write,)).then(Work(tuple(loads))).then(Work(tuple(
        _restart_now(step, blueprint.stamps[name], only_stamp=name in copies_data)
        for name, step in restarts.items())))


def writing(name: str, why: str, files: Mapping[str, Sequence[NodeFile]]) -> Step:
    """A step that writes these files where they differ."""
    return Step(name, On.EACH, {node: writes(items) for node, items in files.items()}, why,
                unless=FilesAsDesired({node: tuple(map(PathState.desired, items))
                                       for node, items in files.items()}))


def _trust_files(restart: Step) -> dict[str, NodeFile]:
    """The file of ``tls.with_trust_files`` that this step writes on each node, if any."""
    return {node: NodeFile(each.path, each.content) for node, requests in restart.do.items()
            for each in requests if isinstance(each, WriteFile) and each.path == tls.trust_file(restart.unit)}


def _restart_now(step: Step, stamps: Mapping[str, NodeFile], *, only_stamp: bool) -> Step:
    """On all nodes at once, and without the service's other files. ``only_stamp`` is for one that has loaded
    the CA, and whose members may be copying data."""
    record = writing(f"{step.name} on all nodes" if not only_stamp else f"tls: stamp {step.unit}",
                     "it must use the new CA",
                     {node: (stamps[node], item) for node, item in _trust_files(step).items()})
    if only_stamp:
        return record
    do: dict[str, tuple[Request, ...]] = {}
    for node, requests in record.do.items():
        acts = [each.act for each in step.do[node] if isinstance(each, Unit) and each.unit == step.unit]
        do[node] = (*(Run(("sh", "-c", _RESTART, "sh", step.unit, act)) for act in acts), *requests)
    return replace(record, do=do)


def _load_now(step: Step, unit: str) -> Step:
    """On all nodes at once. A member that cannot be told is not serving, and is restarted instead."""
    def or_restart(run: Run) -> Run:
        argv = ("sh", "-c", _LOAD_OR_RESTART, "sh", unit, "restart", *as_user(run), *run.argv)
        return replace(run, argv=argv, user="", timeout_s=60.0) if unit else run

    def as_user(run: Run) -> tuple[str, ...]:
        return ("runuser", "-u", run.user, "--") if run.user else ()

    return replace(step, on=On.EACH, needs=(), do={
        node: tuple(or_restart(each) for each in requests if isinstance(each, Run))
        for node, requests in step.do.items()})


def _confirm(context: Context) -> Work:
    """The ordinary reloads, which leave their stamps, and the store for scheduled backups. A whole apply
    could bring other changes."""
    steps = context.blueprint.steps
    return Work(tuple(replace(step, needs=()) for step in (
        *tls.reload_steps(steps), *(each for each in steps if each.name == files_of("backup")))))
