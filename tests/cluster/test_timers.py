"""The derivation of timers, and the overrides that it accepts and refuses."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fournines.cluster.timers import (
    NAMES,
    Timers,
    Unit,
    derive,
    explain,
    explain_chains,
    smallest_target_s,
    tolerated_stalls,
)
from fournines.cluster.timers.formulas import FIRST_SYN_S
from fournines.cluster.timers.kernel import silent_peer_s, unanswered_syn_s
from fournines.cluster.timers.waits import found_idle, given_up_by_kernel, marked_down
from fournines.cluster.topology import Cluster, Network, Node, Recovery, Vip
from fournines.errors import ClusterFileError

GOLDEN = Path(__file__).parent / "golden"
LAYERS = ("host", "database", "messaging", "cache", "loadbalancer", "images", "api")
TARGETS = st.integers(min_value=340, max_value=60_000).map(lambda hundredths: hundredths / 100)


def cluster(recover_within_s: float = 5.0, *, controllers: int = 3, layers: tuple[str, ...] = LAYERS,
            **overrides: str) -> Cluster:
    """A cluster file's worth of topology; override names are written with __ for the dot."""
    nodes = tuple(Node(f"ctl{number}", {"management": IPv4Address(f"192.168.42.{10 + number}")})
                  for number in range(1, controllers + 1))
    networks = {name: Network(name, IPv4Network(cidr), "", None)
                for name, cidr in (("management", "192.168.42.0/24"), ("replication", "10.0.42.0/24"))}
    return Cluster(
        name="demo", release="zed", distro="debian-12", recovery=Recovery(recover_within_s),
        networks=networks,
        vips={"internal": Vip("internal", IPv4Address("192.168.42.101"), "management")}, nodes=nodes,
        layers={name: {} for name in layers},
        overrides={name.replace("__", "."): text for name, text in overrides.items()})


def refusal(wrong: Cluster) -> list[str]:
    with pytest.raises(ClusterFileError) as caught:
        derive(wrong)
    return [str(finding) for finding in caught.value.findings]


def test_a_5s_target_gives_the_measured_values() -> None:
    timers = derive(cluster(5))
    assert timers.ms("vrrp.advert_int") == 250
    assert [timers.ms(f"galera.{name}") for name in (
        "suspect_timeout", "inactive_timeout", "keepalive_period", "inactive_check_period", "install_timeout",
    )] == [1500, 3000, 300, 300, 3000]
    assert (timers.ms("haproxy.database.inter"), timers.ms("haproxy.database.check")) == (300, 500)
    assert (timers.ms("haproxy.api.inter"), timers.ms("haproxy.api.check")) == (1000, 1000)
    assert timers.count("tcp.retries2") == 8
    assert timers.seconds("rabbitmq.net_ticktime") == 3


@pytest.mark.parametrize("target_verdict", [5, 30])
def test_the_explanation_matches_the_golden_file(
        target_verdict: int, as_recorded: Callable[[Path, str], None]) -> None:
    timers = derive(cluster(target_verdict))
    lines = [f"{row.name} = {row.value}\n    {row.formula}\n    {row.because}\n    [{row.source}]"
             for row in explain(timers)]
    lines += [f"{row.name}: {row.lower} to {row.upper}\n    {row.waits}" for row in explain_chains(timers)]
    as_recorded(GOLDEN / f"timers-{target_verdict}s.txt", "\n".join(lines) + "\n")


@given(TARGETS)
@settings(max_examples=300, deadline=None)
def test_every_single_failure_ends_within_the_target(target_verdict: float) -> None:
    timers = derive(cluster(target_verdict))
    assert {chain.name: chain.upper_s for chain in timers.chains if chain.upper_s > target_verdict} == {}
    assert all(chain.lower_s <= chain.upper_s for chain in timers.chains)
    assert timers.warnings == ()


@given(TARGETS, TARGETS)
@settings(max_examples=300, deadline=None)
def test_a_longer_target_never_shortens_a_timer_or_a_chain(one: float, other: float) -> None:
    short, long = derive(cluster(min(one, other))), derive(cluster(max(one, other)))
    spans = ("tcp.keepalive_probes", "tcp.sql_keepalive_probes")   # fewer probes span the same time
    assert [name for name in NAMES if long[name].value < short[name].value and name not in spans] == []
    both = zip(short.chains, long.chains, strict=True)
    assert [one.name for one, other in both if other.upper_s < one.upper_s - 1e-9] == []


@given(TARGETS)
@settings(max_examples=200, deadline=None)
def test_half_a_second_without_cpu_is_no_failure(target_verdict: float) -> None:
    """Except for a Keepalived that stalls alone: the quorum daemon must act half an advert before the peers.
    """
    assert [stall for stall in tolerated_stalls(derive(cluster(target_verdict)))
            if stall.seconds < (0.375 if stall.process == "keepalived alone" else 0.5)] == []


