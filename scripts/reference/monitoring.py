"""monitoring.md: the exporter's metrics, and the alert rules."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import markdown
from example import ROOT, Example
from markdown import code, table
from ruamel.yaml import YAML

from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.engine.status import status
from fournines.layers.monitoring.alerts import ALERTS
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll


def page(example: Example) -> str:
    """Every metric with its help text, and every rule of alerts.yml."""
    groups = YAML(typ="safe").load(ROOT / "monitoring" / "alerts.yml")["groups"]
    alerts = ((code(rule["alert"]), rule["labels"]["severity"], rule["for"], code(rule["expr"].strip()),
               rule["annotations"]["description"]) for group in groups for rule in group["rules"])
    return markdown.page(
        "Metrics and alerts", "See [Monitor a cluster](../how-to/monitor.md).",
        "## Metrics", "Every metric also has the label `cluster`.",
        table(("metric", "labels", "value"), sorted(_metrics(example))),
        "## Alerts", "The rules of [alerts.yml](../../monitoring/alerts.yml).",
        table(("alert", "severity", "after", "condition", "what to do"), alerts),
        "## Alerts of the layer monitoring", "See [Monitoring](../layers/monitoring.md).",
        table(("alert", "severity", "after", "condition", "what to do"),
              ((code(each.name), each.severity, each.lasting, code(each.expression), each.advice)
               for each in ALERTS)))


def _metrics(example: Example) -> Iterator[Sequence[str]]:
    """Any poll yields every family, even those without samples."""
    snapshot = Snapshot({}, dict.fromkeys(example.blueprint.nodes, Gone("off")))
    metrics = Metrics(example.cluster.name)
    metrics.record(Poll(0.0, 0.0, status(example.cluster, example.blueprint, snapshot), ()))
    for family in metrics.collect():
        labels = vars(family)["_labelnames"][1:]   # prometheus_client has no accessor for them
        yield (code(family.name + ("_total" if family.type == "counter" else "")),
               ", ".join(map(code, labels)), family.documentation)
