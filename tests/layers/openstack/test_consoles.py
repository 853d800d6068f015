"""The choice between noVNC and SPICE, on controllers and computes."""

from __future__ import annotations

import pytest

from fournines.cluster.rules.refusals import refusals
from fournines.drills.catalog import DRILLS
from fournines.drills.run.preflight import why_not_of
from fournines.errors import ClusterFileError
from fournines.lab.image.recipe import on_demand_packages

from .optional import cloud, content, options

COMPUTE = "/etc/nova/nova-compute.conf"


def with_consoles(folder, consoles, *changes):
    return cloud(folder, "", ("cinder, ]", "cinder]"),
                 ("    hypervisor:", f"    consoles: [{consoles}]\n    hypervisor:"), *changes)


@pytest.mark.parametrize("consoles", ["novnc", "spice", "spice, novnc"])
def test_only_the_chosen_consoles_run(tmp_path, consoles):
    opened = with_consoles(tmp_path, consoles)
    blueprint = opened.blueprint_with_placeholders()
    config = options(blueprint, "cmp1", COMPUTE)
    haproxy, paths = content(blueprint, "ctl1", "/etc/haproxy/haproxy.cfg"), str(blueprint.files["ctl1"])
    for name, enabled, port, proxy in (
            ("novnc", config.get(("vnc", "enabled"), "true"), 6080, "nova-novncproxy"),
            ("spice", config.get(("spice", "enabled"), "false"), 6082, "nova-spicehtml5proxy")):
        assert {enabled == "true", f"bind 198.51.100.10:{port} ssl" in haproxy, f"{proxy}.service" in paths,
                not why_not_of(DRILLS[f"kill-{proxy}"], opened.cluster)} == {name in consoles}
    for packages in (blueprint.packages["cmp1"], on_demand_packages(opened.cluster)):
        assert ("qemu-system-modules-spice" in packages) is ("spice" in consoles)


def test_users_get_the_public_name_and_old_instances_can_still_migrate(tmp_path):
    config = options(with_consoles(tmp_path, "spice").blueprint_with_placeholders(), "cmp2", COMPUTE)
    assert config["spice", "html5proxy_base_url"] == "https://cloud.example.org:6082/spice_auto.html"
    assert config["spice", "server_listen"] == config["vnc", "server_listen"] == "192.168.52.22"


@pytest.mark.parametrize("consoles", ["", "spice, spice", "rdp"])
def test_a_wrong_list_is_refused(tmp_path, consoles):
    with pytest.raises(ClusterFileError) as refused:
        with_consoles(tmp_path, consoles)
    assert "novnc" in refused.value.findings[0].remedy


def test_spice_without_the_firewall_is_refused(tmp_path):
    def is_refused(*changes):
        return "SPICE has no auth" in str(refusals(with_consoles(tmp_path, "spice", *changes).cluster))

    assert is_refused(("  firewall: {backend_clients: [192.168.52.254]}", "  firewall: false"))
    assert not is_refused()
