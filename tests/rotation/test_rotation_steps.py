"""When the steps that change accounts and Corosync's key count as done, and what their scripts do."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from fournines import api
from fournines.blueprint.files import NodeFile
from fournines.blueprint.running_config import Configuration, changed, parse_configuration
from fournines.blueprint.snapshot import Absent, Snapshot
from fournines.engine.compile import exchange
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import authkey
from fournines.layers.rabbitmq import account_steps
from fournines.layers.rabbitmq.accounts import site_definitions
from fournines.layers.rabbitmq.health import BROKER, Broker
from fournines.on_node.mariadb import sql_accounts
from fournines.operations.context import placeholder


@pytest.fixture(scope="module")
def site():
    opened = api.load(Path(__file__).parents[2] / "examples" / "guide-two-node.yaml")
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    return Site(opened.cluster, opened.timers, secrets, asked)


def test_accounts_are_imported_unless_a_ready_broker_has_their_passwords(site):
    (step,) = account_steps.steps(site, ())
    desired = {user.name: account_steps._digest(user.password_hash) for user in site_definitions(site).users}

    def is_done(accounts):
        seen = {"node1": {BROKER: Absent("stopped")}, "node2": {BROKER: Broker("ready", accounts=accounts)}}
        return step.unless.evaluate(Snapshot(seen, {}), "node1").truth

    assert is_done({**desired, "operators-own": "0"}) is True
    assert is_done(dict.fromkeys(desired, "other")) is False
    assert is_done({}) is False


def test_corosync_reloads_only_when_every_member_has_the_key_file(site):
    step = authkey.step(site)
    written, old = Configuration(newer=("authkey",)), Configuration((), unwritten=("authkey",))
    for other, allowed in ((written, True), (old, False)):
        seen = Snapshot({"node1": {authkey.PROBE: written}, "node2": {authkey.PROBE: other}}, {})
        assert step.unless.evaluate(seen, "node1").truth is False
        assert step.only_if.evaluate(seen, "node1").truth is allowed


def test_a_reload_puts_a_file_into_effect(tmp_path):
    key, reloaded = tmp_path / "authkey", tmp_path / "reloaded"
    key.write_bytes(b"new")
    (tmp_path / "systemctl").write_text(
        "#!/bin/sh\necho MainPID=7; echo 'ExecMainStartTimestamp=Wed 2020-01-01 00:00:00.000000 UTC'\n")
    (tmp_path / "systemctl").chmod(0o755)
    request = changed(("corosync.service",), (NodeFile(str(key), b"new"),), reloaded=str(reloaded))

    def is_behind():
        done = subprocess.run(request.argv, input=request.stdin, text=True, capture_output=True, check=True,
                              env={**request.env, "PATH": f"{tmp_path}:{os.defpath}"})
        return parse_configuration({"rc": 0, "stdout": done.stdout}).behind

    assert is_behind()
    reloaded.touch()
    assert not is_behind()
    os.utime(reloaded, (1_700_000_000, 1_700_000_000))
    assert is_behind()


class Cursor:
    def __init__(self, rows):
        self.rows, self.statements = rows, []

    def execute(self, query, args=()):
        self.statements.append((" ".join(query.split()[:2]), *args[:2]))

    def fetchall(self):
        return self.rows


def test_a_second_account_does_not_lock_its_existing_database():
    cursor = Cursor([("glance",)])
    sql_accounts.apply(cursor, [sql_accounts.Account("glance-alt", "%", "pw", "glance")])
    assert ("CREATE USER", "glance-alt", "%") in cursor.statements
    assert ("CREATE DATABASE",) not in cursor.statements


@pytest.mark.parametrize("hosts", [[], [("10.0.0.0/255.0.0.0",)]])
def test_sessions_end_even_if_another_member_dropped_the_user(hosts):
    cursor = Cursor(hosts)
    sql_accounts.drop(cursor, ["glance"])
    assert cursor.statements[1:] == [*(("DROP USER", "glance", host) for (host,) in hosts),
                                     ("KILL CONNECTION", "glance")]
