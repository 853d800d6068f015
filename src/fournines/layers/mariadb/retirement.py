"""Drop the SQL accounts that a password rotation has replaced."""

from __future__ import annotations

from fournines.blueprint.predicate import All, Fact, Not, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.mariadb import artifacts, health


def steps(site: Site, on: On, serving: Predicate, after: str) -> tuple[Step, ...]:
    """Nothing unless a rotation is at its last stage. The step has no ``unless``, because a session outlives
    its account, and each server must end its own."""
    old = tuple(dict.fromkeys(user for each in site.exchange.sql_accounts
                              if (user := site.rotation.retired(each.user, each.secret))))
    if not old:
        return ()
    drop = Run((*NODE_PYTHON, artifacts.ACCOUNTS_SCRIPT, "drop", *old), timeout_s=60)
    gone = All(tuple(Not(Fact(health.ACCOUNTS, "digests", Test.HAS, user)) for user in old))
    return (Step("database: drop the old accounts", on, dict.fromkeys(site.controllers, (drop,)),
                 why="every service has switched to its new account; this also ends their sessions",
                 only_if=serving,
                 refusal="bring the database back (fournines status), then run the command again",
                 until=Gate(gone, 30.0), needs=(after,)),)
