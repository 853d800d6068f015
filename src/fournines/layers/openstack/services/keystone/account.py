"""The two Keystone users with the role admin: Fournines's own, and the administrator that people get.

``keystone-manage bootstrap`` writes to the database, so it sets either password without knowing the other.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Either, Fact, Not, OnAny, Predicate, Surely, Test
from fournines.blueprint.requests import JsonValue, Request
from fournines.blueprint.snapshot import Absent, Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import synthetic_requests
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE
from fournines.layers.openstack.services.keystone import records
from fournines.layers.openstack.synthetic_requests import MEMBER, Get, Route

ACCEPTED = "api.own_password_accepted"
CREATE_ADMINISTRATOR = "api: create the administrator"
_SEEN_S = 60.0


def probe(site: Site) -> Probe:
    """Whether each controller's Keystone lets Fournines's user log in."""
    own = records.own_login(site)
    users = {own.user: {"project": records.ADMIN_PROJECT, "password": own.password}}
    requests = {}
    for node in site.cluster.controllers:
        origin = KEYSTONE.member_url(site, node)
        route = Route(f"{origin}/v3", {KEYSTONE.name: Get(origin, KEYSTONE.synthetic_path, own.user)})
        requests[node.name] = synthetic_requests.run({MEMBER: route}, users)
    return Probe(ACCEPTED, requests, parse_accepted, costly=True)


def parse_accepted(reply: JsonValue) -> bool | Absent:
    """Only status 401 says anything about the account."""
    with replies.or_unreadable("no result of Keystone's check"):
        response = synthetic_requests.parse_responses(reply)[MEMBER][KEYSTONE.name]
    if response.ok or response.reason.upper().endswith(": 401 UNAUTHORIZED"):
        return bool(response.ok)
    return Absent(response.reason)


def usable(site: Site) -> Predicate:
    """Fournines's user is enabled, and no Keystone refuses its password. Keystone need not be running."""
    return All((OnAny(site.controllers, Fact(records.FACTS, "users", Test.HAS, records.own_login(site).user)),
                Not(Surely(OnAny(site.controllers, Fact(ACCEPTED, desired=False))))))


def invariant(site: Site) -> Invariant:
    """Only a warning, because Fournines then logs in as the administrator, as earlier versions did."""
    return Invariant("Fournines has its own account in Keystone", usable(site),
                     "run fournines apply; until then Fournines needs the administrator's stored password",
                     Severity.WARNING)


def _administrator(site: Site) -> dict[str, tuple[Request, ...]]:
    return {node.name: (records.bootstrap_request(site, node, administrator=True),)
            for node in site.cluster.controllers}


def create_administrator(site: Site, after: str) -> Step:
    """Only in a new cloud. Afterwards the operator may change its password, disable it or delete it."""
    done = OnAny(site.controllers, Either((Fact(records.FACTS, "users", Test.HAS, records.ADMIN),
                                           Fact(records.FACTS, "mark", Test.NE, ""))))
    return Step(CREATE_ADMINISTRATOR, On.FIRST, _administrator(site),
                why="it is the user that fournines credentials gives to people",
                unless=done, until=Gate(done, _SEEN_S), needs=(after,))


def set_administrators_password(site: Site) -> Work:
    """To the stored one. This also enables or creates the user, and gives it the role admin."""
    return Work((Step("api: set the administrator's password", On.FIRST, _administrator(site),
                      why="fournines credentials prints the stored password"),))
