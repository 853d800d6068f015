from __future__ import annotations

import configparser
import re
from pathlib import Path

import pytest

from fournines.errors import LabError
from fournines.lab.tempest import runner
from fournines.lab.tempest.config import Cloud, include_list, listed_tests, selection, tempest_conf
from fournines.lab.tempest.results import Results, parse_results, with_missing
from lab_cluster import small_cluster

CREDENTIALS = {"OS_USERNAME": "admin", "OS_PASSWORD": "hush", "OS_PROJECT_NAME": "admin",
               "OS_USER_DOMAIN_NAME": "Default", "OS_AUTH_URL": "http://cloud.example.org:5000/v3",
               "OS_REGION_NAME": "a$b"}
IDS = ("tempest.api.image.A.test_a[id-1,smoke]", "tempest.api.image.A.test_b[id-2]",
       "tempest.api.volume.B.test_c[id-3,smoke,volume]", "tempest.api.volume.B.test_smoke[id-4]")


def test_only_deployed_services_are_available_and_the_password_is_not_written():
    text = tempest_conf(Cloud(["identity", "image", "volumev3"]), CREDENTIALS, "guest", "/mnt")
    conf = configparser.ConfigParser(interpolation=None)
    conf.read_string(text)

    assert {name for name, value in conf["service_available"].items() if value == "True"} == {
        "glance", "cinder"}
    assert conf["volume"]["catalog_type"] == "volumev3"
    assert conf["identity"]["region"] == "a$$b"   # oslo.config would expand a single $
    assert "hush" not in text


@pytest.mark.parametrize(("regex", "smoke", "expected"), [
    ("", True, [0, 2]), ("image|network", True, [0]), ("image", False, [0, 1]), ("", False, [0, 1, 2, 3])])
def test_the_regex_narrows_the_selection(regex, smoke, expected):
    pattern = selection(regex, smoke=smoke)

    assert [number for number, name in enumerate(IDS) if re.search(pattern, name)] == expected


def test_an_invalid_regex_is_refused_before_anything_is_created(tmp_path):
    with pytest.raises(LabError, match="not a usable regular expression"):
        runner.run_tempest(small_cluster(), CREDENTIALS, tmp_path / "run", runner.Options(regex="a)|(b"))

    assert list(tmp_path.iterdir()) == []


def test_every_outcome_but_success_and_skip_is_a_failure():
    table = ('test,status,start_time,stop_time\n"a[id-1,smoke]",success,,\nsetUpClass (b),skip,,\n'
             "c,failure,,\nd,error,,\n")

    results = parse_results(table, Path())

    assert (str(results), results.passed) == ("1 passed, 2 failed, 1 skipped", ("a",))


def test_at_most_five_tests_are_excluded_and_each_has_a_reason():
    _, *entries = (runner.HERE / "exclude.txt").read_text().strip().split("\n\n")

    assert len(entries) <= 5
    for entry in entries:
        *reason, pattern = entry.splitlines()
        assert reason
        assert all(line.startswith("# ") for line in reason)
        assert re.compile(pattern)


def test_layer_4_tests_stand_in_for_the_smoke_tests_of_octavia():
    name = "octavia_tempest_plugin.tests.scenario.v2.test_load_balancer.T.test_load_balancer_ipv4_CRUD"

    assert re.search(selection("", smoke=True), f"{name}[id-1]")
    assert not re.search(selection("", smoke=True), f"{name}_with_compute_flavor[id-2]")
    assert not re.search(selection("volume", smoke=True), f"{name}[id-1]")


@pytest.mark.parametrize(("name", "is_smoke"), [
    ("heat_tempest_plugin.tests.api.test_heat_api.stacks_stack_list.test_request[id-1]", True),
    ("heat_tempest_plugin.tests.scenario.test_volumes.T.test_a[id-1]", False),
    ("telemetry_tempest_plugin.aodh.api.test_alarming_api.T.test_alarm_list[id-1]", True),
    ("telemetry_tempest_plugin.scenario.test_gnocchi.GnocchiGabbiTest.test_live", True),
    ("telemetry_tempest_plugin.scenario.test_telemetry_integration.T.test_autoscaling", False)])
def test_api_tests_stand_in_for_the_smoke_tests_of_heat_and_telemetry(name, is_smoke):
    assert bool(re.search(selection("", smoke=True), name)) == is_smoke


def test_a_list_selects_exactly_its_tests_whatever_their_tags():
    names = listed_tests("# a list\r\ntempest.api.image.A.test_a[id-9]\r\n\r\ntempest.api.volume.B.test\r\n")
    patterns = include_list(names).splitlines()
    assert [each for each in IDS if any(re.search(pattern, each) for pattern in patterns)] == [IDS[0]]


def test_listed_tests_without_a_result_are_reported():
    results = with_missing(Results(("a.A.test_a",), (), ("setUpClass (a.B)",), Path()),
                           ("a.A.test_a", "a.A.test_gone", "a.B.test_b"))
    assert results.missing == ("a.A.test_gone",)
    assert str(results) == "1 passed, 0 failed, 1 skipped, 1 not found"
