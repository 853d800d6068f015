"""Recovery times: those of rendered files match the derived timers, and others match a manual calculation."""

from __future__ import annotations

import io
import json
from collections.abc import Mapping
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.console import Console

from fournines import cli
from fournines.audit.cloud import Cloud, Goal
from fournines.audit.evaluate import evaluate
from fournines.audit.formats import read
from fournines.audit.rule import RULES
from fournines.audit.timing.analysis import recovery_times
from fournines.audit.timing.chain import HANG, KILL, NODE, Chain, Standing
from fournines.audit.views.timing_view import show_recovery_times
from fournines.cluster.timers.waits import broker_hung
from fournines.findings import Severity
from fournines.operations.context import Opened, open_cluster

from .faults.corosync import NODES, TWO, totem
from .faults.recovery import FENCED, STARTS, balanced, router
from .planting import cloud

EXAMPLES = Path(__file__).parents[2] / "examples"
TAKEN = "      3.609 s  the master's adverts stop and a backup takes over = " \
        "3 x 1 s + (256 - 100)/256 x 1 s"
VIP, API, SQL, AMQP = "VIP", "API request to", "SQL to Galera", "AMQP to RabbitMQ"


def rendered(opened: Opened, goal_s: float | None = None) -> Cloud:
    files = [read(node, item.path, f"{node}{item.path}", item.content, item.mode)
             for node, items in opened.blueprint_with_placeholders().files.items() for item in items]
    return Cloud(tuple(file for file in files if file is not None),
                 goal=Goal(goal_s, "a test") if goal_s is not None else None)


def chain(texts: Mapping[str, str], fault: str, path: str) -> Chain:
    (found,) = (each for each in recovery_times(cloud(texts)).chains
                if each.fault == fault and each.path.startswith(path))
    return found


@pytest.mark.parametrize(("fault", "path", "derived"), [
    (NODE, VIP, "node power loss: VIP client"),
    (f"{KILL} (keepalived)", VIP, "keepalived crash: VIP client"),
    (f"{KILL} (haproxy)", VIP, "load balancer crash: VIP client"),
    (f"{HANG} (haproxy)", VIP, "load balancer hang: API request"),
    (HANG, API, "API hang: API request"),
    (KILL, API, "API crash: API request"),
    (NODE, SQL, "node power loss: SQL new connection"),
    (KILL, SQL, "database crash: SQL new connection"),
    (HANG, SQL, "database hang: SQL new connection"),
])
def test_rendered_files_give_the_derived_times(fault: str, path: str, derived: str) -> None:
    opened = open_cluster(EXAMPLES / "three-controllers.yaml")
    promised = {each.name: each.upper_s for each in opened.timers.chains}
    found = [each for each in recovery_times(rendered(opened)).chains
             if each.fault == fault and each.path.startswith(path)]
    assert [each.waits_s for each in found] == [pytest.approx(promised[derived], abs=0.001)]
    assert found[0].at_most_s == found[0].waits_s


def test_a_hung_broker_is_detected_as_derived() -> None:
    opened = open_cluster(EXAMPLES / "three-controllers.yaml")
    (found,) = (each for each in recovery_times(rendered(opened)).chains
                if each.fault == HANG and each.path.startswith(AMQP))
    assert found.at_most_s == found.waits_s == broker_hung(opened.timers).upper_s


@pytest.mark.parametrize("example", sorted(EXAMPLES.glob("*.yaml")), ids=lambda path: path.name)
def test_the_examples_meet_their_recovery_targets(example: Path) -> None:
    opened = open_cluster(example)
    found = rendered(opened, opened.cluster.recovery.recover_within_s)
    assert recovery_times(found).chains
    assert not recovery_times(found).of(Standing.OVER)
    assert not [verdict for verdict in evaluate(found).open if verdict.severity is not Severity.INFO]


def test_a_missed_target_is_found_in_rendered_files() -> None:
    found = rendered(open_cluster(EXAMPLES / "three-controllers.yaml"), 2.0)
    said = [verdict.what for verdict in evaluate(found, [RULES["TOP011"]]).verdicts]
    late = "process hang: API request to glance, keystone through HAProxy: up to 3.5 s, and the target is 2 s"
    assert any(late in each for each in said)


def test_corosync_waits_for_token_coefficient_and_consensus() -> None:
    """The HA Guide multiplies token by retransmits (100 s). The real time is token plus consensus, 22 s
    (E033)."""
    units = f"primitive db ocf:heartbeat:mariadb {STARTS}\n"
    two = chain({"corosync": totem("token: 10000", "token_retransmits_before_loss_const: 10") + TWO,
                 "crm": units}, NODE, "db")
    assert two.waits_s == 22.0
    four = NODES.replace("}\n}\n", "}\n node {\n  ring0_addr: 10.0.0.4\n  nodeid: 4\n }\n}\n")
    found = chain({"corosync": totem() + four, "crm": units}, NODE, "db")
    assert found.waits_s == pytest.approx(2.2 * (3.0 + 2 * 0.65))
    token, coefficient, consensus = found.longest[0].values
    assert [each.default.partition(",")[0] for each in (token, coefficient, consensus)] == [
        "corosync.conf(5) of Corosync 3", "corosync.conf(5)", "corosync.conf(5)"]


