"""Rotate every secret that one node has held, for after a break-in. It runs the other rotations in turn."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from itertools import chain

from fournines.blueprint.files import NodeFile
from fournines.blueprint.node_names import name_list
from fournines.cluster.needs import TLS_AUTHORITY, SecretKind
from fournines.cluster.topology import COMPUTE
from fournines.errors import Refused
from fournines.layers.ceph.topology import FSID_SECRET
from fournines.layers.common import tls
from fournines.layers.common.layer import Site
from fournines.layers.host.artifacts import OWNER_SECRET
from fournines.layers.openstack.data_keys import DATA_KEYS
from fournines.layers.openstack.services import heat, nova
from fournines.layers.openstack.services.keystone import FERNET_SECRET
from fournines.layers.openstack.services.keystone.records import ADMIN_SECRET
from fournines.layers.pacemaker import arbitrator
from fournines.layers.pacemaker.fencing import KEY_SECRET
from fournines.layers.rabbitmq.artifacts import COOKIE_SECRET
from fournines.operations.context import Opened
from fournines.operations.operation import Context, Operation, Stage
from fournines.operations.rotate import administrator, ceph_rotation, certificates, rotation
from fournines.operations.rotate.data_key_rotation import rotate_key_repositories
from fournines.operations.rotate.heat_key import rotate_heat_key
from fournines.operations.series import in_turn

_PUBLIC = (OWNER_SECRET, FSID_SECRET, ".ca", ".certificate", ".conf")   # the ends of names that open nothing


def rotate_node(name: str) -> Operation:
    """Rotate what the cluster file gives to that node. Its result names the secrets that stay."""
    return Operation(f"rotate node {name}", partial(_stages, name),
                     f"Rotate them? {name} gets the new secrets too, so it must be reinstalled or off",
                     is_rotation=True)


def rotations(site: Site, held: set[str], node: str) -> list[tuple[set[str], Operation]]:
    """The rotations that cover any of the node's secrets, in order, each with those that it covers. Tokens
    are revoked last, when no old password gives a new one."""
    fixed = {kind: names for kind, names in rotation.fixed_accounts(site).items() if held & set(names)}
    issuers = {need.name: need.issuer for need in site.exchange.secrets
               if need.kind is SecretKind.TLS_CERTIFICATE and need.name in held}
    if (former := tls.node_secret(site.cluster.node(node))) in held:
        issuers[former] = TLS_AUTHORITY
    every = (
        (chain(*rotation.service_accounts(site).values()), rotation.rotate_passwords_of(held)),
        (chain(*fixed.values()), rotation.rotate_accounts(fixed)),
        ((ADMIN_SECRET,), administrator.rotate_admin_password()),
        (rotation.SHARED_KEYS, rotation.rotate_shared_keys(held)),
        ((COOKIE_SECRET,), rotation.rotate_cookie()),
        ((KEY_SECRET,), rotation.rotate_authkey()),
        ((arbitrator.OWN_SECRET,), rotation.rotate_arbitrator()),
        (issuers, certificates.replace_cas(set(issuers.values()))),
        *ceph_rotation.parts(site, held, node),
        ((heat.KEY_SECRET,), rotate_heat_key()),
        ((each.secret for each in DATA_KEYS.values()), rotate_key_repositories()),
        ((FERNET_SECRET,), rotation.revoke_tokens()),
    )
    return [(covered, operation) for names, operation in every if (covered := held.intersection(names))]


def held_by(opened: Opened, site: Site, node: str) -> set[str]:
    """The secrets on which the node's files and steps depend, which includes keys that are derived from one.
    A controller could have read any."""
    def given(without: Collection[str]) -> tuple[Sequence[NodeFile], object]:
        known = {name: value for name, value in site.secrets.items() if name not in without}
        blueprint = opened.blueprint_with_placeholders(known)
        return blueprint.files[node], [step.do.get(node) for step in blueprint.steps]

    def among(names: Sequence[str]) -> set[str]:
        if given(names) == whole:
            return set()
        half = len(names) // 2
        return among(names[:half]) | among(names[half:]) if half else set(names)

    needs = [need for need in site.exchange.secrets
             if need.kind is not SecretKind.TLS_AUTHORITY and not need.name.endswith(_PUBLIC)]
    if node in site.controllers:
        return {need.name for need in needs}
    whole = given(())
    # Each comparison compiles the cluster, so it is only for the secrets that are not found more easily.
    text = b"".join(file.content for file in whole[0])
    found = {need.name for need in needs if need.subject == node
             or (need.kind is not SecretKind.GIVEN and site.secret(need.name).encode() in text)}
    return found | among([need.name for need in needs
                          if need.name not in found and need.kind is not SecretKind.TLS_CERTIFICATE])


def _held_earlier(context: Context, name: str) -> list[str]:
    """Earlier versions gave a compute a certificate from the cluster's CA, and Nova's own broker account."""
    node = context.opened.cluster.node(name)
    if context.store.get(tls.node_secret(node)) is None:
        return []
    return [tls.node_secret(node), *([nova.SERVICE.broker_account.secret] if node.has(COMPUTE) else ())]


async def _stages(node: str, context: Context) -> Sequence[Stage]:
    opened, site = context.opened, context.site
    if node not in (names := [each.name for each in opened.cluster.nodes]):
        raise Refused(f"the cluster {opened.cluster.name} has no node {node}",
                      hint=f"name one of {name_list(names)}. For a removed node, name one with its roles")
    await context.skip_lost_computes("They keep the old secrets until the next apply")
    held = held_by(opened, site, node) | set(context.remember("held earlier", _held_earlier(context, node)))
    parts = rotations(site, held, node)
    staying = sorted(held.difference(*(covered for covered, _ in parts)))
    context.result.update(rotated=sorted(held.difference(staying)), not_rotated=staying)
    if staying:
        context.notice(f"{node} has held these secrets too, which are not rotated: {', '.join(staying)}")
    return await in_turn(context, [operation for _, operation in parts])
