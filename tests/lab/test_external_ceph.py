"""The cloud example on a Ceph cluster that Fournines did not build, with other users and pools."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.lab.lab import Lab
from lab.cloud import create_instance, in_guest
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied

# This machine leaves the file before the first apply, and runs the external cluster.
HOST, ADDRESS = "cmp2", "192.168.52.22"
HOST_LINE = f"  - {{name: {HOST}, roles: [compute], rack: r2, management: {ADDRESS}, tunnel: 10.0.53.22}}\n"
CHANGES = {
    "cluster: cloud": "cluster: extceph",
    "storage, ": "",
    "\nnodes:": "\naccept_risks: [shared-backup-key]\nnodes:",
    "file_size: 10GiB": "external: {config: ceph/ceph.conf, keyrings: ceph, "
                        "users: {glance: os-image, cinder: os-block, nova: os-block}, "
                        "pools: {images: os-images, volumes: os-volumes, vms: os-disks}}",
}
# Ceph's manual deployment, with one monitor, one manager and one OSD.
ONE_NODE_CEPH = r"""
fsid=$(uuidgen) osd=$(uuidgen) key=$(ceph-authtool --gen-print-key)
admin=/etc/ceph/ceph.client.admin.keyring monitor="[v2:$1:3300,v1:$1:6789]"
cat >/etc/ceph/ceph.conf <<END
[global]
fsid = $fsid
mon_host = $monitor
public_addr = $1
cluster_addr = $1
osd_pool_default_size = 1
osd_pool_default_pg_num = 8
osd_memory_target = 939524096
osd_op_queue = wpq
END
ceph-authtool --create-keyring $admin --gen-key -n mon. --cap mon 'allow *'
ceph-authtool $admin --gen-key -n client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
monmaptool --create --fsid $fsid --addv a "$monitor" /tmp/monmap
cd /var/lib/ceph
mkdir -p mon mgr/ceph-a osd/ceph-0
ceph-mon --mkfs -i a --monmap /tmp/monmap --keyring $admin
systemd-run ceph-mon -f -i a
ceph auth get-or-create mgr.a mon 'allow profile mgr' osd 'allow *' -o mgr/ceph-a/keyring
systemd-run ceph-mgr -f -i a
echo "{\"cephx_secret\": \"$key\"}" | ceph osd new $osd -i -
printf '[osd.0]\nkey = %s\n' "$key" >osd/ceph-0/keyring
truncate -s 10G /srv/osd
ln -s /srv/osd osd/ceph-0/block
ceph-osd -i 0 --mkfs --osd-uuid $osd --no-mon-config
systemd-run ceph-osd -f -i 0
"""


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    folder = Path(os.environ.get("KEEP_LAB") or tmp_path_factory.mktemp("external")).resolve()
    cloud = ControlPlane(folder / "cluster.yaml")

    def prepare(lab: Lab) -> None:
        if HOST_LINE not in cloud.file.read_text():
            return
        on(lab, HOST, "sh", "-ec", ONE_NODE_CEPH, "sh", ADDRESS)
        setup = cloud.run("ceph", "external-setup", cloud.file)
        assert setup.code == 0, setup.err
        on(lab, HOST, "sh", "-ec", f"mkdir /root/ceph; cd /root/ceph\n{setup.out}")
        (folder / "ceph").mkdir(exist_ok=True)
        for name in on(lab, HOST, "ls", "/root/ceph").split():
            (folder / "ceph" / name).write_text(on(lab, HOST, "cat", f"/root/ceph/{name}") + "\n")
        cloud.change(HOST_LINE, "")

    with up_and_applied(folder, EXAMPLE.with_name("cloud.yaml"), CHANGES, prepare) as made:
        yield made


def test_an_instance_boots_with_its_disk_and_volume_in_the_named_pools(plane: ControlPlane) -> None:
    address = create_instance(plane)
    in_guest(plane, address, "grep -q vdb /proc/partitions")
    for pool in ("os-images", "os-volumes", "os-disks"):
        assert on(plane.lab, HOST, "rbd", "ls", pool), pool


def test_the_users_have_all_rights_and_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    results = json.loads(plane.run("verify", "--json").out)
    assert {each["holds"] for each in results if "Ceph" in each["invariant"]} == {True}
    plane.assert_no_plan()
