"""The keys of the daemons, and the ciphers of cephx.

A daemon's key is made on its node and is in no secret store, because its type depends on the release that the
node runs. Clients keep keys of the type aes: Debian's libraries know no other.
"""

from __future__ import annotations

import json
from collections.abc import Iterable

from fournines.blueprint.predicate import All, Either, Fact, Not, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.cluster.needs import ceph_key
from fournines.layers.ceph.artifacts import KEYS
from fournines.layers.ceph.health import CLUSTER
from fournines.layers.ceph.users import User

STRONG = "aes256k"
CLIENT_CHECKS = ("AUTH_INSECURE_CLIENT_KEY_TYPE", "AUTH_INSECURE_KEYS_ALLOWED",
                 "AUTH_INSECURE_KEYS_CREATABLE")
"""The health checks that the clients' keys raise."""
_OSD_CAPS = {"mgr": "allow profile osd", "mon": "allow profile osd", "osd": "allow *"}
_TIMEOUT_S = 300.0

MANAGER_HAS_KEY = Fact(CLUSTER, "manager_key", Test.NE, "")
MONITOR_HAS_KEY = Fact(CLUSTER, "monitor_key", Test.NE, "")
STRONG_TICKETS = Fact(CLUSTER, "service_cipher", desired=STRONG)
CLIENTS_ACCEPTED = Either((All(tuple(Fact(CLUSTER, "muted", Test.HAS, code) for code in CLIENT_CHECKS)),
                           Fact(CLUSTER, "service_cipher", desired="")))


def weak(labels: Iterable[str]) -> list[str]:
    """Those of ``ClusterState.daemon_keys`` that have the type aes."""
    return [label for label in labels if label.split()[1] == "weak"]


def of_kind(labels: Iterable[str], kind: str) -> dict[str, str]:
    """Those of monitors, managers or OSDs, by the daemon's name or number."""
    return {label.split()[0].removeprefix(f"{kind}."): label
            for label in labels if label.startswith(f"{kind}.")}


def are_gone(labels: Iterable[str]) -> Predicate:
    """The monitors know none of these keys."""
    return All(tuple(Not(Fact(CLUSTER, "daemon_keys", Test.HAS, label)) for label in labels))


def manager_has_none_of(labels: Iterable[str]) -> Predicate:
    """This node's manager has a key, and it is another."""
    return All((MANAGER_HAS_KEY, *(Fact(CLUSTER, "manager_key", Test.NE, label) for label in labels)))


def renewal(kind: str, node: str) -> tuple[str, ...]:
    """The command that gives a node's manager a new key, or its monitor the cluster's."""
    return (*NODE_PYTHON, KEYS, kind, node)


def for_osds(numbers: Iterable[str]) -> tuple[Run, Run]:
    """New keys: the request for the OSDs' node, and the one for a monitor. Only that has the admin key."""
    keys = {number: new_key() for number in numbers}
    users = [(User(f"osd.{number}", _OSD_CAPS), key) for number, key in keys.items()]
    keyring = "".join(user.keyring({user.secret.name: key}, with_caps=True) for user, key in users)
    return (Run((*NODE_PYTHON, KEYS, "osds"), stdin=json.dumps(keys), timeout_s=_TIMEOUT_S * len(keys)),
            importing(keyring, _TIMEOUT_S))


def importing(keyring: str, timeout_s: float) -> Run:
    """The request that gives the monitors these users with their keys and capabilities."""
    return Run(("ceph", "auth", "import", "-i", "-"), stdin=keyring, timeout_s=timeout_s)


def new_key() -> str:
    """A key of the type aes256k."""
    return ceph_key(key_type=2, length=32)
