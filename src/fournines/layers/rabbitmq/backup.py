"""RabbitMQ in a backup: its definitions, without messages."""

from __future__ import annotations

import json
import shlex
from collections.abc import Collection
from functools import partial

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.datasets import Dataset, pipeline
from fournines.cluster.rotation import SUFFIX
from fournines.cluster.topology import Cluster
from fournines.layers.common.backends import rpc_virtual_hosts
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT, DRILL_VHOST
from fournines.layers.rabbitmq.artifacts import DATADIR
from fournines.layers.rabbitmq.health import RETRIED

# RabbitMQ 4.0's tool hangs if it is told to read standard input. It runs as the user rabbitmq.
_LOAD = ('file=$(mktemp /run/fournines-definitions.XXXXXX); trap \'rm "$file"\' EXIT; cat >"$file"; '
         f'chown rabbitmq "$file"; {shlex.join(RETRIED)} rabbitmqctl --quiet --timeout=300 '
         'import_definitions "$file"')


def datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """Any running broker has all definitions."""
    users = frozenset(account.user + suffix for account in (*requests.broker_accounts, DRILL_ACCOUNT)
                      for suffix in ("", SUFFIX))
    hosts = (*rpc_virtual_hosts(cluster), DRILL_VHOST)
    return (Dataset(
        "broker-definitions.json", "the broker's definitions",
        tuple(node.name for node in cluster.controllers),
        ready=(*RETRIED, "rabbitmq-diagnostics", "--quiet", "check_running"),
        dump=(*RETRIED, "rabbitmqctl", "--quiet", "export_definitions", "-"),
        load=pipeline(_LOAD),
        traces=(DATADIR, "-type", "d", "(", "-path", "*/queues/*", "-o", "-path", "*/quorum/*/*", ")"),
        edit=partial(added_by_operator, users, hosts), changes_rarely=True,
        active_passive=cluster.pattern("messaging") == "active-passive"),)


def added_by_operator(our_users: Collection[str], our_hosts: Collection[str], exported: bytes) -> bytes:
    """The definitions that neither ``apply`` nor the services create.

    Our accounts get their passwords from the secret store. The services declare their own queues, often with
    names that they never use again, and such a queue would fill up without a consumer.
    """
    found = json.loads(exported)

    def without(kind: str, key: str, ours: Collection[str]) -> list[object]:
        return [each for each in found.get(kind, ()) if each.get(key) not in ours]

    return json.dumps({
        "users": without("users", "name", our_users),
        "vhosts": without("vhosts", "name", our_hosts),
        "global_parameters": without("global_parameters", "name", ("cluster_name", "internal_cluster_id")),
        **{kind: found.get(kind, []) for kind in ("parameters", "policies")},
        **{kind: without(kind, "user", our_users) for kind in ("permissions", "topic_permissions")},
        **{kind: without(kind, "vhost", our_hosts) for kind in ("exchanges", "queues", "bindings")},
    }).encode()