def test_a_member_of_galera_stalls_no_longer_than_its_peers_keep_their_links() -> None:
    (stall,) = [each for each in tolerated_stalls(derive(cluster(5))) if each.detector == "Galera peers"]
    assert stall.seconds == 0.7   # gmcast.peer_timeout is 1 s, and the last message may be 0.3 s old


@given(TARGETS)
@settings(max_examples=200, deadline=None)
def test_a_lost_syn_is_retransmitted_before_the_sql_connect_times_out(target_verdict: float) -> None:
    assert derive(cluster(target_verdict)).seconds("oslo.db.connect_timeout") > FIRST_SYN_S


@given(TARGETS)
@settings(max_examples=200, deadline=None)
def test_values_have_the_granularity_of_their_components(target_verdict: float) -> None:
    timers = derive(cluster(target_verdict))
    whole = ("rabbitmq.net_ticktime", "rabbitmq.heartbeat", "tcp.keepalive_time", "tcp.keepalive_interval",
             "vrrp.check_interval", "vrrp.check_timeout", "images.ping_timeout", "oslo.db.connect_timeout",
             "oslo.messaging.heartbeat_timeout", "oslo.cache.dead_retry", "oslo.cache.socket_timeout")
    assert [name for name in whole if timers.seconds(name) != int(timers.seconds(name))] == []
    centiseconds = timers.seconds("vrrp.advert_int") * 100
    assert centiseconds == pytest.approx(round(centiseconds))
    durations = [name for name in NAMES if timers[name].unit is Unit.SECONDS]
    assert [name for name in durations if timers.ms(name) != pytest.approx(timers.seconds(name) * 1000)] == []


@given(TARGETS)
@settings(max_examples=200, deadline=None)
def test_cache_clients_wait_until_haproxy_has_left_a_hung_memcached(target_verdict: float) -> None:
    timers = derive(cluster(target_verdict))
    assert timers.seconds("oslo.cache.socket_timeout") > marked_down(timers, "cache", "hung").upper_s


@given(TARGETS)
@settings(max_examples=100, deadline=None)
def test_no_target_cuts_slow_work(target_verdict: float) -> None:
    timers = derive(cluster(target_verdict))
    waits = ("haproxy.api.client", "haproxy.api.server", "haproxy.queue", "oslo.db.read_timeout")
    assert [name for name in waits if timers.seconds(name) < 300] == []
    assert min(found_idle(timers).upper_s, given_up_by_kernel(timers).upper_s) >= 100
    assert timers.seconds("oslo.auth.http_timeout") >= 20


@given(TARGETS.filter(lambda target_verdict: target_verdict >= 9))
@settings(max_examples=100, deadline=None)
def test_the_broker_drops_consumers_of_a_lost_node_within_the_target(target_verdict: float) -> None:
    assert 3 * derive(cluster(target_verdict)).seconds("oslo.messaging.heartbeat_timeout") <= target_verdict


def test_a_long_target_gives_the_vendors_defaults() -> None:
    timers = derive(cluster(600))
    assert timers.seconds("galera.suspect_timeout") == 5
    assert timers.seconds("galera.inactive_timeout") == 10
    assert timers.seconds("vrrp.advert_int") == 1
    assert timers.seconds("rabbitmq.net_ticktime") == 60
    assert timers.seconds("oslo.messaging.heartbeat_timeout") == 60
    assert timers.seconds("images.ping_timeout") == 42
    assert timers.seconds("images.heal_interval") == 600


def test_an_impossible_target_names_the_limit_and_the_smallest_target() -> None:
    with pytest.raises(ClusterFileError) as caught:
        derive(cluster(2))
    (finding,) = caught.value.findings
    assert finding.where == "recovery.recover_within"
    assert finding.remedy == "write at least 3.4s"
    assert "rabbitmq.net_ticktime" in finding.detail


def test_the_smallest_target_is_met_and_depends_on_the_layers() -> None:
    assert smallest_target_s(cluster(0.5)) == 3.4
    database = cluster(0.5, layers=("database",))
    least = smallest_target_s(database)
    assert least < 3
    derive(replace(database, recovery=Recovery(least)))
    assert refusal(replace(database, recovery=Recovery(round(least - 0.1, 1))))


def test_layers_that_the_cluster_lacks_have_no_chains() -> None:
    two = ("database", "cache")
    assert {chain.layer for chain in derive(cluster(layers=two)).chains} == set(two)


def test_an_override_is_marked_and_followed_by_what_depends_on_it() -> None:
    timers = derive(cluster(30, galera__suspect_timeout="2s"))
    suspect = timers["galera.suspect_timeout"]
    assert suspect.overridden
    assert suspect.formula.startswith("set by the operator; would be 0.3 x backends.recover_within")
    assert timers.ms("galera.keepalive_period") == 400
    assert not timers["galera.keepalive_period"].overridden


