"""Valid files with a risky, incomplete or unused setting get one finding that names the setting."""

from __future__ import annotations

import pytest

from fournines.cluster.file import load
from fournines.cluster.rules import advice
from fournines.cluster.rules.refusals import refusals
from fournines.errors import ClusterFileError
from fournines.layers import SPECS

FILE = """\
cluster: shop
release: %s
recovery: {recover_within: 60s}
networks: {management: {cidr: 10.7.0.0/24}}
vips: {internal: 10.7.0.50}
nodes: [{name: n1, management: 10.7.0.1}, {name: n2, management: 10.7.0.2}, {name: n3, management: 10.7.0.3}]
layers: {backup: false, %s}
%s"""
FENCING = "layers.membership.fencing[0]"


def device(agent, parameters=""):
    nodes = ", ".join(f"n{n}: {{ip: 10.8.0.{n}, {parameters}}}" for n in (1, 2, 3))
    return f"membership: {{fencing: [{{agent: {agent}, nodes: {{{nodes}}}}}]}}"


def san(disk):
    return f"membership: {{fencing: lab}}, san: {{volumes: [{{name: v, disk: {disk}, mount: /srv/v}}]}}"


@pytest.fixture
def loaded(tmp_path):
    def read(layers, release="zed", more=""):
        (tmp_path / "c.yaml").write_text(FILE % (release, layers, more))
        return load(tmp_path / "c.yaml", SPECS)

    return read


@pytest.fixture
def warnings(loaded):
    return lambda *written: advice(loaded(*written))


@pytest.fixture
def errors(loaded):
    return lambda *written: refusals(loaded(*written))


@pytest.mark.parametrize(("layers", "where", "said"), [
    (device("fence_redfsh"), f"{FENCING}.agent", "did you mean fence_redfish?"),
    (device("fence_homegrown"), f"{FENCING}.agent", "install it on every member"),
    ("api: {services: [keystone, cinder]}", "layers.api.services", "no volume can be created"),
    ("api: {services: [keystone, neutron]}", "layers.api.services", "add the layer network"),
    ("database: {volume: sql}", "layers.database.volume", "no effect with pattern active-active"),
    ("host: {time_servers: [ntp1], time_pool: ntp2}", "layers.host.time_pool", "no effect with time_servers"),
])
def test_one_warning_names_the_setting(warnings, layers, where, said):
    (warning,) = warnings(layers)
    assert warning.where == where
    assert said in str(warning)


@pytest.mark.parametrize(("layers", "where", "said"), [
    (device("fence_idrac", "method: Cycle"), FENCING, "before the node is off"),
    (device("fence_idrac", "hexadecimal_kg: c0ffee"), FENCING, "bmc-key under secrets"),
    (device("fence_redfish", r'username: "a\nb"'), FENCING, "line break"),
    *((san(disk), "layers.san.volumes[0].disk", f"{disk} of volume v can be another disk")
      for disk in ("/dev/sdc1", "/dev/nvme1n1", "/dev/dm-3", "/dev/mapper/mpathb")),
    ("api: {services: [keystone, glance]}", "layers.api.services", "glance has no shared store"),
])
def test_one_error_names_the_setting(errors, layers, where, said):
    (error,) = errors(layers)
    assert error.where == where
    assert said in str(error)
    assert "c0ffee" not in str(error)


@pytest.mark.parametrize("layers", [
    device("fence_ipmilan", "method: onoff"), device("fence_redfish", "ssl_insecure: true"),
    san("/dev/disk/by-id/wwn-0x5000"), san("/dev/mapper/mpath_sql"), san("/dev/sdata/sql"),
    "images: {}, api: {}", "database: {gcache_mib: 64}", "host: {time_pool: ntp2}"])
def test_sound_settings_get_no_warning(warnings, errors, layers):
    assert warnings(layers) == errors(layers) == ()


def test_an_image_store_of_the_operator_can_be_accepted(errors):
    assert errors("api: {}", "zed", "audit: {accept: {GLA001: mounted from NFS}}") == ()


def test_an_unused_setting_is_refused_on_later_releases(warnings):
    with pytest.raises(ClusterFileError) as refused:
        warnings("messaging: {memory_share: 0.5, memory_limit_mb: 512}", "epoxy")
    assert "no effect with memory_limit_mb" in refused.value.findings[0].summary


def test_the_line_break_that_ends_a_fencing_parameter_is_dropped(tmp_path):
    (tmp_path / "c.yaml").write_text(FILE % ("zed", device("fence_redfish", r'username: "ops\n"'), ""))
    (entry,) = load(tmp_path / "c.yaml", SPECS).layers["membership"].fencing
    assert entry.parameters_of("n1")["username"] == "ops"


@pytest.mark.parametrize("use_tls", ["true", "'True'"])
def test_start_tls_is_refused_with_ldaps(errors, use_tls):
    layers = ("database: {}, messaging: {}, cache: {}, loadbalancer: {}, api: {services: [keystone], "
              "ldap_domains: {staff: {urls: [ldap://a, %s://b], users: dc=a, options: {use_tls: %s}}}}")
    assert "use_tls with" not in str(errors(layers % ("ldap", use_tls), "2026.1"))
    (error,) = errors(layers % ("ldaps", use_tls), "2026.1")
    assert "use_tls with an ldaps:// URL" in error.summary
