"""Every way to write a Pacemaker configuration gives the same model.

In pacemaker_forms/, crmsh-4.4.txt and pcs-0.11.5.txt are what those tools printed for cib.xml. The other two
are written in the formats of older and newer pcs versions.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.audit.collect import collect
from fournines.audit.evaluate import evaluate
from fournines.audit.rule import RULES
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.resources import seconds
from fournines.findings import Severity
from fournines.formats.cib_reading import seconds_of

from .planting import cloud

FORMS = Path(__file__).with_name("pacemaker_forms")
ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}


def texts(values):
    return {name: value.text for name, value in values.items()}


def model(path):
    found = collect([path])
    assert [file.problems for file in found.files] == [()]
    (cluster,) = clusters(found)
    return {
        "nodes": cluster.nodes, "properties": texts(cluster.properties),
        "defaults": texts(cluster.resource_defaults),
        "primitives": {each.id: (each.agent, texts(each.parameters), texts(each.meta), [
            (op.name, op.interval_s, seconds(op.settings.get("timeout")), ROLES.get(op.role, op.role),
             "OCF_CHECK_LEVEL" in op.settings) for op in each.operations]) for each in cluster.primitives},
        "containers": {each.id: (each.promotable, [member.text for member in each.members])
                       for each in cluster.containers},
        "locations": [(each.resource, each.node, each.score.lower()[:4]) for each in cluster.locations
                      if not each.ruled],
        "colocations": [(each.resource, each.with_resource, ROLES.get(each.with_role, each.with_role),
                         each.must) for each in cluster.colocations],
        "orders": {(each.kind, each.first, each.first_action, each.then) for each in cluster.orders},
        "levels": [(each.target, [device.text for device in each.devices]) for each in cluster.levels]}


@pytest.mark.parametrize("path", sorted(FORMS.glob("*.txt")), ids=lambda path: path.stem)
def test_printed_forms_equal_the_cib(path):
    expected = model(FORMS / "cib.xml")
    assert expected["nodes"] == ("n1", "n2")
    assert expected["containers"]["b"] == (False, ["mq"])
    assert len(expected["orders"]) == 3
    assert model(path) == expected


@pytest.mark.parametrize("line", ["node 1: n1", "node n1", 'node $id="1" n1', "node 1: n1:member",
                                  "node 3232235777: n1 \\\n\tattributes a=b", "\x1b[33mnode\x1b[0m 1: n1"])
def test_forms_of_a_node(line):
    assert clusters(cloud({"crm": line + "\n"}))[0].nodes == ("n1",)


CRM_REFERENCES = """primitive a @t params ip=10.0.0.1
rsc_template t IPaddr2 params $mask:cidr_netmask=24 operations $id=ops op monitor interval=P10S
primitive b IPaddr2 params $id=set @mask ip=10.0.0.2 operations $id-ref=ops
primitive c IPaddr2 params $id-ref=set params rule #uname eq n1 ip=10.0.0.2 cidr_netmask=24
monitor c 10s:20s
xml <primitive id="d" class="ocf" provider="heartbeat" type="IPaddr2"> \\
  <instance_attributes id="i"><nvpair id="j" name="ip" value="10.0.0.4"/> \\
  <nvpair id="k" name="cidr_netmask" value="24"/></instance_attributes> \\
  <operations><op id="o" name="monitor" interval="10"/></operations></primitive>
"""
CIB_REFERENCES = """<cib><configuration><resources>
<primitive id="a" template="t"><instance_attributes id="i"><nvpair id="j" name="ip" value="10.0.0.1"/>
</instance_attributes></primitive>
<template id="t" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="ti">
<nvpair id="mask" name="cidr_netmask" value="24"/></instance_attributes>
<operations id="ops"><op id="o" name="monitor" interval="P10S"/></operations></template>
<primitive id="b" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="set">
<nvpair id-ref="mask"/><nvpair id="k" name="ip" value="10.0.0.2"/></instance_attributes>
<operations id-ref="ops"/></primitive>
<primitive id="c" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id-ref="set"/>
<operations id-ref="ops"/></primitive>
<primitive id="d" template="t"><instance_attributes id="ruled"><rule id="r" score="1"/>
<nvpair id="l" name="ip" value="10.0.0.4"/></instance_attributes></primitive>
</resources></configuration></cib>"""


@pytest.mark.parametrize("files", [{"crm": CRM_REFERENCES}, {"cib": CIB_REFERENCES}], ids=["crm", "cib"])
def test_templates_and_references_are_resolved(files):
    found = cloud(files)
    assert found.files[0].problems == ()
    assert {each.id: (each.type, texts(each.parameters), [op.interval_s for op in each.monitors])
            for each in clusters(found)[0].primitives} == {
        name: ("IPaddr2", {"ip": f"10.0.0.{number}", "cidr_netmask": "24"}, [10])
        for name, number in zip("abcd", (1, 2, 2, 4), strict=True)}


@pytest.mark.parametrize(("text", "expected"), [
    ("P10S", 10), ("PT1M30S", 90), ("P1DT1H", 90_000), ("P1M", 2_592_000), ("P", None), ("PT", None)])
def test_iso_8601_durations(text, expected):
    assert seconds_of(text) == expected


def test_a_primitive_in_a_bundle_is_audited():
    found = evaluate(collect([FORMS / "cib.xml"]), [RULES["PCM005"]]).open
    assert "mq has no monitor" in [verdict.what for verdict in found]


def test_a_stopped_resource_is_a_note_with_the_command_that_starts_it():
    (verdict,) = evaluate(collect([FORMS / "cib.xml"]), [RULES["PCM004"]]).open
    assert verdict.severity is Severity.INFO
    assert verdict.fix.endswith("crm resource start web")


def test_unknown_agents_and_parameters_are_notes():
    text = "primitive a ocf:heartbeat:pgsqlms\nprimitive b IPaddr2 ip=10.0.0.1 added_next_year=1\n"
    found = evaluate(cloud({"crm": text}), [RULES["PCM021"]]).open
    assert [verdict.severity for verdict in found] == [Severity.INFO] * 2
