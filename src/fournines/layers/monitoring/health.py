"""Whether the cloud would notice a failure, and tell someone. Clients are served either way, so all of these
are warnings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Answers, Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.monitoring import alertmanager, alerts, prometheus

PROBLEMS, PEERS = "monitoring.problems", "monitoring.peers"
PROMETHEUS_ANSWERS, ALERTMANAGER_ANSWERS = Answers(PROBLEMS), Answers(PEERS)
_QUERY = f"{alerts.NOT_SCRAPED} or increase(alertmanager_notifications_failed_total[15m]) > 0"
_REMEDY = "fournines logs --service prometheus --level warning"


@replies.json_text("not the result of a query")
def parse_problems(samples: Any) -> tuple[str, ...]:
    """From ``promtool query instant``."""
    found = set()
    for labels in (sample["metric"] for sample in samples):
        found.add(f"{labels['node']} cannot send by {labels['integration']}" if "integration" in labels
                  else f"{labels['job']} on {labels.get('node', 'any node')} is not scraped")
    return tuple(sorted(found))


@replies.json_text("not the status of Alertmanager's cluster")
def parse_peers(status: Any) -> int:
    """From ``amtool cluster show``. It counts itself."""
    return len(status["peers"])


def probes(site: Site) -> Iterator[Probe]:
    """Each controller asks its own."""
    query = ("promtool", "query", "instant", f"--http.config.file={alertmanager.CLIENT}", "--format=json")
    yield Probe(PROBLEMS, {node.name: Run((*query, prometheus.url(site, node), _QUERY))
                           for node in site.cluster.controllers}, parse_problems)
    yield Probe(PEERS, dict.fromkeys(site.controllers, Run(("amtool", "cluster", "show", "--output=json"))),
                parse_peers)


def invariants(site: Site) -> Iterator[Invariant]:
    """An Alertmanager that is alone still sends, but so do the others."""
    works = Check(PROBLEMS, tuple, "all targets are scraped, and alerts are delivered",
                  lambda problems, _node: "; ".join(problems[:3]))
    yield Invariant("Prometheus scrapes every target, and alerts are delivered",
                    OnEvery(site.controllers, works), _REMEDY, Severity.WARNING)
    yield Invariant("the Alertmanagers form one cluster",
                    OnEvery(site.controllers, Fact(PEERS, desired=len(site.controllers))), _REMEDY,
                    Severity.WARNING)
