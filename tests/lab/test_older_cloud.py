"""A cloud that a release built without TLS, firewall, quotas or backups gets them only with consent.

The tests run in this order on one lab.
"""

from __future__ import annotations

import os
from contextlib import contextmanager
from pathlib import Path

import pytest

from lab.background import repeating
from lab.cloud import BOOT_ID, create_instance, in_guest, openstack, ssh_words
from lab.conftest import on
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, changed, removed_afterwards
from lab.test_takeover import released, unpack_release
from opt_outs import keep_as_it_is

COMMIT, ARCHIVE, MARK = "2f9b2338", "released.tar.age", "written-before-the-backup"
KEYSTONE = "cloud.example.org:5000/v3"
WITH_PACKAGES = {"cluster: cloud": "cluster: older", "tls: {} ": "", "  etcd: {}": "  etcd: {}\n  backup: {}"}
UNSAFE = {"  firewall: {backend_clients: [192.168.52.254]} ": "", "\n  backup: {}": "", "    quotas: {} ": "",
          "    scratch: {size_gib: 1, in_memory: true} ": ""}
CONSENT = {"tls: false": "tls: {plain_text: accept}", "firewall: false": "firewall: {}",
           "backup: false": "backup: {}", "quotas: false": "quotas: {}",
           "scratch: false": "scratch: {size_gib: 1, in_memory: true}"}


@pytest.fixture(scope="module")
def plane(can_host, tmp_path_factory):
    kept = os.environ.get("KEEP_LAB")
    folder = Path(kept or tmp_path_factory.mktemp("older")).resolve()
    made = ControlPlane(folder / "cluster.yaml")
    is_built = (folder / ARCHIVE).exists()
    if not is_built:
        example = (unpack_release(folder, COMMIT) / "cloud.yaml").read_text()
        made.file.write_text(changed(example, WITH_PACKAGES))
    with removed_afterwards(made, keep=bool(kept)):
        if not is_built:
            released(folder, "lab", "up", "--machines-only", made.file)   # nodes cannot download packages
            made.file.write_text(changed(made.file.read_text(), UNSAFE))
            released(folder, "lab", "up", made.file, timeout_s=3600)
            in_guest(made, create_instance(made), f"echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
            released(folder, "backup", "--output", ARCHIVE)
        yield made


def succeed(plane, *argv):
    done = plane.run(*argv, timeout_s=DEPLOY_TIMEOUT_S)
    assert done.code == 0, done.out[-4000:] + done.err[-4000:]


def schemes(plane):
    urls = openstack(plane, "endpoint", "list", "-fvalue", "-cURL").split()
    return {url.partition(":")[0] for url in urls}


def filtered_nodes(plane):
    names = [machine.name for machine in plane.lab.machines]
    return [name for name in names if "fournines" in on(plane.lab, name, "nft", "list", "tables").split()]


@contextmanager
def unbroken_session(plane):
    """One SSH session to the instance's floating IP lasts through the block."""
    address = create_instance(plane)
    boot = in_guest(plane, address, f"rm -f /tmp/end; {BOOT_ID}")
    talk = "until [ -e /tmp/end ]; do echo; sleep 1; done; echo still connected"
    ssh = ssh_words(plane, address, talk)
    with plane.start("lab", "run", "--cluster", plane.file, "--", *ssh) as session:
        try:
            yield
            assert in_guest(plane, address, f"touch /tmp/end; {BOOT_ID}") == boot
            assert session.communicate(timeout=120)[0].strip() == "still connected"
        finally:
            session.kill()


def list_servers(plane, scheme):
    """As a user's client does, with its own address of Keystone and its own copy of the CA."""
    settings = (f"OS_AUTH_URL={scheme}://{KEYSTONE}", "OS_CACERT=ca.pem")
    return plane.run("lab", "run", "--cluster", plane.file, "--", "env", *settings,
                     "openstack", "server", "list", "-fvalue", "-cName")


@contextmanager
def working_client(plane, scheme):
    with repeating(lambda: list_servers(plane, scheme), 15) as results:
        yield
    results.append(list_servers(plane, scheme))
    print(f"the client ran {len(results)} times with {scheme}")
    assert [each.err for each in results if each.out.split() != ["test"]] == []


def test_it_is_refused_without_consent_and_the_opt_outs_keep_it_as_it_is(plane):
    refused = plane.run("apply", plane.file, "--yes")
    assert refused.code == 1
    for default in ("tls", "firewall", "backup", "quotas", "scratch"):
        assert f"{default}: false" in refused.err
    succeed(plane, "status")

    keep_as_it_is(plane.file)
    with unbroken_session(plane):
        succeed(plane, "apply", "--yes")

    assert (schemes(plane), filtered_nodes(plane)) == ({"http"}, [])
    plane.assert_no_plan()


def test_with_consent_it_moves_while_the_instance_and_a_client_work(plane):
    with unbroken_session(plane):
        plane.file.write_text(changed(plane.file.read_text(), CONSENT))
        assert plane.run("plan").code == 2
        succeed(plane, "credentials", "--format", "ca", "--out", "ca.pem")
        with working_client(plane, "http"):
            succeed(plane, "apply", "--yes")
        plane.change("{plain_text: accept}", "{}")
        with working_client(plane, "https"):
            succeed(plane, "apply", "--yes")

    assert list_servers(plane, "http").code != 0
    assert (schemes(plane), len(filtered_nodes(plane))) == ({"https"}, 5)
    plane.assert_no_plan()


def test_the_archive_of_the_release_restores(plane):
    plane.reinstall_but_keep_osds("ctl1", "ctl2", "ctl3")

    succeed(plane, "restore", ARCHIVE, "--yes", "--allow-unsigned")

    assert in_guest(plane, create_instance(plane), "sudo head -n 1 /dev/vdb") == MARK
    plane.wait_healthy()
    plane.assert_no_plan()
