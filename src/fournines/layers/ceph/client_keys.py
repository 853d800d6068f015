"""The steps on the monitors for a rotation of clients' keys. An apply imports all but the administrator's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fournines.blueprint import replies
from fournines.blueprint.check import Described
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Either, Fact, Not, Test
from fournines.blueprint.requests import FileFacts, Run, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.layers.ceph import artifacts, health, keys, procedures
from fournines.layers.ceph.existing_data import CHECK, HAS_STORE
from fournines.layers.ceph.procedures import COMMAND_S
from fournines.layers.ceph.topology import Topology
from fournines.layers.ceph.users import ADMIN, User
from fournines.layers.common.layer import Site

# $1 has the new key, and stdin the former one. Another node or an interrupted run may have made the change.
_SWITCH = """
former=$(mktemp -p /run) || exit
trap 'rm "$former"' EXIT
cat >"$former"
ceph --keyring "$former" auth import -i "$1" || ceph --keyring "$1" fsid
"""


def switch_administrator(site: Site, ceph: Topology, former_key: str) -> Work:
    """The keyring of the node's tools follows at once. It has no precondition, because the probes may be
    locked out."""
    with_caps, of_tools = map(WriteFile.of, artifacts.admin_keyrings(site))
    switch = Run(("sh", "-c", _SWITCH, "sh", with_caps.path), timeout_s=COMMAND_S,
                 stdin=ADMIN.keyring({ADMIN.secret.name: former_key}))
    return Work((Step("ceph: switch to the administrator's new key", On.EACH,
                      dict.fromkeys(ceph.monitors, (with_caps, switch, of_tools)),
                      "the change needs the former key"),))


def catch_up(site: Site, ceph: Topology) -> Contribution:
    """For a site that has missed the other's rotation. It precedes the files, which would lock it out."""
    with_caps, of_tools = artifacts.admin_keyrings(site)
    probe = Probe("ceph.admin keyring", dict.fromkeys(ceph.monitors, FileFacts((of_tools.path,))),
                  replies.digest)
    switch = Run(("sh", "-c", f'exec <"$2"; {_SWITCH}', "sh", with_caps.path, of_tools.path),
                 timeout_s=COMMAND_S)
    is_current = Described(Fact(probe.name, test=Test.IN, desired=("", of_tools.sha256)),
                           "it has the administrator's present key, or none", "has a former key")
    return Contribution(probes=(probe,), checks=(Step(
        "ceph: take the administrator's key that the other site has", On.EACH,
        dict.fromkeys(ceph.monitors, (WriteFile.of(with_caps), switch, WriteFile.of(of_tools))),
        "both sites use one secret store", unless=Either((Not(HAS_STORE), is_current)),
        needs=(CHECK,)),))


def renew_built_in(ceph: Topology) -> Work:
    """The monitors create these users by themselves, and no node has their keys. One can create a manager."""
    users = [User(f"client.bootstrap-{kind}", {"mon": f"allow profile bootstrap-{kind}"})
             for kind in ("mds", "mgr", "rbd", "rbd-mirror", "rgw")]
    keyring = "".join(user.keyring({user.secret.name: keys.new_key()}, with_caps=True) for user in users)
    request = keys.importing(keyring, COMMAND_S)
    return Work((Step("ceph: replace the keys of the built-in bootstrap users", On.FIRST,
                      dict.fromkeys(ceph.monitors, (request,)), "the administrator could read them",
                      only_if=health.IN_QUORUM, refusal=procedures.NO_QUORUM),))


def create(ceph: Topology, users: Sequence[User], secrets: Mapping[str, str]) -> Work:
    """Add users that the cluster file does not have."""
    keyring = "".join(user.keyring(secrets, with_caps=True) for user in users)
    return Work((procedures.on_a_monitor(
        ceph, "ceph: create the interim users", "instances use them while their own users' keys change",
        health.has_users(tuple(user.digest(secrets) for user in users)),
        (keys.importing(keyring, COMMAND_S),)),))


def remove(ceph: Topology, users: Sequence[User]) -> Work:
    """Undo ``create``. Ceph accepts the removal of a user that does not exist."""
    requests = tuple(Run(("ceph", "auth", "rm", user.entity), timeout_s=COMMAND_S) for user in users)
    return Work((Step("ceph: remove the interim users", On.FIRST, dict.fromkeys(ceph.monitors, requests),
                      "no instance uses them", only_if=health.IN_QUORUM, refusal=procedures.NO_QUORUM),))
