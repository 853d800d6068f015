"""What fence agents need on a node: their helper programs, and secrets that no script can provide."""

from __future__ import annotations

import hashlib
import json

import pytest

from fournines.errors import ClusterFileError
from fournines.layers.pacemaker import artifacts, fencing, procedures
from fournines.operations.context import load

FILE = """\
cluster: shop
release: zed
recovery: {recover_within: 60s}
networks: {management: {cidr: 10.7.0.0/24}}
nodes: [{name: n1, management: 10.7.0.1}, {name: n2, management: 10.7.0.2}]
layers:
  host: {}
  membership:
    fencing: [{agent: %s, nodes: {n1: {ip: 10.8.0.1}, n2: {ip: 10.8.0.2}}, secrets: {%s}}]
"""
HELPERS = {"ipmitool", "snmp", "inetutils-telnet", "openssh-client", "gnutls-bin"}


@pytest.fixture
def blueprint(tmp_path):
    def of(agent, secrets=""):
        (tmp_path / "c.yaml").write_text(FILE % (agent, secrets))
        return load(tmp_path / "c.yaml").blueprint_with_placeholders()

    return of


@pytest.mark.parametrize(("agent", "packages"), [
    ("fence_ipmilan", {"ipmitool"}), ("fence_eaton_snmp", {"snmp"}), ("fence_ilo2", {"gnutls-bin"}),
    ("fence_apc", {"inetutils-telnet", "openssh-client"}), ("fence_redfish", set()), ("fence_own", set())])
def test_helper_programs_are_installed(blueprint, agent, packages):
    assert HELPERS & set(blueprint(agent).packages["n1"]) == packages


@pytest.mark.parametrize(("agent", "packages"), [
    ("fence_idrac", {"fence-agents-ipmilan"}), ("fence_eaton_snmp", {"fence-agents-eaton-snmp"}),
    ("fence_own", set())])
def test_debian_13_installs_only_the_agents_in_use(tmp_path, agent, packages):
    (tmp_path / "c.yaml").write_text(FILE.replace("zed", "2025.1") % (agent, ""))
    installed = load(tmp_path / "c.yaml").blueprint_with_placeholders().packages["n1"]
    assert {name for name in installed if name.startswith("fence-")} == {"fence-agents-common", *packages}


@pytest.mark.parametrize(("agent", "name"), [("fence_eaton_snmp", "community"),
                                             ("fence_ipmilan", "hexadecimal_kg")])
def test_a_secret_without_a_script_stays_out_of_the_cib(blueprint, agent, name):
    built, value = blueprint(agent, f"{name}: key"), b"SECRET-fencing.key"
    files = {each.path: each for each in built.files["n1"]}
    assert f'name="{name}" value="lrm://"'.encode() in files[artifacts.CIB].content
    assert all(each.secret and each.mode == 0o600 for each in files.values() if value in each.content)
    path = f"{fencing.CIB_SECRETS}/fence_n2_1/{name}"
    assert files[path].content == value + b"\n"
    assert files[f"{path}.sign"].content.decode() == hashlib.md5(value).hexdigest() + "\n"  # noqa: S324
    (step,) = (each for each in built.steps if each.name == procedures.TEST_FENCING)
    (request,) = step.do["n1"]
    assert {each["parameters"][name] for each in json.loads(request.stdin)["devices"]} == {value.decode()}


def test_a_ca_reaches_pacemaker_before_devices_rely_on_it(tmp_path):
    (tmp_path / "c.yaml").write_text(FILE % ("fence_redfish", "") + "    fencing_ca: bmc.pem\n")
    built = load(tmp_path / "c.yaml").blueprint_with_placeholders()
    files = {each.path: each.content.decode(errors="replace") for each in built.files["n1"]}
    (request,) = built.step(procedures.TEST_FENCING).do["n1"]
    path = request.env["REQUESTS_CA_BUNDLE"]
    assert path in files
    assert f"Environment=REQUESTS_CA_BUNDLE={path}\n" in files[artifacts.PACEMAKER_DROP_IN]
    assert procedures.RESTART_PACEMAKER in built.step(procedures.LOAD_RESOURCES).needs


@pytest.mark.parametrize(("agent", "said"), [
    ("fence_ipmilan", "lists no fence_redfish device"),
    ("fence_redfish, parameters: {ssl_insecure: true}", "ssl_insecure turns verification off")])
def test_a_ca_that_would_be_ignored_is_refused(tmp_path, agent, said):
    (tmp_path / "c.yaml").write_text(FILE % (agent, "") + "    fencing_ca: bmc.pem\n")
    with pytest.raises(ClusterFileError) as refused:
        load(tmp_path / "c.yaml")
    assert said in refused.value.findings[0].summary


@pytest.mark.parametrize(("written", "told"), [
    ("ssl_insecure: false", {"ssl_secure": "1"}), ("ssl-insecure: 'No'", {"ssl_secure": "1"}),
    ("ssl_insecure: 0", {"ssl_secure": "1"}), ("ssl_insecure: true", {"ssl_insecure": "1"}), ("", {})])
def test_only_a_true_ssl_insecure_reaches_the_agent(blueprint, written, told):
    built = blueprint(f"fence_redfish, parameters: {{{written}}}")
    (request,) = built.step(procedures.TEST_FENCING).do["n1"]
    for device in json.loads(request.stdin)["devices"]:
        assert {name: value for name, value in device["parameters"].items() if "ssl" in name} == told
    (cib,) = (each.content for each in built.files["n1"] if each.path == artifacts.CIB)
    assert (b"insecure" in cib) == ("ssl_insecure" in told)
