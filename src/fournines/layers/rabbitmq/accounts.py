"""Broker accounts: those that other layers request, and one for drills. There is no guest account."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Iterable
from dataclasses import astuple

from fournines.blueprint.contribution import BrokerAccount
from fournines.cluster.topology import Cluster
from fournines.formats import rabbitmq
from fournines.layers.common import oslo
from fournines.layers.common.backends import VIRTUAL_HOST, rpc_virtual_hosts
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import policies

DRILL_VHOST = "drills"
DRILL_ACCOUNT = BrokerAccount("drills", "messaging.drills")
"""Has access only to its own virtual host, so a drill cannot touch a service's queue."""


def site_definitions(site: Site, queue_type: str = "quorum") -> rabbitmq.Definitions:
    """The accounts that the layers requested, with both users of each that is being rotated.

    When RabbitMQ imports definitions at boot, it creates neither guest nor a default virtual host.
    """
    users, permissions, bounds = [], [], policies.of_site(site)
    for account in (*{each.user: each for each in site.exchange.broker_accounts}.values(), DRILL_ACCOUNT):
        hosts = _virtual_hosts(site.cluster, account)
        tags = ("administrator",) if account.administrator else ()
        further = (*_patterns(account), *hosts[1:], *map(repr, bounds if account == DRILL_ACCOUNT else ()))
        for login in site.logins(account.user, account.secret):
            users.append(rabbitmq.User(login.user, _hashed(login.user, login.password, further), tags))
            permissions += [rabbitmq.Permission(login.user, host, *_patterns(account)) for host in hosts]
    every_host = (*rpc_virtual_hosts(site.cluster), DRILL_VHOST)
    return rabbitmq.Definitions(tuple(users), every_host, tuple(permissions),
                                policies=bounds, default_queue_type=queue_type)


def _virtual_hosts(cluster: Cluster, account: BrokerAccount) -> tuple[str, ...]:
    if account == DRILL_ACCOUNT:
        return (DRILL_VHOST,)
    return tuple(dict.fromkeys((VIRTUAL_HOST, oslo.rpc_virtual_host(cluster, account))))


def _patterns(account: BrokerAccount) -> tuple[str, ...]:
    return astuple(account.rights) if account.rights else ()


def _hashed(user: str, password: str, rights: Iterable[str]) -> str:
    """Hash with a salt derived from the account, so that every node and every run gets the same bytes.
    Passwords are long and random, so a predictable salt does not weaken them.

    The hashes tell whether a broker has imported the definitions. So the salt covers the rights, and that of
    the drills' account also the policies."""
    about = " ".join(("rabbitmq salt of", user, *rights))
    salt = hmac.digest(password.encode(), about.encode(), hashlib.sha256)
    return rabbitmq.password_hash(password, salt[:rabbitmq.SALT_BYTES])
