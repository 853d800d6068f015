"""What the services say of themselves: health pages, schemas and records, and clients' errands."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import All, Answers, Fact, OnAny, OnEvery, Predicate
from fournines.blueprint.requests import HttpGet, JsonValue, TcpConnect
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.unit_active import active
from fournines.layers.api import active_passive, agent_check, records, settings
from fournines.layers.api.services import chosen
from fournines.layers.api.services.service import ApiService, Database, Frontend
from fournines.layers.layer import Site

ERRANDS = "api.served"
_OK = 200
_PAGE_S = 5.0   # all of a busy member's processes may have a request


@dataclass(frozen=True, slots=True)
class Schema:
    """The revisions a database is at, and the newest ones of the installed version."""

    at: tuple[str, ...]
    heads: tuple[str, ...]

    @property
    def current(self) -> bool:
        """Every branch is at its newest revision."""
        return bool(self.heads) and set(self.heads) <= set(self.at)


@dataclass(frozen=True, slots=True)
class Records:
    """``schemas`` by service; ``endpoints`` as ``type interface region url``; ``mark`` as in
    ``records.mark``."""

    schemas: dict[str, Schema]
    mark: str
    endpoints: tuple[str, ...]
    users: tuple[str, ...]
    metadefs: bool = False


def health_probe(service: ApiService) -> str:
    """The name of the probe of a service's health page."""
    return f"api.{service.name}"


def companion_probe(unit: str) -> str:
    """The name of the probe of a service's other unit."""
    return f"api.unit.{unit}"


def frontend_probe(frontend: Frontend) -> str:
    """The name of the probe of a further port."""
    return f"api.port.{frontend.name}"


def _is_open(reply: JsonValue) -> bool:
    return isinstance(reply, dict) and reply.get("open") is True


def parse_status(reply: JsonValue) -> int:
    """The HTTP status of a health page."""
    status = reply.get("status") if isinstance(reply, dict) else None
    if not isinstance(status, int):
        raise Unreadable("not an answer over HTTP")
    return status


def parse_records(reply: JsonValue) -> Records:
    """The answer of ``identity_records.py facts``."""
    try:
        said = json.loads(_stdout(reply))
        schemas = {name: Schema(tuple(map(str, schema["at"])), tuple(map(str, schema["heads"])))
                   for name, schema in said["schemas"].items()}
        return Records(schemas, str(said["mark"]), tuple(" ".join(row) for row in said["endpoints"]),
                       tuple(map(str, said["users"])), said.get("metadefs") is True)
    except (ValueError, KeyError, TypeError, AttributeError) as problem:
        raise Unreadable(f"not what Keystone has recorded: {problem}") from None


def parse_errands(reply: JsonValue) -> dict[str, float]:
    """The answer of ``identity_records.py serve``: seconds that a token took, and each service's errand."""
    try:
        return {name: float(took_s) for name, took_s in json.loads(_stdout(reply)).items()}
    except (ValueError, TypeError, AttributeError) as problem:
        raise Unreadable(f"not the outcome of errands: {problem}") from None


def _stdout(reply: JsonValue) -> str:
    text = reply.get("stdout") if isinstance(reply, dict) else None
    return text if isinstance(text, str) else ""


def probes(site: Site) -> tuple[Probe, ...]:
    """Health pages are cheap; errands need databases and a token, so only ``verify`` looks at them."""
    nodes = site.cluster.controllers
    pages = (Probe(health_probe(service),
                   {node.name: HttpGet(f"{service.member_url(site, node)}{service.check_path}", _PAGE_S)
                    for node in nodes},
                   parse_status) for service in chosen(site.cluster) if service.port)
    facts = records.facts_request(site)
    others = (active_passive.probes(site) if settings.is_active_passive(site.cluster) else
              (agent_check.probe(site), *(active(companion_probe(unit), unit, site.controllers)
                                      for service in chosen(site.cluster) for unit in service.companions)))
    frontends = (Probe(frontend_probe(each), {node.name: TcpConnect(str(node.management), each.port, 5.0)
                                              for node in nodes}, _is_open)
                 for service in chosen(site.cluster) for each in service.frontends)
    return (*pages, *others, *frontends,
            Probe(records.FACTS, {node.name: facts for node in nodes}, parse_records, costly=True),
            Probe(ERRANDS, {node.name: records.serve_request(site, node) for node in nodes}, parse_errands,
                  costly=True))


def well(service: ApiService) -> Predicate:
    """This member answers its health page."""
    return Fact(health_probe(service), wanted=_OK)


def runs(unit: str) -> Predicate:
    """This member of a unit that answers nobody, beside the one that does, is active."""
    return Fact(companion_probe(unit))


def ready(service: ApiService, unit: str) -> Predicate:
    """What shows that one of a service's units is up, where systemd runs it."""
    if unit == service.unit:
        return well(service)
    ports = tuple(Fact(frontend_probe(each)) for each in service.frontends if each.unit == unit)
    return All((runs(unit), *ports)) if ports else runs(unit)


def schema_current(site: Site, service: ApiService, database: Database | None = None) -> Predicate:
    """Some controller sees the schema at the installed version. The default is the service's first one."""
    name = (database or service.databases[0]).name
    return OnAny(site.controllers, Fact(records.FACTS, f"schemas.{name}.current"))


def members(site: Site) -> tuple[Members, ...]:
    """One member of each service is enough; active-passive has but one."""
    if settings.is_active_passive(site.cluster):
        return ()
    return tuple(Members(service.name, well(service), site.controllers, needs=1)
                 for service in chosen(site.cluster))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` judges."""
    return (
        *(active_passive.invariants(site) if settings.is_active_passive(site.cluster) else
          (agent_check.invariant(site),)),
        *(item for service in chosen(site.cluster) for item in _of_service(site, service)),
        Invariant("Keystone's endpoints lead to the VIP", OnAny(site.controllers, records.bootstrapped(site)),
                  "fournines apply"),
        Invariant("service accounts and catalogue are complete",
                  OnAny(site.controllers, records.complete(site)), "fournines apply"),
        Invariant("every API on every controller does what a client asks of it",
                  OnEvery(site.controllers, Answers(ERRANDS)),
                  "the journal of the service that is named, on that node, says why"),
    )


def _of_service(site: Site, service: ApiService) -> Iterator[Invariant]:
    """What is judged of one service: each that there is to ask."""
    if service.port:
        where = "to every controller" if settings.is_active_passive(site.cluster) else "on every controller"
        yield Invariant(f"{service.name} answers {where}", OnEvery(site.controllers, well(service)),
                        f"journalctl -u {service.unit} there says why; then: fournines apply")
    for unit in () if settings.is_active_passive(site.cluster) else service.companions:
        yield Invariant(f"{unit} runs on every controller", OnEvery(site.controllers, ready(service, unit)),
                        f"journalctl -u {unit} there says why; then: fournines apply")
    for database in service.databases:
        yield Invariant(f"the schema of {database.name} is that of the installed version",
                        schema_current(site, service, database), "fournines apply migrates it")