def test_without_a_fence_device_the_total_is_a_lower_bound() -> None:
    found = chain({"corosync": totem("token: 3000") + TWO,
                   "crm": f"primitive db ocf:heartbeat:mariadb {STARTS}\n"}, NODE, "db")
    assert [step.unknown for step in found.unknowns] == [
        "no fencing device is configured at ctl1/etc/pacemaker/cluster.crm, "
        "so Pacemaker waits for manual confirmation"]
    assert (found.waits_s, found.at_most_s, found.standing(30)) == (6.6, None, Standing.UNKNOWN)
    assert found.standing(6) is Standing.OVER   # known waits over the target decide, whatever else is unknown


def test_actions_follow_groups_and_orders_and_only_the_longest_way_counts() -> None:
    texts = {"corosync": totem("token: 1000", "consensus: 1200") + TWO, "crm": (
        FENCED.replace("ip=", "pcmk_delay_base=2s ip=")
        + f"primitive drbd ocf:linbit:drbd {STARTS} op promote timeout=7s\nms m drbd\n"
        f"primitive fs ocf:heartbeat:Filesystem {STARTS}\nprimitive ip IPaddr2 ip=10.0.0.9 {STARTS}\n"
        f"primitive db ocf:heartbeat:mariadb op start timeout=40s op stop timeout=5s op monitor interval=9s\n"
        "group g fs ip db\norder o inf: m:promote g:start\norder back inf: g:start m:promote\n"
        f"primitive other ocf:heartbeat:apache {STARTS}\norder p inf: other fs\n")}
    found = chain(texts, NODE, "g ")
    assert [(step.what, step.upper_s) for step in found.longest] == [
        ("Corosync forms a membership without the failed node", 2.2),
        ("fencing is delayed to avoid a fence race", 2.0), ("the failed node is fenced", 3.0),
        ("drbd is promoted", 7.0), ("fs is started", 5.0), ("ip is started", 5.0), ("db is started", 40.0)]
    assert (found.waits_s, found.allowed_s, found.standing(30)) == (4.2, 60.0, Standing.LEFT)
    killed = chain(texts, KILL, "g ")
    assert [(step.what, step.upper_s) for step in killed.longest] == [
        ("a monitor detects that db is dead", 9.0), ("db is stopped", 5.0), ("db is started", 40.0)]


def test_all_levels_of_fencing_may_be_needed() -> None:
    devices = "".join(f"primitive {name} stonith:fence_apc params ip={ip} op monitor interval=60s\n"
                      for name, ip in (("a", "10.9.9.1"), ("b", "10.9.9.2")))
    texts = {"corosync": totem() + TWO, "crm": devices + "fencing_topology n1: a b\n"
             f"property stonith-timeout=40s\nprimitive db ocf:heartbeat:mariadb {STARTS}\n"}
    fenced = chain(texts, NODE, "db").longest[1]
    assert (fenced.upper_s, fenced.formula, fenced.allowed) == (80.0, "40 s + 40 s", True)


def test_checks_are_added_up_as_the_manual_has_them() -> None:
    texts = {"haproxy": balanced("inter 2s fastinter 1s fall 3", "5s")}
    assert chain(texts, KILL, API).waits_s == 2 + 2 * 1
    assert chain(texts, HANG, API).waits_s == 2 + 5 + 2 * (1 + 5)
    assert chain(texts, NODE, API).waits_s == 2 + 1 + 2 * (1 + 1) + 4 * 1   # and retries without redispatch
    whole = {"haproxy": balanced("inter 4s fall 1").replace(" timeout check 1s\n", "")}
    assert chain(whole, NODE, API).waits_s == 4 + 4 + 4 * 1   # inter limits the whole check
    bare = {"haproxy": balanced("").replace(" option httpchk\n", "")}
    assert chain(bare, HANG, API).standing(30) is Standing.UNKNOWN
    assert chain(bare, KILL, API).waits_s == 2 * 3   # HAProxy's own 2 s, three times


def test_in_flight_requests_wait_without_shutdown_sessions() -> None:
    kept = balanced("inter 1s fall 2").replace("on-marked-down shutdown-sessions", "") \
        .replace("timeout connect 1s", "timeout connect 1s\n timeout server 40s")
    assert chain({"haproxy": kept}, NODE, API).waits_s == 40.0
    assert chain({"haproxy": kept}, KILL, API).waits_s < 10


def test_routers_take_over_by_the_second_priority_and_the_version() -> None:
    texts = {"keepalived": router(200, "2"), "ctl2 keepalived": router(128, "2")}
    found = chain(texts, NODE, VIP)
    assert found.longest[0].upper_s == 3 * 2 + 0.5     # of a second, in version 2
    assert found.waits_s == 7.0                        # at the client's third SYN
    newer = {name: f"global_defs {{\n vrrp_version 3\n}}\n{text}" for name, text in texts.items()}
    assert chain(newer, NODE, VIP).longest[0].upper_s == 3 * 2 + 0.5 * 2
    alone = chain({"keepalived": router(200, "2")}, NODE, VIP).longest[0]
    assert alone.upper_s == pytest.approx(6 + 255 / 256, abs=0.001)


