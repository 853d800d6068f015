"""Heat: its records in Keystone, its configuration, and the rule by which a stack is failed."""

from __future__ import annotations

import json
import sys
from types import SimpleNamespace

import pytest

from fournines.errors import ClusterFileError
from fournines.layers.openstack.services import heat
from fournines.layers.openstack.services.keystone import records
from fournines.on_node.openstack import heat_ec2token, heat_stacks
from fournines.on_node.openstack.heat_stacks import MISSED, Engines, State, abandoned

from .optional import cloud, listener, options

LOCKED = (("stack", "gone"),)


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return cloud(tmp_path_factory.mktemp("heat"), "heat").blueprint_with_placeholders()


def test_the_catalog_has_both_apis_and_the_stack_domain(blueprint):
    step = next(step for step in blueprint.steps if step.name == "api: record accounts and catalogue")
    desired = json.loads(step.do["ctl1"][0].stdin)
    public = {each["type"]: (each["name"], each["public_url"]) for each in desired["services"]}
    assert public["orchestration"] == ("heat", "https://cloud.example.org:8004/v1/%(project_id)s")
    assert public["cloudformation"] == ("heat-cfn", "https://cloud.example.org:8000/v1")
    (domain,) = desired["domains"]
    config = options(blueprint, "ctl1", heat.CONFIG)
    assert (domain["name"], domain["user"], domain["password"]) == tuple(
        config["DEFAULT", name]
        for name in ("stack_user_domain_name", "stack_domain_admin", "stack_domain_admin_password"))
    assert any(line.startswith("bind 198.51.100.10:8000 ssl") for line in listener(blueprint, "heat-cfn"))


def test_other_clusters_get_no_domain(site):
    assert "domains" not in json.loads(records.apply_request(site, site.cluster.nodes[0]).stdin)


def test_any_engine_can_decrypt_and_use_what_another_stored(blueprint):
    first, second = (options(blueprint, node, heat.CONFIG) for node in ("ctl1", "ctl2"))
    assert {key for key in first if first[key] != second[key]} == {("DEFAULT", "host")}
    assert not [name for section, name in first if section == "trustee" and "project" in name]


def test_the_api_waits_longer_for_an_engine_than_other_services_do(blueprint):
    heats, novas = (int(options(blueprint, "ctl1", path)["DEFAULT", "rpc_response_timeout"])
                    for path in (heat.CONFIG, "/etc/nova/nova.conf"))
    assert (heats, novas) == (180, 60)


def test_it_is_refused_without_a_broker(tmp_path):
    with pytest.raises(ClusterFileError) as refused:
        cloud(tmp_path, "heat", ("messaging: {}", "messaging: false")).blueprint_with_placeholders()
    assert "the service heat needs the layer messaging" in [each.summary for each in refused.value.findings]


def verdicts(readings, locks=LOCKED):
    engines = Engines()
    return [engines.dead(State(heartbeats, {"stack": None}, locks)) for heartbeats in readings]


def test_an_engine_is_dead_after_it_missed_heartbeats_of_another():
    found = verdicts({"gone": (0, 15), "live": (beat, 15)} for beat in range(MISSED + 1))
    assert found == [set()] * MISSED + [{"gone"}]


def test_so_is_one_whose_record_was_deleted():
    assert verdicts({"live": (beat, 15)} for beat in range(MISSED + 1))[-2:] == [set(), {"gone"}]


def test_an_outage_that_silences_all_engines_kills_none():
    outage = [{"gone": (0, 15), "live": (0, 15)}] * 100
    assert not any(verdicts([*outage, {"gone": (0, 15), "live": (100, 15)}]))


def test_many_live_engines_do_not_hasten_the_verdict():
    assert not any(verdicts({"gone": (0, 15), **dict.fromkeys("abcdefgh", (beat, 15))}
                            for beat in range(MISSED)))


def test_an_engine_with_rare_heartbeats_is_alive():
    assert not any(verdicts({"gone": (beat // 20, 300), "live": (beat, 15)} for beat in range(200)))


@pytest.mark.parametrize(("locks", "failed"), [
    ([], set()),
    ([("top", "dead")], {"top"}),
    ([("top", "dead"), ("top", "live")], set()),
    ([("top", "live"), ("nested", "dead")], {"nested"}),   # its parent's engine then sees the failure
    ([("top", "dead"), ("deep", "live")], set()),
])
def test_a_stack_is_failed_only_when_no_live_engine_works_in_it(locks, failed):
    state = State({}, {"top": None, "nested": "top", "deep": "nested"}, locks)
    assert abandoned(state, {"dead"}) == failed


@pytest.mark.parametrize(("is_abandoned", "answer"), [(True, "y"), (False, "n")])
def test_the_question_of_heat_manage_gets_a_fresh_answer(monkeypatch, tmp_path, is_abandoned, answer):
    program = "import sys; print('Warning'); print('Continue ? [y/N]'); open(sys.argv[1], 'w').write(input())"
    monkeypatch.setattr(heat_stacks, "RESET", (sys.executable, "-c", program))
    outcome = heat_stacks.reset(str(tmp_path / "answer"), lambda: is_abandoned)
    assert (tmp_path / "answer").read_text() == answer
    assert (outcome == "marked as failed") is is_abandoned


@pytest.mark.parametrize(("parameters", "authorization", "signed_parameters"), [
    ({"AWSAccessKeyId": "key", "Signature": "c2ln="}, "", {"AWSAccessKeyId"}),
    ({"X-Amz-Credential": "key/1", "X-Amz-Signature": "c2ln="}, "", {"X-Amz-Credential", "X-Amz-Signature"}),
    ({}, "AWS4-HMAC-SHA256 Credential=key/1/x, SignedHeaders=host, Signature=c2ln=", set()),
    ({"AWSAccessKeyId": "key"}, "", None),
])
def test_ec2_signatures_are_found(parameters, authorization, signed_parameters):
    found = heat_ec2token.credentials(SimpleNamespace(
        params=parameters, headers={"Authorization": authorization}, host="h", method="POST", path="/",
        body=b""))
    assert (found and (found["access"], found["signature"], set(found["params"]))) == (
        None if signed_parameters is None else ("key", "c2ln=", signed_parameters))


def test_instances_get_the_public_url_of_swift(blueprint):
    assert options(blueprint, "ctl1", heat.CONFIG)["clients_swift", "endpoint_type"] == "publicURL"
