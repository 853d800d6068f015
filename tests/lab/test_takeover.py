"""A lab that a released version built is taken over by today's apply, and keeps its data."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane, removed_afterwards
from lab.slow_upload import api_client, api_request, new_image
from lab.stalls import NODES, VIP, sql
from lab.test_backup import populate, state, succeed
from opt_outs import keep_as_it_is

ROOT = Path(__file__).resolve().parents[2]
MESSAGE = """
import configparser, ssl, sys, kombu
settings = configparser.ConfigParser(interpolation=None)
settings.read("/etc/glance/glance-api.conf")
url = settings["DEFAULT"]["transport_url"].replace("rabbit://", "amqp://")
tls = {"cert_reqs": ssl.CERT_NONE} if ":5671" in url else False
options = {"confirm_publish": True}
with kombu.Connection(url, ssl=tls, connect_timeout=30, transport_options=options) as connection:
    queue = connection.SimpleQueue("kept", queue_args={"x-queue-type": "quorum"})
    queue.put(sys.argv[1]) if sys.argv[1:] else print(queue.get(timeout=30).payload)
"""


def released(folder, *argv, timeout_s=1800):
    """Run a command of the release."""
    subprocess.run([sys.executable, "-m", "fournines", *argv], cwd=folder, check=True, timeout=timeout_s,
                   env={**os.environ, "HOME": str(folder), "PYTHONPATH": str(folder / "release" / "src")})


def unpack_release(folder, commit):
    """Put the commit's code where ``released`` finds it. Returns the folder of its examples."""
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit, "src", "examples"],
                             capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"needs a clone with commit {commit}")
    old = folder / "release"
    old.mkdir(exist_ok=True)
    subprocess.run(["tar", "-x", "-C", old], input=archive.stdout, check=True)
    return old / "examples"


@contextmanager
def released_lab(folder, commit):
    """The release's example, built by the release's code."""
    plane = ControlPlane(folder / "cluster.yaml")
    example = (unpack_release(folder, commit) / "three-controllers.yaml").read_text()
    plane.file.write_text(example.replace("cluster: demo", "cluster: takeover"))
    with removed_afterwards(plane):
        released(folder, "lab", "up", plane.file)
        refused = plane.run("apply", plane.file, "--yes")
        assert refused.code == 1
        assert "older than the default of quotas" in refused.err
        yield plane


def use_queue(plane, node, *message):
    """Publish the message, or else take one. From 2026.1 on, only OpenStack's own Python has kombu."""
    release = open_cluster(plane.file).cluster.release
    search_path = f"PATH=/opt/fournines/openstack/{release}/bin:/usr/bin"
    return on(plane.lab, node, "env", search_path, "python3", "-c", MESSAGE, *message)


def users(plane):
    return on(plane.lab, "ctl1", "mariadb", "-Ne", "SELECT name FROM keystone.local_user").split()


def assert_apply_keeps_the_data(plane):
    keep_as_it_is(plane.file)
    content = os.urandom(1 << 20)
    image, signed = new_image(plane, VIP)
    api_request(plane, VIP, 9292, "PUT", f"{image}/file", content,
                {**signed, "Content-Type": "application/octet-stream"})
    with closing(sql(plane)) as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE kept (id INT PRIMARY KEY)")
        cursor.execute("INSERT INTO kept VALUES (7)")
        connection.commit()
    use_queue(plane, "ctl1", "from before")

    applied = plane.run("apply", plane.file)

    assert applied.code == 0, applied.out + applied.err
    plane.wait_healthy()
    plane.assert_no_plan()
    with api_client(plane, VIP, 9292) as client:
        client.request("GET", f"{image}/file", headers=signed)   # with the token from before
        assert client.getresponse().read() == content
    with closing(sql(plane)) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT id FROM kept")
        assert cursor.fetchall() == ((7,),)
    assert use_queue(plane, "ctl2") == "from before"


def assert_it_is_operated_taken_over_and_restored(plane):
    """These releases have TLS and backups."""
    def data():
        found = state(plane)
        return {**found, "users": [each for each in found["users"] if not each.endswith(" fournines")]}

    populate(plane)
    before, has_own_account = data(), "fournines" in users(plane)
    use_queue(plane, "ctl1", "from before")
    released(plane.file.parent, "backup", "--output", "released.tar.age")

    checked = plane.run("verify", plane.file, "--json", "--wait=2m")
    assert checked.code == 0, checked.out + checked.err
    assert [each["holds"] for each in json.loads(checked.out)
            if "its own account" in each["invariant"]] == [has_own_account]
    for command in ("status", "backup --output new.tar.age", "node drain ctl3", "node resume ctl3"):
        succeed(plane, *command.split(), plane.file)
    keep_as_it_is(plane.file)
    succeed(plane, "apply", plane.file)

    plane.assert_no_plan()
    assert (data(), "fournines" in users(plane)) == (before, True)
    assert use_queue(plane, "ctl2") == "from before"

    succeed(plane, "lab", "reinstall", *NODES)
    succeed(plane, "restore", "released.tar.age", "--yes", "--allow-unsigned")

    plane.assert_no_plan()
    assert (data(), "fournines" in users(plane)) == (before, True)


CHECKS = {"9a781699": assert_it_is_operated_taken_over_and_restored,
          "c6e3e032": assert_it_is_operated_taken_over_and_restored,
          "4dfaf722": assert_apply_keeps_the_data}


@pytest.mark.long
@pytest.mark.parametrize("commit", CHECKS)
def test_apply_takes_over_a_lab_of_the_release(can_host, tmp_path, commit):
    with released_lab(tmp_path, commit) as plane:
        CHECKS[commit](plane)