def test_a_lowered_priority_moves_an_address_only_to_a_router_that_preempts() -> None:
    watched = "vrrp_script alive {\n interval 1\n fall 2\n weight -200\n}\n" \
        + router(200, "1").replace(" priority", " track_script {\n  alive\n }\n priority")
    texts = {"haproxy": balanced(""), "keepalived": watched, "ctl2 keepalived": router(100, "1")}
    assert chain(texts, f"{KILL} (haproxy)", VIP).standing(30) is Standing.WITHIN
    staying = {name: text.replace(" priority", " nopreempt\n priority") for name, text in texts.items()}
    assert chain(staying, f"{KILL} (haproxy)", VIP).standing(30) is Standing.UNKNOWN


def test_a_stated_target_replaces_the_default() -> None:
    files = cloud({"haproxy": balanced("inter 14s fall 2")}).files
    assert recovery_times(Cloud(files)).of(Standing.OVER)
    assert not recovery_times(Cloud(files, goal=Goal(120.0, "a person"))).of(Standing.OVER)


@given(inter=st.integers(1, 20_000), fast=st.integers(1, 20_000), fall=st.integers(1, 9),
       check=st.integers(1, 20_000))
def test_longer_settings_never_make_it_shorter(inter: int, fast: int, fall: int, check: int) -> None:
    def waits_s(inter: int, fast: int, fall: int, check: int) -> list[float]:
        texts = {"haproxy": balanced(f"inter {inter} fastinter {fast} fall {fall}", f"{check}")}
        return [chain(texts, fault, API).waits_s for fault in (NODE, KILL, HANG)]

    short = waits_s(inter, fast, fall, check)
    for longer in ((inter + 1, fast, fall, check), (inter, fast + 1, fall, check),
                   (inter, fast, fall + 1, check), (inter, fast, fall, check + 1)):
        assert all(a <= b for a, b in zip(short, waits_s(*longer), strict=True))


def test_long_groups_and_order_cycles_are_handled() -> None:
    many = "".join(f"primitive r{n} ocf:heartbeat:apache op monitor interval=5s\n" for n in range(3000))
    many += "group g " + " ".join(f"r{n}" for n in range(3000)) + "\n"
    assert len(chain({"crm": many}, NODE, "g").longest) == 2 + 3000
    back = "".join(f"order o{n} inf: r{n + 1} r{n}\n" for n in range(2999)) + "order last inf: r0 r2999\n"
    assert chain({"crm": many + back}, NODE, "g").longest


def test_it_is_shown_with_every_value_and_its_place() -> None:
    screen = io.StringIO()
    found = recovery_times(cloud({"keepalived": router(200, "1"), "ctl2 keepalived": router(100, "1")}))
    show_recovery_times(Console(file=screen, markup=False, highlight=False, soft_wrap=True), found)
    assert screen.getvalue().splitlines()[:7] == [
        "node power loss or link cut: VIP 10.0.0.9: up to 7 s: within the target",
        TAKEN,
        "               advert_int 1 s  ctl1/etc/keepalived/keepalived.conf:3",
        "               priority 100  ctl2/etc/keepalived/keepalived.conf:2",
        "      3.391 s  the client retransmits its SYN = at 1, 3, 7, ... s; the first after 3.609 s",
        "process kill (keepalived): VIP 10.0.0.9: up to 7 s: within the target",
        TAKEN]
    assert "target 30 s (the default; set it with --recover-within or a cluster file); 2 chains: 2 within" \
        in screen.getvalue()


def test_the_command_gives_json_and_an_exit_code(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "haproxy.cfg"
    path.write_text(balanced("inter 14s fall 2"))
    assert cli.run(["audit", str(path), "--timing", "--json"]) == 1
    said = json.loads(capsys.readouterr().out)
    assert (said["goal_s"], said["stated"]) == (30.0, "")
    (killed,) = (each for each in said["chains"] if each["fault"] == KILL)
    assert killed["at_most_s"] == 28.0
    assert {"name": "inter", "value": 14.0, "unit": "s", "file": str(path), "line": 7, "default": ""} \
        in killed["routes"][0][0]["values"]
    assert cli.run(["audit", str(path), "--timing", "--recover-within", "2m"]) == 0
    assert "target 120 s (--recover-within)" in capsys.readouterr().out
    assert cli.run(["audit", str(path), "--timing", "--recover-within", "2"]) == 1
    assert "--recover-within 2: " in capsys.readouterr().err


def test_a_cluster_file_states_the_target(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.run(["audit", str(EXAMPLES / "three-controllers.yaml"), "--timing"]) == 0
    assert "target 5 s (recovery.recover_within of " in capsys.readouterr().out
