"""The requests with which ``status`` and ``verify`` use each API, and what their results mean.

``node/synthetic_check.py`` sends them from every controller, on up to three routes.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Answers, Evaluation, Fact, OnAny, OnEvery
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Absent, Probe, Snapshot
from fournines.cluster.topology import Node
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiService, Frontend
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE
from fournines.layers.openstack.services.keystone import records

ALL_SERVED, RESPONSES = "api.served", "api.requests"
VIP, MEMBER, PUBLIC = "vip", "member", "public"
"""The routes: through the internal VIP, to the controller's own servers, and through the public VIP."""
_THROUGH = {VIP: " through the VIP", MEMBER: "", PUBLIC: " through the public VIP"}
_SCRIPT = source("openstack", "synthetic_check.py")
_RESPONSE_S = 15.0


@dataclass(frozen=True, slots=True)
class Get:
    """One request. Without a ``user``, it has no token."""

    origin: str
    path: str
    user: str = ""
    headers: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Route:
    """One way to the APIs. The script describes the fields."""

    identity: str
    requests: dict[str, Get]
    vip: str = ""
    is_public: bool = False


@dataclass(frozen=True, slots=True)
class Response:
    """The result of one request."""

    ok: bool | None
    """None if it could not be tried."""
    reason: str
    seconds: float
    over_loopback: bool = False
    """Whether the sender holds the VIP, so that the request met no network and usually no firewall."""


def checked(site: Site) -> tuple[ApiService, ...]:
    """The services that have a synthetic check."""
    return tuple(service for service in chosen(site.cluster) if service.synthetic_path or service.admin_check)


def _frontends(site: Site) -> Iterator[tuple[str, Frontend]]:
    """The further ports, each with the route of its clients. One request each is enough, and the console
    proxies fork for every one."""
    for service in chosen(site.cluster):
        for frontend in service.frontends:
            if frontend.request_path:
                yield PUBLIC if frontend.public and site.cluster.public_vip else VIP, frontend


def _get(service: ApiService, origin: str, route: str) -> Get:
    if not service.admin_check:
        return Get(origin, service.synthetic_path, records.DRILL_USER, dict(service.headers))
    if route == PUBLIC:   # a token with the role admin stays off that network
        return Get(origin, service.check_path)
    return Get(origin, service.admin_check, records.ADMIN, dict(service.headers))


def _through_vip(site: Site, route: str) -> dict[str, Get]:
    cluster = site.cluster
    host = settings.public_host(site) if route == PUBLIC else settings.internal_host(site)
    requests = {each.name: _get(each, each.origin(cluster, host), route) for each in checked(site)}
    for clients_route, frontend in _frontends(site):
        if clients_route == route:
            origin = f"{cluster.tls.scheme}://{host}:{frontend.port}"
            requests[frontend.name] = Get(origin, frontend.request_path)
    return requests


def _public_senders(site: Site) -> tuple[str, ...]:
    """The controllers with an address in the public VIP's network."""
    public = site.cluster.public_vip
    if public is None:
        return ()
    return tuple(node.name for node in site.cluster.controllers if public.network in node.addresses)


def request(site: Site, node: Node) -> Run:
    """Send every request once from this node."""
    routes = {VIP: Route(KEYSTONE.url(site), _through_vip(site, VIP), str(settings.vip(site)))}
    if not settings.is_active_passive(site.cluster):
        own = {each.name: _get(each, each.member_url(site, node), MEMBER) for each in checked(site)}
        routes[MEMBER] = Route(f"{KEYSTONE.member_url(site, node)}/v3", own)
    if (public := site.cluster.public_vip) and node.name in _public_senders(site):
        routes[PUBLIC] = Route(KEYSTONE.url(site, "public"), _through_vip(site, PUBLIC), str(public.address),
                               is_public=True)
    users: dict[str, object] = {
        records.DRILL_USER: {"project": records.DRILL_PROJECT, "password": site.secret(records.DRILL_SECRET)}}
    if any(each.admin_check for each in checked(site)):
        users[records.ADMIN] = records.privileged_login(site)
    return run(routes, users)


