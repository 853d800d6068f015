"""Checks that slow readers and brief network outages end no connection. Shared by both platforms."""

from __future__ import annotations

import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import pymysql

from fournines.layers.common import backends
from fournines.layers.mariadb import DRILL
from fournines.operations.context import open_cluster
from lab.conftest import connect
from lab.slow_upload import api_client, api_request, new_image

VIP, NODES = "192.168.42.101", ("ctl1", "ctl2", "ctl3")
PAUSE_S, CUT_S = 8, 10
SIZE = 32 << 20   # more than the socket buffers between the server and the client hold


def sql(plane, read_timeout_s=120):
    context = plane.tls_context() if backends.uses_tls(open_cluster(plane.file).cluster) else None
    if context:
        context.check_hostname = False   # HAProxy passes the connection on to one of the members
    connection = pymysql.connect(user=DRILL.user, password=plane.secrets()[DRILL.secret], ssl=context,
                                 database=DRILL.database, defer_connect=True, read_timeout=read_timeout_s)
    connection.connect(connect(plane.lab, VIP, 3306))
    return connection


def paused_download(plane):
    """The number of bytes that arrive when the reader of an image pauses."""
    image, signed = new_image(plane, VIP)
    api_request(plane, VIP, 9292, "PUT", f"{image}/file", os.urandom(SIZE),
                {**signed, "Content-Type": "application/octet-stream"})
    with api_client(plane, VIP, 9292) as client:
        client.request("GET", f"{image}/file", headers=signed)
        with client.getresponse() as response:
            time.sleep(PAUSE_S)
            received = len(response.read())
    api_request(plane, VIP, 9292, "DELETE", image, None, signed)
    return received


def paused_dump(plane):
    """The number of bytes that arrive when the reader of a large result set pauses."""
    with closing(sql(plane)) as connection, connection.cursor(pymysql.cursors.SSCursor) as cursor:
        cursor.execute(f"SELECT REPEAT('x', 1024) FROM seq_1_to_{SIZE // 1024}")
        time.sleep(PAUSE_S)
        return sum(len(text) for (text,) in cursor)


def assert_paused_readers_get_everything(plane):
    with ThreadPoolExecutor() as pool:
        received = [pool.submit(case, plane) for case in (paused_download, paused_dump)]
    assert [each.result() for each in received] == [SIZE, SIZE]


def assert_ssh_survives_a_link_cut(plane, node):
    """One session is idle during the cut, and the other has output in flight."""
    ssh = ("ssh", "-F", plane.lab.ssh_config, "-o", "BatchMode=yes", node)
    scripts = ("echo ready; cat", "echo ready; (while sleep 0.2; do echo tick; done) & cat; kill $!")
    machine = plane.lab.machine(node)
    with ExitStack() as stack:
        sessions = [stack.enter_context(subprocess.Popen((*ssh, script), stdin=subprocess.PIPE,
                                                         stdout=subprocess.PIPE, text=True))
                    for script in scripts]
        assert [each.stdout.readline() for each in sessions] == ["ready\n"] * 2
        machine.cut("management")
        try:
            time.sleep(CUT_S)
        finally:
            machine.heal("management")
        for session in sessions:
            assert "alive" in session.communicate("alive\n", timeout=120)[0]
            assert session.returncode == 0
    plane.wait_healthy()


def assert_row_locks_end_with_the_vip_holder(plane):
    """The lock's owner has a reply in flight, which the kernel alone would retransmit for 100 s.

    Its client must stop waiting well before that, or the kernel would have released the lock anyway."""
    (holder,) = plane.owners(VIP, NODES)
    machine = plane.lab.machine(holder)
    with closing(sql(plane, CUT_S)) as owner, owner.cursor() as cursor, ThreadPoolExecutor() as pool:
        cursor.execute("CREATE TABLE IF NOT EXISTS locked (id INT PRIMARY KEY, value INT)")
        cursor.execute("REPLACE INTO locked VALUES (1, 0)")
        owner.commit()
        cursor.execute("UPDATE locked SET value = 1")
        reply = pool.submit(cursor.execute, "SELECT SLEEP(2)")
        time.sleep(0.5)
        machine.cut("management")
        try:
            assert isinstance(reply.exception(), pymysql.OperationalError)
            with closing(sql(plane)) as other, other.cursor() as waiting:
                assert waiting.execute("UPDATE locked SET value = 2") == 1   # waits 50 s at most
                other.commit()
        finally:
            machine.heal("management")
    plane.wait_healthy()
