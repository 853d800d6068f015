"""Change the accounts of running brokers. They read the definitions file by themselves only at boot."""

from __future__ import annotations

import base64
import hashlib

from fournines.blueprint.predicate import All, Fact, Not, OnAny, Predicate, Surely, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import accounts, health
from fournines.layers.rabbitmq.artifacts import DATADIR, DEFINITIONS

IMPORT, RETIRE = "messaging: import the accounts", "messaging: delete the old accounts"
_CTL, _TOOL_S = (*health.RETRIED, "rabbitmqctl"), 60.0
_NOT_READY = "no broker is ready: see fournines status, then run the command again"
# On every broker, for a new virtual host: see artifacts.WRITTEN.
_SYNC = Run((*_CTL, "eval", f'rpc:multicall(os, cmd, ["sync --file-system {DATADIR}"], 30000).'),
            timeout_s=_TOOL_S)


def steps(site: Site, started: tuple[str, ...]) -> tuple[Step, ...]:
    """``started`` are the steps after which a broker runs."""
    imported = _on_a_broker(site, [
        Fact(health.BROKER, f"accounts.{user.name}", desired=_digest(user.password_hash))
        for user in accounts.site_definitions(site).users])
    load = Run((*_CTL, "import_definitions", DEFINITIONS), timeout_s=_TOOL_S)
    return (Step(IMPORT, On.FIRST, dict.fromkeys(site.controllers, (load, _SYNC)),
                 why="a running broker takes new accounts, passwords and policies without a restart",
                 unless=imported, only_if=health.SERVES, refusal=_NOT_READY, until=Gate(imported, _TOOL_S),
                 needs=started), *_retire(site))


def _retire(site: Site) -> tuple[Step, ...]:
    """Nothing unless a password rotation is at its last stage."""
    old = tuple(dict.fromkeys(user for each in site.exchange.broker_accounts
                              if (user := site.rotation.retired(each.user, each.secret))))
    if not old:
        return ()
    gone = _on_a_broker(site, [Not(Fact(health.BROKER, "accounts", Test.HAS, user)) for user in old])
    # An interrupted run has deleted some of them, so the gate decides.
    delete = tuple(Run((*_CTL, "delete_user", user), timeout_s=_TOOL_S, check=False) for user in old)
    return (Step(RETIRE, On.FIRST, dict.fromkeys(site.controllers, delete),
                 why="every service has switched to its new account; this also closes their connections",
                 unless=gone, only_if=health.SERVES, refusal=_NOT_READY, until=Gate(gone, _TOOL_S),
                 needs=(IMPORT,)),)


def _on_a_broker(site: Site, conditions: list[Predicate]) -> Predicate:
    """Brokers share their accounts, so the answer of any that is ready counts."""
    return OnAny(site.controllers, All((health.SERVES, *map(Surely, conditions))))


def _digest(password_hash: str) -> str:
    """As ``status.erl`` reports it."""
    return hashlib.sha256(base64.b64decode(password_hash)).hexdigest()[:16].upper()