def test_an_override_that_misses_the_target_warns_with_chain_and_excess() -> None:
    timers = derive(cluster(5, galera__suspect_timeout="4s"))
    assert ("galera.suspect_timeout misses the recovery target: recovery after replication cut: SQL standing "
            "connection may take 5.4 s, 400 ms more than recover_within 5 s"
            ) in [item.summary for item in timers.warnings]
    assert {item.where for item in timers.warnings} == {"overrides.galera.suspect_timeout"}


@pytest.mark.parametrize(("overrides", "said"), [
    ({"galera.suspect_timout": "2s"}, "is not a timer: did you mean galera.suspect_timeout?"),
    ({"zzz": "2s"}, "is not a timer: fournines render --explain lists them all"),
    ({"galera.suspect_timeout": "2"}, "write 2s for seconds"),
    ({"haproxy.api.fall": "3s"}, "is a count: write a whole number without a unit"),
    ({"rabbitmq.net_ticktime": "2500ms"}, "is 2500ms, but takes only whole seconds: write 2s"),
    ({"vrrp.advert_int": "255ms"}, "takes only multiples of 10 ms: write 0.25s"),
    ({"tcp.keepalive_time": "0s"}, "write at least 1s"),
    ({"images.heal_interval": "4s"}, "write at least 5s"),
    ({"galera.keepalive_period": "1s"}, "has to be at most 0.33 x galera.suspect_timeout"),
    ({"galera.inactive_check_period": "1s"}, "has to be at most 0.5 x galera.suspect_timeout"),
    ({"galera.inactive_timeout": "1s"}, "galera.suspect_timeout is 1.5 s, but has to be at most"),
    ({"galera.install_timeout": "4s"}, "has to be at most galera.inactive_timeout = 3 s"),
    ({"galera.join_retrans_period": "600ms"}, "has to be at most 0.33 x galera.suspect_timeout"),
    ({"vrrp.advert_int": "41s"}, "has to be at most 40.95 s"),
    ({"vrrp.first_priority": "255"}, "have to stay between 1 and 254"),
    ({"vrrp.priority_step": "200"}, "run from 250 to -150"),
    ({"vrrp.watchdog_witnessed": "1s"}, "has to be at most 0.5 x vrrp.watchdog_witnessed = 500 ms"),
    ({"vrrp.watchdog": "1s"}, "has to be at most 0.5 x vrrp.watchdog = 500 ms"),
])
def test_an_unusable_override_is_refused(overrides: dict[str, str], said: str) -> None:
    found = refusal(replace(cluster(), overrides=overrides))
    assert any(said in line for line in found), found


@pytest.mark.parametrize(("overrides", "said"), [
    ({"haproxy.api.check": "2s"}, "should be below haproxy.api.inter x haproxy.api.fall = 2 s"),
    ({"haproxy.api.fastinter": "2s"}, "should be at most haproxy.api.inter"),
    ({"vrrp.check_timeout": "2s"}, "should be at most vrrp.check_interval"),
    ({"oslo.db.recycle": "8h"}, "should be below haproxy.tunnel.server"),
    ({"tcp.retries2": "2"}, "gives the connection up after 3.36 s"),
    ({"tcp.keepalive_probes": "3"}, "gives the connection up after 4 s"),
    ({"oslo.auth.http_timeout": "4s"}, "gives up its request to Keystone after 4 s"),
    ({"galera.silence": "1500ms"}, "should be below galera.suspect_timeout"),
    ({"pacemaker.write_within": "60s"}, "should be below pacemaker.operation_timeout"),
])
def test_an_override_that_only_works_badly_is_a_warning(overrides: dict[str, str], said: str) -> None:
    warnings = derive(replace(cluster(), overrides=overrides)).warnings
    assert any(said in warning.summary for warning in warnings), warnings


def test_all_problems_are_reported_at_once() -> None:
    three = {"nonsense": "1s", "tcp.retries2": "x", "vrrp.first_priority": "300"}
    assert len(refusal(replace(cluster(1), overrides=three))) == 4


def test_overrides_may_meet_a_target_that_the_floors_do_not() -> None:
    assert refusal(cluster(3.2, layers=("messaging",)))
    tight = derive(cluster(3.2, layers=("messaging",), rabbitmq__net_ticktime="1s"))
    assert tight.warnings == ()


def test_priorities_fit_any_number_of_controllers() -> None:
    timers = derive(cluster(controllers=60))
    assert timers.count("vrrp.first_priority") - 59 * timers.count("vrrp.priority_step") >= 1


def test_the_kernels_formulas() -> None:
    assert [silent_peer_s(count) for count in (2, 8, 15)] == [3.36, 215.04, 1055.04]
    assert [unanswered_syn_s(count) for count in (1, 6)] == [3.0, 127.0]


