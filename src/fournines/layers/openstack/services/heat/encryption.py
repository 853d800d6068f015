"""The steps that move Heat's rows to a new ``auth_encryption_key``. Heat knows only one, so it must stop."""

from __future__ import annotations

import json
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, OnEvery, Predicate, Test
from fournines.blueprint.requests import JsonValue, Request, Run, Unit, UnitFacts
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.services import heat

VALUES, _RUNNING = "api.heat values with other keys", "api.heat running units"
_UNITS = (heat.UNIT, heat.CFN_UNIT, heat.ENGINE_UNIT)   # the engine last: it answers the APIs' last requests
_STOPPED = Fact(_RUNNING, "", Test.EQ, ())
_STOP_S, _ENCRYPT_S, _COUNT_S = 180.0, 3600.0, 600.0


@dataclass(frozen=True, slots=True)
class Values:
    """The encrypted values that the present key does not decrypt."""

    former: int
    """Those that another key of the secret store decrypts."""
    unreadable: int
    named: str
    """The first few rows with an unreadable one."""


def probe(site: Site, other_keys: Collection[str]) -> Probe:
    """Decrypts every value, on the first controller."""
    request = _script(site, "count", other_keys, _COUNT_S)
    return Probe(VALUES, {site.controllers[0]: request}, _parse_values, costly=True)


def is_done(site: Site) -> Predicate:
    """No value needs another key, and no engine runs that could write one. Known on the first controller."""
    return All((OnEvery(site.controllers, _STOPPED), Fact(VALUES, "former", Test.EQ, 0)))


def encrypt_again(site: Site, other_keys: Collection[str]) -> Work:
    """The units are also disabled, so that no reboot starts them with the former key. ``apply`` enables them.
    """
    stopping: list[Request] = [Unit("disable", unit) for unit in _UNITS]
    stopping += [Unit("daemon-reload"), *(Unit("stop", unit, _STOP_S) for unit in _UNITS)]
    stop = Step("api: stop Heat on all controllers", On.EACH,
                dict.fromkeys(site.controllers, tuple(stopping)),
                why="it reads and writes with one key only", until=Gate(_STOPPED, _STOP_S),
                notice="Heat refuses requests until it has its new key")
    encrypt = Step("api: encrypt Heat's rows with the new key", On.FIRST,
                   {site.controllers[0]: (_script(site, "encrypt", other_keys, _ENCRYPT_S),)},
                   why="a key may be dropped only when nothing is encrypted with it",
                   only_if=OnEvery(site.controllers, _STOPPED), needs=(stop.name,),
                   refusal="Heat must be stopped on every controller. Run the same command to continue")
    running = Probe(_RUNNING, dict.fromkeys(site.controllers, UnitFacts(_UNITS)), _parse_running)
    return Work((stop, encrypt), (running, probe(site, other_keys)))


def _script(site: Site, action: str, other_keys: Collection[str], timeout_s: float) -> Run:
    environment = {**settings.own_database(site, heat.SERVICE.sql_account, site.cluster.controllers[0]),
                   "HEAT_KEY": site.secret(heat.KEY_SECRET), "HEAT_OTHER_KEYS": json.dumps(list(other_keys))}
    return Run((*site.release.python, "-", action), stdin=source("openstack", "heat_key.py"), env=environment,
               timeout_s=timeout_s)


@replies.json_text("not a count of values")
def _parse_values(said: Any) -> Values:
    return Values(int(said["former"]), int(said["unreadable"]), ", ".join(said["rows"]))


def _parse_running(reply: JsonValue) -> tuple[str, ...]:
    return tuple(unit for unit, status in replies.units(reply).items() if not status.is_stopped)
