"""The metrics, and the alert rules, dashboard and page that use them."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from fournines.api import load
from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.engine.status import status
from fournines.engine.verify import verify
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll

ROOT = Path(__file__).parents[3]
MONITORING = ROOT / "monitoring"
PAGE = ROOT / "docs" / "reference" / "monitoring.md"
promtool = pytest.mark.tool("promtool", "prometheus")


def all_nodes_down(example):
    opened = load(example)
    blueprint = opened.blueprint_with_placeholders()
    snapshot = Snapshot({}, dict.fromkeys(blueprint.nodes, Gone("off")))
    metrics = Metrics(opened.cluster.name)
    metrics.record(Poll(1.0, 1.0, status(opened.cluster, blueprint, snapshot), verify(blueprint, snapshot)))
    return metrics.as_text()


@pytest.fixture(scope="module")
def exposed():
    return all_nodes_down(ROOT / "examples" / "guide-two-node.yaml")


def accepts(*argv, text=None):
    done = subprocess.run(argv, input=text, text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("example", sorted((ROOT / "examples").glob("*.yaml")), ids=lambda path: path.stem)
def test_no_series_is_repeated(example):
    series = [line.rpartition(" ")[0] for line in all_nodes_down(example).splitlines() if line[0] != "#"]
    assert not {name for name in series if series.count(name) > 1}


@promtool
def test_promtool_accepts_the_metrics(tool, exposed):
    accepts(tool, "check", "metrics", text=exposed)


@promtool
def test_the_alerts_pass_their_tests(tool):
    accepts(tool, "test", "rules", MONITORING / "alerts.test.yml")


@promtool
def test_the_queries_of_the_dashboard_parse(tool, tmp_path):
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    rules = [{"record": f"panel{panel['id']}", "expr": target["expr"]}
             for panel in panels for target in panel["targets"]]
    (tmp_path / "rules.yml").write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
    accepts(tool, "check", "rules", tmp_path / "rules.yml")


def test_only_published_metrics_are_used_and_all_are_documented(exposed):
    def names(text):
        return set(re.findall(r"(?<!/)\bfournines_\w+", text))   # not file names

    assert names(PAGE.read_text()) == names(exposed)
    for path in MONITORING.iterdir():
        assert names(path.read_text()) <= names(exposed), path.name


def test_every_alert_is_tested_and_documented():
    alerts = set(re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text()))
    assert alerts == set(re.findall(r"- alertname: (\w+)", (MONITORING / "alerts.test.yml").read_text()))
    assert alerts == set(re.findall(r"^\| `(Fournines\w+)`", PAGE.read_text(), flags=re.MULTILINE))