def test_a_duration_is_not_a_count() -> None:
    timers: Timers = derive(cluster())
    with pytest.raises(TypeError, match="is a count"):
        timers.seconds("tcp.retries2")
    with pytest.raises(TypeError, match="is a duration"):
        timers.count("vrrp.advert_int")


def test_two_members_need_no_time_to_agree() -> None:
    """More members need 1.2 times the token timeout, which is Corosync's default."""
    layers = ("host", "membership")
    assert [derive(cluster(30, controllers=count, layers=layers)).ms("corosync.consensus")
            for count in (2, 3)] == [600, 3600]
    slow = derive(cluster(60, controllers=2, layers=layers, corosync__token="20s"))
    assert slow.ms("corosync.consensus") == 2000


def test_less_than_the_token_is_enough_for_two_and_too_little_for_three() -> None:
    layers, consensus = ("host", "membership"), {"corosync__consensus": "600ms"}
    assert not derive(cluster(30, controllers=2, layers=layers, **consensus)).warnings
    (finding,) = derive(cluster(30, controllers=3, layers=layers, **consensus)).warnings
    assert finding.summary.endswith("should be at most 0.83 x corosync.consensus = 500 ms")
    (refused,) = refusal(cluster(30, controllers=2, layers=layers, corosync__consensus="40ms"))
    assert refused.endswith("corosync.consensus is 40ms: write at least 0.05s")


@given(TARGETS.filter(lambda target_verdict: target_verdict >= 20), st.sampled_from((2, 3)))
def test_drbd_detects_a_lost_peer_no_later_than_corosync(target_verdict: float, controllers: int) -> None:
    """DRBD refuses a promotion while it is connected to a primary. It pings after one to two intervals of
    whole seconds. Below a 30 s target two may be too long, but by less than fencing takes."""
    timers = derive(cluster(target_verdict, controllers=controllers,
                            layers=("host", "membership", "storage")))
    interval_s, answer_s = timers.seconds("drbd.ping_interval"), timers.seconds("drbd.ping_timeout")
    corosync_s = timers.seconds("corosync.token") + timers.seconds("corosync.consensus")
    assert interval_s + answer_s <= corosync_s
    assert 2 * interval_s + answer_s <= corosync_s + (1 if target_verdict < 30 else 0)


def arbitrated(recover_within_s: float, **overrides: str) -> Cluster:
    """Two nodes and an arbitrator."""
    pair = cluster(recover_within_s, controllers=2, layers=("host", "membership"), **overrides)
    alone = Node("arbiter", {"management": IPv4Address("192.168.42.20")}, arbitrator=True)
    return replace(pair, nodes=(*pair.nodes, alone))


@given(TARGETS.filter(lambda target_verdict: target_verdict >= 15))
def test_an_arbitrator_is_never_waited_for(target_verdict: float) -> None:
    """It drops a silent member no later than the others, and its heartbeat is at least its minimum of 1 s."""
    timers = derive(arbitrated(target_verdict))
    timeout = timers.seconds("corosync.device_timeout")
    assert 1.2 * timeout <= timers.seconds("corosync.token") + timers.seconds("corosync.consensus")
    assert 0.8 * timeout >= 1
    decided = timers.seconds("corosync.device_sync_timeout")
    assert 1.2 * timeout < decided < timers.seconds("sbd.watchdog_timeout")
    assert timers.seconds("pacemaker.fence_delay") == 0


def test_an_arbitrator_that_is_waited_for_is_a_part_of_the_bound() -> None:
    slow = derive(arbitrated(30, corosync__device_timeout="10s", corosync__device_sync_timeout="30s"))
    (chain,) = [each for each in slow.chains if each.name == "node power loss: address of Pacemaker"]
    (term,) = [each for each in chain.terms if each.timers == ("corosync.device_timeout",)]
    assert term.upper_s == pytest.approx(12 - 3.6 + 0.5)   # 1.2 x 10 s, of which token and consensus are over


def test_an_arbitrator_that_has_no_time_to_decide_is_a_warning() -> None:
    hasty = derive(arbitrated(30, corosync__device_sync_timeout="3s"))
    (finding,) = hasty.warnings
    assert finding.summary == ("corosync.device_timeout is 2.88 s, but should be at most 0.83 x "
                               "corosync.device_sync_timeout = 2.5 s")


def test_an_external_arbitrator_in_a_recorded_run_counts() -> None:
    """The layers of a recorded run are plain data."""
    pair = cluster(30, controllers=2)
    assert replace(pair, layers={"membership": {"arbitrator": "192.0.2.10"}}).arbitrated
    assert not replace(pair, layers={"membership": {"arbitrator": ""}}).arbitrated
