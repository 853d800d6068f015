"""``status``, ``verify``, ``audit`` and ``lab forward`` on a running cluster."""

from __future__ import annotations

import base64
import json
import re
import signal
import urllib.request
from urllib.parse import urlsplit

import pytest

from fournines.engine.compile import exchange
from fournines.layers import LAYERS
from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.three_controllers import NODES
from selection import RELEASES

pytestmark = pytest.mark.on_lab("controllers")


@pytest.mark.quick
def test_every_invariant_holds(plane: ControlPlane) -> None:
    assert "invariants hold" in plane.wait_healthy().out


@pytest.mark.quick
def test_status_shows_one_holder_for_each_singleton_role(plane: ControlPlane) -> None:
    status = plane.run("status", "--json").data
    singletons = {singleton["name"]: singleton["holders"] for singleton in status["singletons"]}  # type: ignore[attr-defined]
    assert all(len(holders) == 1 for holders in singletons.values()), singletons
    assert {"vip internal", "database writer"} <= set(singletons)


@pytest.mark.quick
def test_status_says_that_every_api_works(plane: ControlPlane) -> None:
    plane.wait_healthy()
    status = plane.run("status", "--json")
    assert (status.code, status.data["state"]) == (0, "available"), status.out
    assert {each["name"] for each in status.data["services"] if each["holds"]} >= {"keystone", "glance"}


@pytest.mark.quick
def test_status_fails_while_only_keystone_cannot_reach_the_database(plane: ControlPlane) -> None:
    """Keystone's health page does not use the database."""
    plane.wait_healthy()
    connection = on(plane.lab, "ctl1", "sed", "-n", "s|^connection *=.*@|//|p", "/etc/keystone/keystone.conf")
    rules = ("add table inet no_sql; add chain inet no_sql output { type filter hook output priority 0; }; "
             f"add rule inet no_sql output meta skuid keystone tcp dport {urlsplit(connection).port} "
             "reject with tcp reset")
    try:
        for node in NODES:
            on(plane.lab, node, "nft", rules)
        text, status = plane.run("status"), plane.run("status", "--json")
        metrics = plane.run("verify", "--format", "prometheus").out
    finally:
        for node in NODES:
            on(plane.lab, node, "nft", "add table inet no_sql; delete table inet no_sql")
        plane.wait_healthy()
    assert (text.code, status.code) == (1, 1), text.out
    assert text.out.startswith("controllers has an outage: keystone"), text.out
    assert not re.search(r"\bavailable\b", text.out), text.out
    healthy = {each["layer"]: each["healthy"] for each in status.data["members"]}
    assert (healthy["keystone"], healthy["database"]) == ([], list(NODES)), status.out
    assert 'fournines_available{cluster="controllers"} 0.0' in metrics
    assert 'fournines_service_available{cluster="controllers",service="keystone"} 0.0' in metrics
    assert plane.run("status").code == 0


@pytest.mark.quick
def test_an_audit_of_the_running_cluster_finds_nothing_above_info(plane: ControlPlane, release: str) -> None:
    said = plane.run("audit", "--live", plane.file, "--json", "--fail-on", "warning")
    assert said.code == 0, said.out
    sleeping = {each["file"] for each in json.loads(said.out) if each["rule"] == "AUD005"}
    if release == "zed":   # its image has Corosync, which this cluster does not use
        assert "ctl1:/etc/corosync/corosync.conf" in sleeping


@pytest.mark.only_on(RELEASES[0])
def test_an_unreachable_node_blocks_the_plan_and_shows_in_an_audit(plane: ControlPlane) -> None:
    machine = plane.lab.machine("ctl3")
    machine.power_off()
    try:
        said = plane.run("plan")
        assert said.code == 1
        assert "ctl3" in said.out + said.err
        assert plane.run("apply").code == 1
        audit = plane.run("audit", "--live", plane.file, "--json")
        assert audit.code == 1
        found = {(each["rule"], each["file"], each["summary"]) for each in json.loads(audit.out)}
        assert {("GAL014", f"{node}:wsrep-status.txt", "it sees 2 of 3 members")
                for node in ("ctl1", "ctl2")} <= found
        assert [file for rule, file, _ in found if rule == "AUD001"] == ["ctl3"]
    finally:
        machine.power_on()
        machine.wait_up()
    plane.wait_healthy()


@pytest.mark.quick
@pytest.mark.only_on(RELEASES[0])
def test_lab_forward_reaches_the_vip(plane: ControlPlane) -> None:
    """From the lab host's loopback."""
    process = plane.start("lab", "forward", "5000")
    try:
        assert process.stdout is not None
        (address,) = re.findall(r"127\.0\.0\.1:\d+", process.stdout.readline())
        context = plane.tls_context()
        context.check_hostname = False   # the certificate is for the VIP
        with urllib.request.urlopen(f"https://{address}/v3", timeout=30, context=context) as answer:
            assert answer.status == 200
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=30)


@pytest.mark.quick
def test_no_secret_is_in_any_process_list_or_journal(plane: ControlPlane,
                                                     monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(plane.file.parent))   # where this cluster's identity is
    opened = open_cluster(plane.file)
    made = opened.store().ensure(exchange(opened.cluster, opened.timers, LAYERS).secrets)
    values = [value for value in made.values() if not value.startswith("[")]
    processes = "".join(on(plane.lab, node, "sh", "-c", "cat /proc/[0-9]*/cmdline | tr '\\0' ' '")
                        for node in NODES)
    journals = "".join(path.read_text() for path in opened.state.glob("journal/*"))
    for value in values:
        assert value not in processes
        assert value not in journals
        assert base64.b64encode(value.encode()).decode() not in journals
