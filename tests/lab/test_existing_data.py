"""Disks that already hold data, or are not the expected ones: apply keeps the data or refuses."""

from __future__ import annotations

import json

from lab.conftest import on, skip_unless_hostable
from lab.controlplane import only_machines

CLUSTER = """\
cluster: {name}
release: 2026.2
recovery: {{recover_within: 30s}}
networks: {{management: {{cidr: 192.168.42.0/24}}}}
nodes:
  - {{name: node1, management: 192.168.42.81}}
  - {{name: node2, management: 192.168.42.82}}
layers:
  host: {{}}
  firewall: false
  membership: {{fencing: lab}}
"""
DRBD = """\
  storage:
    resources: [{name: data, minor: 0, port: 7700, disk: /dev/data/one, mount: /srv/data}]
"""
SAN = """\
  san:
    volumes:
      - {name: one, disk: /dev/san/one, mount: /srv/one}
      - {name: two, disk: /dev/san/two, mount: /srv/two}
"""
NODES, DISK = ("node1", "node2"), "/dev/data/one"


def sh(plane, node, script):
    return on(plane.lab, node, "sh", "-ec", script)


def make_file_system(plane, node, disk, text):
    sh(plane, node, f"mkfs.xfs -q -d size=400m {disk}; mount {disk} /mnt; echo {text} >/mnt/file; "
                    "umount /mnt")


def refusals(plane):
    """The messages of an apply that must fail."""
    said = plane.run("apply", plane.file, "--json")
    assert said.code == 1, said.out + said.err
    return " ".join(json.dumps(event) for event in said.events if event["event"] == "ActionFailed")


def applies(plane):
    said = plane.run("apply", plane.file)
    assert said.code == 0, said.out + said.err


def test_drbd_keeps_an_existing_file_system_and_refills_a_replaced_disk(can_host, tmp_path):
    def digests():
        return [sh(plane, node, f"dd if={DISK} iflag=direct bs=4M status=none | cksum") for node in NODES]

    with only_machines(tmp_path, CLUSTER.format(name="test-adopt") + DRBD) as plane:
        make_file_system(plane, "node2", DISK, "precious")
        assert "set existing_data: node2" in refusals(plane)
        sh(plane, "node2", "drbdadm -- --force create-md data")   # as the HA guide prepares a disk
        assert "set existing_data: node2" in refusals(plane)

        plane.change("mount: /srv/data", "mount: /srv/data, existing_data: node2")
        make_file_system(plane, "node1", DISK, "other")
        before = digests()
        assert "one would overwrite the other" in refusals(plane)
        assert digests() == before

        sh(plane, "node1", f"blkdiscard --force --zeroout {DISK}")
        applies(plane)
        plane.assert_no_plan()

        (secondary,) = (node for node in NODES if sh(plane, node, "drbdadm role data") == "Secondary/Primary")
        (primary,) = set(NODES) - {secondary}
        sh(plane, secondary, f"drbdadm detach data; blkdiscard --force --zeroout {DISK}")
        applies(plane)
        assert sh(plane, secondary, "drbdadm dstate data") == "UpToDate/UpToDate"
        assert sh(plane, primary, "cat /srv/data/file") == "precious"


def test_a_san_volume_is_mounted_only_with_its_own_file_system(can_host, tmp_path):
    skip_unless_hostable(shared_disks=True)

    def mounts():
        return "".join(sh(plane, node, "findmnt --types xfs --noheadings || true") for node in NODES)

    def swap_names(node):
        sh(plane, node, "cd /dev/san; mv one swap; mv two one; mv swap two")

    with only_machines(tmp_path, CLUSTER.format(name="test-uuid") + SAN) as plane:
        for node in NODES:
            sh(plane, node, "cd /dev/san; mv two unused; ln -s one two")
        assert "same_as" in refusals(plane)
        assert sh(plane, "node1", "wipefs /dev/san/one") == ""
        for node in NODES:
            sh(plane, node, "cd /dev/san; rm two; mv unused two")

        make_file_system(plane, "node1", "/dev/san/one", "foreign")
        uuid = sh(plane, "node1", "blkid --probe --output value --match-tag UUID /dev/san/one")
        assert f"set uuid: {uuid} on volume one" in refusals(plane)
        assert mounts() == ""

        plane.change("mount: /srv/one", f"mount: /srv/one, uuid: {uuid}")
        swap_names("node2")
        assert f"expected {uuid}" in refusals(plane)
        assert mounts() == ""
        swap_names("node2")

        applies(plane)
        assert "foreign" in {sh(plane, node, "cat /srv/one/file || true") for node in NODES}

        for node in NODES:   # as deployed before UUIDs were recorded
            sh(plane, node, "rm -r /var/lib/fournines/san")
        applies(plane)
        plane.assert_no_plan()