def run(routes: Mapping[str, Route], users: Mapping[str, object]) -> Run:
    """Run ``node/synthetic_check.py``, which describes the arguments."""
    asked = {"routes": {name: asdict(route) for name, route in routes.items()}, "users": users,
             "tokens": "/run/fournines", "timeout_s": _RESPONSE_S}
    return Run((*NODE_PYTHON, "-"), stdin=_SCRIPT, env={"FOURNINES_CHECK": json.dumps(asked)},
               timeout_s=4 * _RESPONSE_S)   # a login and a request, after a first attempt that failed early


@replies.json_text("cannot parse the synthetic checks' results")
def parse_responses(printed: Any) -> dict[str, dict[str, Response]]:
    """Parse the script's output, by route and service."""
    return {route: {service: Response(**result) for service, result in results.items()}
            for route, results in printed.items()}


def _all_served(reply: JsonValue) -> bool | Absent:
    """``Absent`` if any check failed, so that ``verify`` tries again before it gives a verdict."""
    results = [each for route in parse_responses(reply).values() for each in route.values()]
    failed = [each for each in results if each.ok is False] or [each for each in results if not each.ok]
    return Absent("; ".join(each.reason for each in failed)) if failed else True


def probes(site: Site) -> tuple[Probe, ...]:
    """They share one run of the script. It needs the databases and a token, so plans leave it out."""
    requests = {node.name: request(site, node) for node in site.cluster.controllers}
    return (Probe(ALL_SERVED, requests, _all_served, costly=True),
            Probe(RESPONSES, requests, parse_responses, costly=True))


@dataclass(frozen=True, slots=True)
class Serves:
    """The node's request to a service succeeded on that route."""

    service: str
    route: str

    def seen(self, snapshot: Snapshot, node: str) -> object:
        """The ``Response``, or why there is none."""
        return Fact(RESPONSES, f"{self.route}.{self.service}").seen(snapshot, node)

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        seen = self.seen(snapshot, node)
        truth, reason = (seen.ok, seen.reason) if isinstance(seen, Response) else (None, str(seen))
        because, name = reason or str(self), f"{RESPONSES}.{self.route}.{self.service}"
        return Evaluation(truth, about(node, because), ((node, name, because),))

    def __str__(self) -> str:
        return f"{self.service} serves a request{_THROUGH[self.route]}"


@dataclass(frozen=True, slots=True)
class ServesClients:
    """A request through a VIP succeeded as a client's would: from a node that does not hold that VIP.

    The holder's own result counts only if no other node has one. Unreachable nodes are left out, because the
    VIP is the same for them."""

    nodes: tuple[str, ...]
    part: Serves

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        senders, remote_senders = [], []
        for name in self.nodes:
            response = self.part.seen(snapshot, name)
            if isinstance(response, Response) and response.ok is not None:
                senders.append(name)
                if not response.over_loopback:
                    remote_senders.append(name)
        return OnAny(tuple(remote_senders or senders or self.nodes), self.part).evaluate(snapshot, node)

    def __str__(self) -> str:
        return str(self.part)


def invariants(site: Site) -> Iterator[Invariant]:
    """Clients cannot use a service while a request to it fails on either VIP."""
    def served(name: str, unit: str, route: str) -> Invariant:
        serves = Serves(name, route)
        if route == PUBLIC:
            remedy = (f"if {name} works otherwise, check the public network, its firewall and the VIP's "
                      "certificate. The controllers must be admitted as clients")
            return Invariant(str(serves), ServesClients(_public_senders(site), serves), remedy, service=name)
        return Invariant(str(serves), ServesClients(site.controllers, serves),
                         f"see journalctl -u {unit} on the controllers, and fournines status", service=name)

    for service in checked(site):
        yield served(service.name, service.unit, VIP)
        if _public_senders(site):
            yield served(service.name, service.unit, PUBLIC)
    for route, frontend in _frontends(site):
        yield served(frontend.name, frontend.unit, route)
    yield Invariant("every API on every controller passes its synthetic check",
                    OnEvery(site.controllers, Answers(ALL_SERVED)),
                    "see the journal of the named service on that node")
