"""Which daemons log through our handler, and which APIs log their requests."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from fournines.layers.common import service_logs
from fournines.operations.context import open_cluster

EXAMPLES = Path(__file__).parents[2] / "examples"
VARIABLE = "OS_DEFAULT__LOG_CONFIG_APPEND="


def texts(folder, example, node, *, release="2026.2", end=""):
    text = re.sub(r"(?m)^release: .*", f"release: {release}", (EXAMPLES / f"{example}.yaml").read_text())
    (folder / "cloud.yaml").write_text(text + end)
    blueprint = open_cluster(folder / "cloud.yaml").blueprint_with_placeholders()
    return {file.path: file.content.decode(errors="replace") for file in blueprint.files[node]}


@pytest.mark.parametrize(("node", "services"), [
    ("ctl1", "aodh barbican ceilometer cinder designate glance heat keystone masakari neutron nova octavia "
             "placement"), ("cmp1", "ceilometer neutron nova")])
def test_a_node_has_the_files_that_its_units_name(tmp_path, node, services):
    files = texts(tmp_path, "everything", node)
    named = {path for text in files.values() for path in re.findall(f"{VARIABLE}(.*)", text)}
    assert named == {f"/etc/fournines/{name}-logging.ini" for name in services.split()}
    assert {*named, service_logs.HANDLER} <= files.keys()


@pytest.mark.parametrize("release", ["2026.1", "2026.2"])
def test_every_api_with_oslo_log_logs_its_requests(tmp_path, release):
    files = texts(tmp_path, "everything", "ctl1", release=release)
    without = {path.split("/")[2] for path, text in files.items()
               if path.endswith("uwsgi.ini") and f"wsgi-file = {service_logs.REQUEST_LOG}" not in text}
    assert without == {"gnocchi", "openstack-dashboard"}
    assert service_logs.REQUEST_LOG in files


def test_an_earlier_release_logs_as_upstream_does(tmp_path):
    files = texts(tmp_path, "cloud", "ctl1", release="2025.1")
    assert not [path for path, text in files.items() if re.search(f"{VARIABLE}|request_log", text)]


def test_a_service_logs_where_the_operator_says(tmp_path):
    files = texts(tmp_path, "cloud", "ctl1", end="config:\n  nova: {DEFAULT: {use_json: true}}\n")
    assert VARIABLE not in files["/etc/systemd/system/nova-api.service"]
    assert VARIABLE in files["/etc/systemd/system/neutron-api.service"]
    assert service_logs.REQUEST_LOG in files["/etc/nova/fournines-uwsgi.ini"]


def test_haproxy_logs_no_query_string(tmp_path):
    config = texts(tmp_path, "cloud", "ctl1")["/etc/haproxy/haproxy.cfg"]
    assert '"%HM %HPO %HV"' in config
    assert config.count("option httplog") == config.count("option dontlog-normal")
