"""A step, a probe and an invariant for each of the services' ``ApiRecords``."""

from __future__ import annotations

import json

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import Fact, FirstKnown
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step, start_of
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import cloud, health, procedures
from fournines.layers.openstack.service import ApiRecords, ApiService
from fournines.layers.openstack.services import chosen

SCRIPT = "/usr/lib/fournines/api_records.py"


def parse_missing(reply: JsonValue) -> tuple[str, ...]:
    """What differs from the cluster file, in words."""
    return tuple(row[0] for row in cloud.rows(reply))


def _requests(site: Site, service: ApiService, records: ApiRecords, command: str,
              timeout_s: float) -> dict[str, Run]:
    """Each controller uses its own member."""
    path = service.endpoint.path if service.endpoint else ""
    return {node.name: Run((*NODE_PYTHON, SCRIPT, command, records.kind), timeout_s=timeout_s,
                           stdin=json.dumps({"login": cloud.login(site, node), "wanted": records.desired,
                                             "url": service.member_url(site, node) + path}))
            for node in site.cluster.controllers}


def contribute(site: Site) -> Contribution:
    """The invariants are warnings, because the cloud serves without these records."""
    steps, probes, invariants = [], [], []
    for service in chosen(site.cluster):
        for records in service.records(site):
            probe = Probe(f"api.missing {records.kind}", _requests(site, service, records, "missing", 60.0),
                          parse_missing, costly=True)
            complete = FirstKnown(site.controllers, Fact(probe.name, desired=()))
            creating = _requests(site, service, records, "create", 600.0)
            probes.append(probe)
            steps.append(Step(records.step, On.FIRST, {node: (run,) for node, run in creating.items()},
                              records.why, unless=complete, only_if=health.healthy(service),
                              refusal=f"{service.title} must respond on that node",
                              until=Gate(complete, 120.0), trailing=records.trailing,
                              needs=(procedures.RECORD, start_of("api", service.unit), *records.needs)))
            invariants.append(Invariant(f"{service.title} has the {records.kind} of the cluster file",
                                        complete, "run fournines apply", Severity.WARNING))
    files = (script("openstack", SCRIPT),) if steps else ()
    return Contribution(files=dict.fromkeys(site.controllers, files),
                        steps=tuple(steps), probes=tuple(probes), invariants=tuple(invariants))
