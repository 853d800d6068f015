"""Broker accounts: those that other layers request, and one for drills. There is no guest account."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Callable, Iterable
from dataclasses import astuple, replace

from fournines.artifacts import rabbitmq
from fournines.blueprint.contribution import BrokerAccount
from fournines.layers.layer import Site

VHOST = "/"
DRILL_VHOST = "drills"
DRILL_ACCOUNT = BrokerAccount("drills", "messaging.drills")
"""Has access only to its own virtual host, so a drill cannot touch a service's queue."""


def site_definitions(site: Site, queue_type: str = "quorum") -> rabbitmq.Definitions:
    """The accounts that the layers requested, with both users of each that is being rotated."""
    logins = {replace(each, user=login.user, secret=login.user): login.password
              for each in site.exchange.broker_accounts for login in site.logins(each.user, each.secret)}
    passwords = {DRILL_ACCOUNT.secret: site.secret(DRILL_ACCOUNT.secret),
                 **{account.secret: password for account, password in logins.items()}}
    return definitions(logins, passwords.__getitem__, queue_type)


def definitions(accounts: Iterable[BrokerAccount], password: Callable[[str], str],
                queue_type: str = "quorum") -> rabbitmq.Definitions:
    """Put ``accounts`` in the services' virtual host and the drill account in its own.

    ``password`` reads a secret. When RabbitMQ imports definitions at boot, it creates neither guest nor a
    default virtual host.
    """
    services = tuple({account.user: account for account in accounts}.values())
    users = tuple(
        rabbitmq.User(account.user, _hashed(account, password(account.secret)),
                      ("administrator",) if account.administrator else ())
        for account in (*services, DRILL_ACCOUNT))
    permissions = (*(rabbitmq.Permission(account.user, VHOST, *_patterns(account)) for account in services),
                   rabbitmq.Permission(DRILL_ACCOUNT.user, DRILL_VHOST))
    return rabbitmq.Definitions(users, (VHOST, DRILL_VHOST), permissions, default_queue_type=queue_type)


def _patterns(account: BrokerAccount) -> tuple[str, ...]:
    return astuple(account.rights) if account.rights else ()


def _hashed(account: BrokerAccount, password: str) -> str:
    """Hash with a salt derived from the account, so that every node and every run gets the same bytes.
    Passwords are long and random, so a predictable salt does not weaken them.

    The salt covers the rights, because the hashes tell whether a broker has imported the definitions."""
    about = " ".join(("rabbitmq salt of", account.user, *_patterns(account)))
    salt = hmac.digest(password.encode(), about.encode(), hashlib.sha256)
    return rabbitmq.password_hash(password, salt[:rabbitmq.SALT_BYTES])
