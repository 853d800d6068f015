"""A lab that release 0.1.0 built is taken over by today's apply, and keeps its data."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

import pytest

from lab.conftest import connect, on
from lab.controlplane import ControlPlane
from lab.slow_upload import api_request, new_image
from lab.stalls import VIP, sql

RELEASE = "4dfaf722"
ROOT = Path(__file__).resolve().parents[2]
MESSAGE = """
import configparser, sys, kombu
settings = configparser.ConfigParser(interpolation=None)
settings.read("/etc/glance/glance-api.conf")
url = settings["DEFAULT"]["transport_url"].replace("rabbit://", "amqp://")
with kombu.Connection(url, transport_options={"confirm_publish": True}) as connection:
    queue = connection.SimpleQueue("kept", queue_args={"x-queue-type": "quorum"})
    queue.put(sys.argv[1]) if sys.argv[1:] else print(queue.get(timeout=60).payload)
"""


@contextmanager
def released_lab(folder):
    """The release's example, built by the release's code."""
    archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE, "src", "examples"],
                             capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"needs a clone with commit {RELEASE}")
    old = folder / "release"
    old.mkdir()
    subprocess.run(["tar", "-x", "-C", old], input=archive.stdout, check=True)
    plane = ControlPlane(folder / "cluster.yaml")
    example = (old / "examples" / "three-controllers.yaml").read_text()
    plane.file.write_text(example.replace("cluster: demo", "cluster: takeover"))
    try:
        subprocess.run([sys.executable, "-m", "fournines", "lab", "up", plane.file], cwd=folder, check=True,
                       env={**os.environ, "HOME": str(folder), "PYTHONPATH": str(old / "src")}, timeout=1800)
        assert "tcp-ut" in on(plane.lab, "ctl1", "cat", "/etc/haproxy/haproxy.cfg"), "not the release's code"
        yield plane
    finally:
        assert plane.run("lab", "down", plane.file).code == 0


def assert_apply_keeps_the_data(plane):
    lab, content = plane.lab, os.urandom(1 << 20)
    image, signed = new_image(lab, VIP, plane.secrets())
    api_request(lab, VIP, 9292, "PUT", f"{image}/file", content,
                {**signed, "Content-Type": "application/octet-stream"})
    with closing(sql(plane)) as connection, connection.cursor() as cursor:
        cursor.execute("CREATE TABLE kept (id INT PRIMARY KEY)")
        cursor.execute("INSERT INTO kept VALUES (7)")
        connection.commit()
    on(lab, "ctl1", "python3", "-c", MESSAGE, "from before")

    applied = plane.run("apply", plane.file)

    assert applied.code == 0, applied.out + applied.err
    plane.wait_healthy()
    plane.assert_no_plan()
    client = HTTPConnection(VIP, 9292)
    with connect(lab, VIP, 9292) as client.sock:
        client.request("GET", f"{image}/file", headers=signed)   # with the token from before
        assert client.getresponse().read() == content
    with closing(sql(plane)) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT id FROM kept")
        assert cursor.fetchall() == ((7,),)
    assert on(lab, "ctl2", "python3", "-c", MESSAGE) == "from before"


@pytest.mark.long
def test_apply_takes_over_a_lab_of_the_release(can_host, tmp_path):
    with released_lab(tmp_path) as plane:
        assert_apply_keeps_the_data(plane)
