"""The console proxies accept VNC without TLS only while an instance has no other."""

from __future__ import annotations

import os
import subprocess

import pytest

from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.engine.compile import Blueprint
from fournines.layers.nova_compute.plain_consoles import ACCEPT, ACCEPTED, EXISTS, REFUSE
from fournines.operations.context import load
from tls_cluster import cluster_file


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory: pytest.TempPathFactory) -> Blueprint:
    return load(cluster_file(tmp_path_factory.mktemp("consoles"), "{}")).blueprint_with_placeholders()


def test_the_proxy_s_file_has_only_tls(blueprint: Blueprint) -> None:
    (config,) = (item for item in blueprint.files["ctl1"] if item.path == "/etc/nova/nova.conf")
    assert b"auth_schemes = vencrypt\n" in config.content
    order = [step.name for step in blueprint.steps]
    assert order.index(ACCEPT) < order.index("api: restart nova-novncproxy.service")


@pytest.mark.parametrize(("exists", "accepted", "steps"), [
    (False, False, []), (True, False, [ACCEPT]), (True, True, []), (False, True, [REFUSE]),
    (None, False, []), (None, True, [])])
def test_the_proxies_follow_what_the_computes_report(blueprint: Blueprint, exists, accepted, steps) -> None:
    values = {"ctl1": {ACCEPTED: accepted}, "cmp1": {EXISTS: False}, "cmp2": {EXISTS: exists}}
    snapshot = Snapshot(values, {"cmp2": Gone("unreachable")} if exists is None else {})
    assert [name for name in (ACCEPT, REFUSE)
            if not blueprint.step(name).unless.evaluate(snapshot, "ctl1").truth] == steps


@pytest.mark.skipif(os.geteuid() != 0, reason="needs a PID namespace")
@pytest.mark.parametrize(("words", "is_plain"), [
    ("-vnc 10.0.0.1:0,audiodev=audio1", True), ("-vnc 10.0.0.1:0,tls-creds=vnc-tls-creds0", False),
    ("-display none", False)])
def test_a_plain_console_is_known_by_qemu_s_command_line(blueprint: Blueprint, words: str, is_plain) -> None:
    probe = next(each for each in blueprint.probes if each.name == EXISTS)
    done = subprocess.run(["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", 'sh -c "$0"; exit $?',
                           probe.requests["cmp1"].argv[-1], *words.split()], check=False)
    assert probe.parse({"rc": done.returncode}) is is_plain
