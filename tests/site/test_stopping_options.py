"""Settings that pass as single values, but stop a service or do not do what they seem to."""

from __future__ import annotations

import pytest

from fournines import api
from fournines.operations.initializing import from_inventory


def nova(text):
    return f"config: {{nova: {{{text}}}}}"


def warnings(site, *arguments):
    usual = {finding.summary for finding in site.open().warnings}
    return [f"{finding.summary}; {finding.remedy}" for finding in site.open(*arguments).warnings
            if finding.summary not in usual]


@pytest.mark.parametrize(("options", "words"), [
    ("libvirt: {cpu_models: [EPYC]}", "write cpu_mode: custom"),
    ("libvirt: {cpu_models: EPYC, cpu_mode: host-model}", "write cpu_mode: custom"),
    ("libvirt: {cpu_mode: custom}", "write cpu_models"),
    ("compute: {cpu_dedicated_set: '2-9,^3', cpu_shared_set: 3-4}", "also has CPU 4"),
    ("compute: {cpu_shared_set: 0-3}, DEFAULT: {reserved_host_cpus: 2}", "together with"),
    ("libvirt: {volume_enforce_multipath: true}", "without volume_use_multipath"),
    ("libvirt: {remote_filesystem_transport: rsync}", "makes every resize fail"),
    ("filter_scheduler: {enabled_filters: 'ComputeFilter, RamFilter'}", "Placement now checks"),
    ("filter_scheduler: {enabled_filters: [NumaTopologyFilter]}", "did you mean NUMATopologyFilter?"),
    ("""pci: {alias: "{'name': 'a'}"}""", "is not JSON"),
    ("""pci: {alias: '{"vendor_id": "8086"}'}""", "has no name"),
    ("pci: {device_spec: '[1]'}", "is not a JSON object")])
def test_what_stops_nova_is_refused(site, options, words):
    finding = site.refusal(nova(options))
    assert words in f"{finding.summary}; {finding.remedy}"


def test_the_options_of_a_node_and_of_the_cluster_are_taken_together(site):
    own = ("roles: [compute],", f"roles: [compute], {nova('libvirt: {cpu_models: [EPYC]}')},")
    assert warnings(site, nova("libvirt: {cpu_mode: custom}"), own) == []


def test_a_filter_of_ones_own_passes(site):
    assert warnings(site, nova("filter_scheduler: {available_filters: [a.B], enabled_filters: [B]}")) == []


@pytest.mark.parametrize(("options", "needed"), [
    ("compute: {cpu_dedicated_set: 2-7}", "NUMATopologyFilter"),
    ("""pci: {device_spec: '[{"address": "0a:00.0"}]', alias: '{"name": "a"}'}""", "PciPassthroughFilter")])
def test_an_option_without_its_filter_gets_a_remedy_that_works(site, options, needed):
    (warning,) = warnings(site, nova(options))
    assert f"needs {needed}" in warning
    remedy = warning.partition("; write ")[2].removesuffix(" in [filter_scheduler]")
    assert warnings(site, nova(f"{options}, filter_scheduler: {{{remedy}}}")) == []


def test_an_unknown_driver_is_a_warning(site):
    (warning,) = warnings(site, "config: {neutron: {ml2: {extension_drivers: [qos, portsecurity]}}}")
    assert "did you mean port_security?" in warning
    assert warnings(site, "config: {neutron: {ml2: {extension_drivers: {unchecked: [own]}}}}") == []


@pytest.mark.parametrize(("devices", "count"), [
    ("/dev/vdc, /dev/vdc2", 1), ("/dev/nvme1n1p1, /dev/nvme1n1", 1), ("/dev/nvme0n1, /dev/nvme0n11", 0),
    ("/dev/disk/by-id/wwn-0xa, /dev/disk/by-id/wwn-0xa-part1", 1), ("/dev/sda, /dev/sdaa", 0),
    ("/dev/disk/by-id/wwn-0xa, /dev/disk/by-id/wwn-0xa1", 0)])
def test_a_disk_with_its_own_partition(site, devices, count):
    assert sum("is a partition of" in each for each in warnings(site, "", ("/dev/sdb", devices))) == count


def test_a_db_device_is_not_proposed_as_an_osd(site):
    finding = site.refusal("", ("[/dev/sdb]", "[/dev/sdb], wal_devices: [/dev/sdc]"))
    assert "no separate DB or WAL device" in finding.remedy


def test_a_network_that_carries_nothing(site):
    networks = ("networks:\n", "networks:\n  replication: {cidr: 10.3.0.0/24}\n  san: {cidr: 10.4.0.0/24}\n")
    addresses = [(f"management: 10.1.0.{end},", f"management: 10.1.0.{end}, replication: 10.3.0.{end}, "
                                                f"san: 10.4.0.{end},") for end in (11, 12, 13, 21, 22)]
    assert "network san, so it carries nothing" in " ".join(warnings(site, "", networks, *addresses))


def test_an_import_leaves_out_what_would_stop_nova(tmp_path):
    hosts = "".join(f"c{number} ansible_host=192.0.2.{number}\n" for number in (1, 2, 3))
    files = {
        "hosts": f"; b\xe2timent B\n[control]\n{hosts}[compute]\nh1 ansible_host=192.0.2.4\n",
        "globals.yml": "kolla_internal_vip_address: 192.0.2.9\nneutron_external_interface: eth1\n",
        "config/nova.conf": "[libvirt]\ncpu_models = EPYC\n[filter_scheduler]\n"
                            "enabled_filters = RetryFilter, ComputeFilter,SameHostFilter\n",
        "config/keystone/domains/keystone.staff.conf": "[identity]\ndriver = ldap\n"}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(text.encode("latin-1"))
    from_inventory(tmp_path / "hosts", tmp_path / "new.yaml")
    options = {option.name: option.value.items for option in api.load(tmp_path / "new.yaml").cluster.config}
    assert options == {"enabled_filters": ("ComputeFilter,SameHostFilter",)}
    notes = (tmp_path / "new.yaml").read_text().partition("# Not translated")[2]
    assert all(words in notes for words in ("RetryFilter", "unless cpu_mode is custom", "ldap_domains"))
