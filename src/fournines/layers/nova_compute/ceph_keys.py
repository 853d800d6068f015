"""The Ceph keys that libvirt gives to QEMU, and the change of a running instance's Ceph user.

QEMU keeps the key that it started with. Only a live migration gives it another, and Nova leaves the user of
an instance's own disks as it is. So a hook of libvirt changes the user in each incoming migration.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import RemoveFile, Request, Run, Unit, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step, start_of
from fournines.cluster.topology import Cluster
from fournines.formats.document import notice
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute.health import LIBVIRT_UNIT, NOVA_UNIT

SCRIPT = "/usr/lib/fournines/libvirt_secret"
HAS_KEYS = "compute.ceph_keys"
_STAMP = "/etc/libvirt/fournines-ceph-keys"
_HOOK = "/etc/libvirt/hooks/qemu.d/fournines-ceph-user"
_FIND_HOOKS = Unit("reload", LIBVIRT_UNIT)


def usual_users(cluster: Cluster) -> tuple[str, ...]:
    """Nova's for instance disks and Cinder's for attached volumes, as far as the computes need them."""
    if "ceph" not in cluster.layers:
        return ()
    return ("cinder",) if backends.has_local_disks(cluster) else ("nova", "cinder")


def users(cluster: Cluster) -> tuple[str, ...]:
    """Their names in this cluster's Ceph."""
    return tuple(dict.fromkeys(backends.ceph_user(cluster, each) for each in usual_users(cluster)))


def defining(cluster: Cluster, user: str) -> tuple[str, ...]:
    """The command that gives libvirt the key in the user's keyring."""
    return SCRIPT, backends.libvirt_secret(cluster, user), user


def contribution(site: Site, computes: Sequence[str]) -> Contribution:
    """nova-compute's unit does this at each start. A changed key must not wait for that."""
    names = users(site.cluster)
    if not names:
        return Contribution()
    digests = " ".join(backends.ceph_key_digest(site.secrets, user) for user in names)
    requests = (*(Run(defining(site.cluster, user)) for user in names),
                WriteFile(_STAMP, f"{digests}\n".encode()))
    is_current = Run(("grep", "-qsxF", digests, _STAMP), check=False)
    return Contribution(
        steps=(Step("compute: give libvirt the Ceph keys", On.EACH, dict.fromkeys(computes, requests),
                    "instances start with them", unless=Fact(HAS_KEYS),
                    needs=(start_of("compute", NOVA_UNIT),)),),
        probes=(Probe(HAS_KEYS, dict.fromkeys(computes, is_current), replies.succeeded),))


def hook(cluster: Cluster, changes: Mapping[str, str]) -> str:
    """libvirt sends the definition of an incoming domain, and takes the output in its place."""
    def login(user: str, space: str) -> str:
        secret = backends.libvirt_secret(cluster, user)
        return f"<auth username='{user}'>{space}<secret type='ceph' uuid='{secret}'/>"

    any_space = r"\s*"
    edits = "".join(f' \\\n    -e "s|{login(old, any_space)}|{login(new, "")}|g"'
                    for old, new in changes.items())
    return f'#!/bin/sh\n{notice()}[ "$2" = migrate ] || exec cat >/dev/null\nexec sed -z{edits}\n'


def redirect(cluster: Cluster, computes: Sequence[str], changes: Mapping[str, str]) -> Work:
    """From now on, a migration to these computes replaces each Ceph user in ``changes`` with its value."""
    requests = (WriteFile(_HOOK, hook(cluster, changes).encode(), 0o755), _FIND_HOOKS)
    return _on_each(computes, "change the Ceph users of incoming migrations", requests,
                    ", ".join(f"{old} becomes {new}" for old, new in changes.items()))


def add_users(cluster: Cluster, computes: Sequence[str], keyrings: Mapping[str, str]) -> Work:
    """Give libvirt the keys of further users. ``keyrings`` has the text of each."""
    requests: list[Request] = []
    for user, text in keyrings.items():
        path = f"/etc/ceph/ceph.client.{user}.keyring"
        requests += [WriteFile(path, text.encode(), 0o600), Run(defining(cluster, user)), RemoveFile(path)]
    return _on_each(computes, "give libvirt the interim keys", requests, "migrated instances use them")


def remove_users(cluster: Cluster, computes: Sequence[str], names: Sequence[str]) -> Work:
    """Undo ``add_users`` and ``redirect``."""
    forget = [Run(("virsh", "secret-undefine", backends.libvirt_secret(cluster, user)), check=False)
              for user in names]
    return _on_each(computes, "remove the hook and the interim keys",
                    (RemoveFile(_HOOK), _FIND_HOOKS, *forget), "no instance uses them")


def _on_each(computes: Sequence[str], name: str, requests: Sequence[Request], why: str) -> Work:
    return Work((Step(f"compute: {name}", On.EACH, dict.fromkeys(computes, tuple(requests)), why),))
