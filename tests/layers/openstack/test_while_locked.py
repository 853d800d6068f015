"""node/while_locked. The holder of the lock is a shell that behaves as ``etcdctl lock`` does."""

from __future__ import annotations

import subprocess
from contextlib import contextmanager

from fournines.blueprint.scripts import FOLDER

SCRIPT = FOLDER / "openstack" / "while_locked"
# Each prints what happens to it. The holder gets the lock with a line in the FIFO, and loses it at its end.
HOLDER = 'trap "echo released >&2; exit" TERM; exec 4<"$0"; read -r _ <&4 && echo key; read -r _ <&4'
DAEMON = 'trap "sleep 0.2; echo finished >&2; exit" TERM; echo started; while :; do sleep 0.05; done'


@contextmanager
def started(tmp_path):
    subprocess.run(["mkfifo", fifo := tmp_path / "lock"], check=True)
    command = ["bash", str(SCRIPT), "sh", "-c", HOLDER, fifo, "--", "sh", "-c", DAEMON]
    with (subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process,
          fifo.open("w", buffering=1) as lock):
        assert process.stdout.readline() == "waiting for the lock\n"
        yield process, lock


def acquire(process, lock):
    lock.write("\n")
    assert [process.stdout.readline() for _ in range(2)] == ["this node has the lock\n", "started\n"]


def test_the_daemon_is_killed_when_the_lock_expires(tmp_path):
    with started(tmp_path) as (process, lock):
        acquire(process, lock)
        lock.close()
        assert "finished" not in process.communicate(timeout=60)[1]
        assert process.returncode == 1


def test_a_stop_keeps_the_lock_until_the_daemon_has_finished(tmp_path):
    with started(tmp_path) as (process, lock):
        acquire(process, lock)
        process.terminate()
        assert process.communicate(timeout=60)[1].split() == ["finished", "released"]


def test_a_standby_stops_without_starting_the_daemon(tmp_path):
    with started(tmp_path) as (process, _):
        process.terminate()
        assert "started" not in process.communicate(timeout=60)[0]
