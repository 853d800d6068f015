"""Every key declares what its change does, and two files are compared by those declarations."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from fournines.cluster.changes.compare import compare, sections
from fournines.cluster.changes.impact import Kind
from fournines.cluster.file import version_of
from fournines.cluster.schema import file_model
from fournines.layers import SPECS

EXAMPLES = Path(__file__).parents[2] / "examples"
CTL4 = "  - {name: ctl4, roles: [storage], management: 192.168.52.14%s}\nlayers:"


def test_every_key_has_a_declaration() -> None:
    """Only a group that has none at all, and is no layer, goes by that of its own key."""
    missing = [f"{path}.{key}" for path, keys in sections(file_model(SPECS)).items()
               if any(keys.values()) or (re.fullmatch(r"layers(\.\w+)?", path))
               for key, impacts in keys.items() if not impacts]
    assert missing == [], "see cluster/changes/impact.py"


def changes(example: str, old: str, new: str) -> dict[str, Kind]:
    text = (EXAMPLES / f"{example}.yaml").read_text()
    assert old in text
    found = compare(*(version_of(each.encode(), SPECS) for each in (text, text.replace(old, new))))
    return {each.key: each.impact.kind for each in found}


@pytest.mark.parametrize(("old", "new", "expected"), [
    ("workers: 1", "workers: 2", {}),
    ("cache: {}", "cache: {memory_mb: 256}", {}),
    ("release: 2026.2", "release: 2026.1\ndistro: debian13", {}),
    ("ctl1, roles: [controller, storage,", "ctl1, roles: [controller,", {"nodes": Kind.IMPOSSIBLE,
                                                                         "nodes.ctl1.roles": Kind.OPERATION}),
    ("cluster: cloud", "cluster: other", {"cluster": Kind.IMPOSSIBLE}),
    ("52.101", "52.102", {"vips.internal.address": Kind.DISRUPTIVE}),
    ("cloud.example.org", "api.example.org", {"vips.public.fqdn": Kind.DISRUPTIVE}),
    (", cinder]\n    volume_backups: {}", "]",
     {"layers.api.services": Kind.DISRUPTIVE, "layers.api.volume_backups": Kind.DISRUPTIVE}),
    (", cinder]", ", cinder, heat]", {}),
    ("database: {}", "database: false", {"layers.database": Kind.IMPOSSIBLE}),
    ("database: {}", "database: {pattern: active-passive}", {"layers.database.pattern": Kind.IMPOSSIBLE}),
    ("file_size: 10GiB", "devices: [/dev/sdb]", {"layers.ceph.file_size": Kind.IMPOSSIBLE}),
    ("10GiB", "10GiB\n    node_devices: {ctl1: [/dev/sdb]}", {"layers.ceph.node_devices": Kind.IMPOSSIBLE}),
    ("4.200", "4.220", {}),
    ("4.200", "4.150", {"layers.ovn.floating_range": Kind.DISRUPTIVE}),
    ("172.24.4.0/24", "172.24.4.0/23", {"networks.external.cidr": Kind.IMPOSSIBLE}),
    ("10.0.53.0/24", "10.0.52.0/23", {}),
    ("name: ctl3", "name: ctl4", {}),   # the record of members reports it, so that node remove can apply it
    ("ctl1, roles: [controller, storage, gateway]", "ctl1, roles: [controller, storage]",
     {"nodes.ctl1.roles": Kind.DISRUPTIVE}),
    ("layers:", CTL4 % ", rack: r1", {}),
    ("layers:", CTL4 % "", {"nodes": Kind.IMPOSSIBLE}),
    ("gateway], rack: r3", "gateway], rack: r2", {"nodes": Kind.DISRUPTIVE}),
    ("gateway], rack: r3", "gateway], rack: r4", {"nodes.ctl3.rack": Kind.DISRUPTIVE}),
    ("compute], rack: r1", "compute], rack: r4", {})])
def test_an_edit_of_the_cloud_is_classified(old, new, expected) -> None:
    assert changes("cloud", old, new) == expected


@pytest.mark.parametrize(("names", "kinds"), [
    ("users: {nova: cinder}", [Kind.IMPOSSIBLE]), ("pools: {vms: disks}", [Kind.IMPOSSIBLE]),
    ("users: {nova: nova}", []), ("pools: {metrics: m}", [])])
def test_the_names_in_an_external_ceph_cannot_change_once_used(names, kinds) -> None:
    text = (EXAMPLES / "cloud.yaml").read_text().replace("storage, ", "")
    old, new = (version_of(text.replace("file_size: 10GiB", f"external: {{config: a, keyrings: b, {each}}}")
                           .encode(), SPECS) for each in ("", names))
    assert [change.impact.kind for change in compare(old, new)] == kinds


def test_pacemaker_s_services_cannot_change_their_address() -> None:
    text = (EXAMPLES / "guide-two-node.yaml").read_text()
    vip = version_of(text.encode(), SPECS).cluster.service_vip
    assert changes("guide-two-node", str(vip.address), str(vip.address + 50)) == {
        f"vips.{vip.name}.address": Kind.IMPOSSIBLE}
