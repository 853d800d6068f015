"""RabbitMQ starts in time, or its watchdog restarts it."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from fournines.blueprint.requests import Failed
from fournines.drills.faults import memory_limit
from fournines.layers.rabbitmq import health
from fournines.layers.rabbitmq.artifacts import BROKER_UNIT, CHECKPOINT_ENTRIES, WATCHDOG_UNIT, query_address
from fournines.on_node.rabbitmq import broker_guard
from fournines.on_node.rabbitmq.restart_reasons import PARTITIONED_S, Reason
from fournines.operations.context import open_cluster
from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.on_lab("controllers", area="controllers-brokers"),
              pytest.mark.only_on(*ONE_PER_DEBIAN)]
HALF_DELETE = """
{new, Q} = rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"NAME">>), true, false,
                                   [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"test">>),
ra:delete_cluster([{element(1, amqqueue:get_pid(Q)), Node} || Node <- rabbit_nodes:all()]).
"""
DECLARE_KEPT = """
rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"kept">>), true, false,
                        [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"test">>).
"""
QUERY_KEPT = """
Reply = ra:consistent_query({'%2F_kept', node()}, fun erlang:is_tuple/1, 2000),
io:format("~s", [element(1, Reply)]).
"""
PUBLISH = """
Exchange = rabbit_misc:r(<<"/">>, exchange, <<>>),
Content = rabbit_basic:build_content(rabbit_basic:properties([]), <<"kept">>),
case erlang:function_exported(rabbit_basic, publish, 4) of
    true -> rabbit_basic:publish(Exchange, <<"only here">>, [], <<"kept">>);
    false -> {ok, Message} = mc_amqpl:message(Exchange, <<"only here">>, Content),
             rabbit_queue_type:publish_at_most_once(Exchange, Message)
end.
"""
DECLARE_CONSUMED = """
rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"consumed">>), true, false,
                        [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"test">>).
"""
PASS_TEN_MESSAGES = """
{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"consumed">>)),
Exchange = rabbit_misc:r(<<"/">>, exchange, <<>>),
Content = rabbit_basic:build_content(rabbit_basic:properties([]), binary:copy(<<"x">>, 10000)),
{ok, Message} = mc_amqpl:message(Exchange, <<"consumed">>, Content),
Take = fun Take() -> timer:sleep(100),
                     case rabbit_amqqueue:basic_get(Q, true, 0, <<"test">>, rabbit_queue_type:init()) of
                         {empty, _} -> Take();
                         {ok, _, _, _} -> ok
                     end end,
Pass = fun(_) -> ok = rabbit_queue_type:publish_at_most_once(Exchange, Message), Take() end,
lists:foreach(Pass, lists:seq(1, 10)).
"""
LOG_OF_CONSUMED = """
{ok, #{log := #{first_index := First, last_index := Last}}, _} = ra:member_overview({'%2F_consumed', node()}),
io:format("~b ~b", [First, Last]).
"""


def address_of(plane: ControlPlane, node: str) -> str:
    cluster = open_cluster(plane.file).cluster
    return query_address(cluster, cluster.node(node))


def evaluate(plane: ControlPlane, node: str, expressions: str) -> str:
    return on(plane.lab, node, *memory_limit.asked(address_of(plane, node), expressions))


def unit_state(plane: ControlPlane, node: str) -> str:
    return on(plane.lab, node, "systemctl", "show", "--value", "-p", "ActiveState", BROKER_UNIT)


def logs_from_now(plane: ControlPlane, node: str, message: str) -> Callable[[], bool]:
    """A check of whether the node's watchdog has logged the message since this call."""
    since = f"--since=@{time.time():.0f}"   # nodes have the lab host's time
    return lambda: message in on(plane.lab, node, "journalctl", f"--unit={WATCHDOG_UNIT}", since)


@pytest.mark.only_on("zed")
def test_erlang_preloads_all_code_before_rabbitmq_starts(plane: ControlPlane) -> None:
    """Without that, it starts twice as slowly."""
    loaded = on(plane.lab, "ctl1", "sh", "-c", r"""
        broker=$(systemctl show --property=MainPID --value rabbitmq-server)
        its() { tr '\0' '\n' < /proc/$broker/environ | sed -n "s/^$1=//p"; }
        export ERL_AFLAGS="$(its ERL_AFLAGS)" ERL_LIBS="$(its ERL_LIBS)"
        erl -boot start_sasl -noinput -eval 'io:format("~b", [length(code:all_loaded())]), halt().'""")
    assert int(loaded) > 800   # an Erlang that has just started has about 100


def test_the_watchdog_kills_a_broker_that_never_finishes_starting(plane: ControlPlane) -> None:
    """As after some partitions, Erlang's global name server does not answer."""
    acted = logs_from_now(plane, "ctl3", Reason.SYNCHRONIZING.value)
    on(plane.lab, "ctl3", "rabbitmqctl", "eval",
       "rabbit:stop(), sys:suspend(global_name_server), spawn(fun() -> rabbit:start() end).")
    eventually(acted, "its watchdog acts")
    plane.wait_healthy()


def test_the_watchdog_kills_a_broker_that_gets_no_tables_from_its_peers(
        plane: ControlPlane) -> None:
    """Seen once after packet loss. Here a peer holds a table lock for as long as this broker lives."""
    acted = logs_from_now(plane, "ctl3", Reason.WITHOUT_TABLES.value)
    on(plane.lab, "ctl3", "rabbitmqctl", "stop_app")
    on(plane.lab, "ctl1", "rabbitmqctl", "eval", """
        Keep = fun() -> mnesia:write_lock_table(rabbit_durable_queue), monitor_node(rabbit@ctl3, true),
                        receive {nodedown, _} -> ok end end,
        spawn(fun() -> mnesia:transaction(Keep) end).""")
    on(plane.lab, "ctl3", "rabbitmqctl", "eval", "spawn(fun() -> rabbit:start() end).")
    eventually(acted, "its watchdog acts")
    plane.wait_healthy()


def test_a_broker_whose_start_has_failed_is_restarted_and_one_that_was_stopped_is_not(
        plane: ControlPlane) -> None:
    acted = logs_from_now(plane, "ctl3", Reason.START_FAILED.value)
    main_pid = ("systemctl", "show", "--property=MainPID", BROKER_UNIT)
    before = on(plane.lab, "ctl3", *main_pid)
    on(plane.lab, "ctl3", "rabbitmqctl", "stop_app")
    time.sleep(3 * open_cluster(plane.file).timers.seconds("rabbitmq.net_ticktime"))   # three polls
    assert on(plane.lab, "ctl3", *main_pid) == before
    on(plane.lab, "ctl3", "rabbitmqctl", "eval",   # the start fails, because its supervisor's name is taken
       "spawn(fun() -> register(rabbit_sup, self()), catch rabbit:start() end).")
    eventually(acted, "its watchdog acts")
    plane.wait_healthy()


def test_a_broker_low_on_disk_is_stopped_until_there_is_room(
        plane: ControlPlane) -> None:
    """Nodes share the host's disk, so the test raises the limit above the free space and lowers it again."""
    on(plane.lab, "ctl3", "rabbitmqctl", "set_disk_free_limit", str(1 << 60))
    eventually(lambda: unit_state(plane, "ctl3") in ("inactive", "failed"), "its watchdog has stopped it")
    assert on(plane.lab, "ctl1", "rabbitmqctl", "eval", "rabbit_alarm:get_alarms().").strip() == "[]"
    on(plane.lab, "ctl3", "sh", "-c", f"echo 1 > {broker_guard.SHORT}")
    plane.wait_healthy()


def test_a_broker_low_on_memory_restarts_unless_it_has_unreplicated_messages(
        plane: ControlPlane) -> None:
    ask = partial(evaluate, plane, "ctl3")
    acted = logs_from_now(plane, "ctl3", Reason.MEMORY_ALARM.value)
    name = 'rabbit_misc:r(<<"/">>, queue, <<"only here">>)'
    ask(f'rabbit_amqqueue:declare({name}, false, false, [{{<<"x-queue-type">>, longstr, <<"classic">>}}], '
        'none, <<"test">>).')
    ask(PUBLISH)
    ask(memory_limit.RAISE)
    time.sleep(4 * open_cluster(plane.file).timers.seconds("rabbitmq.net_ticktime"))
    assert (ask(memory_limit.PROBE), acted()) == ("true", False)
    ask(memory_limit.CLEAR)
    eventually(lambda: ask(memory_limit.PROBE) == "false", "the alarm is over")
    ask(f'{{ok, Q}} = rabbit_amqqueue:lookup({name}), rabbit_amqqueue:delete(Q, false, false, <<"test">>).')
    ask(memory_limit.RAISE)
    eventually(acted, "its watchdog acts")
    plane.wait_healthy()


@pytest.mark.only_on("zed")
def test_a_channel_opened_before_an_election_works_after_it(plane: ControlPlane) -> None:
    """Unpatched RabbitMQ nacks all its messages until the old leader returns."""
    cluster = open_cluster(plane.file).cluster
    script = Path(__file__).with_name("first_message_on_node.py").read_text()
    try:
        heard = on(plane.lab, "ctl3", "python3", "-c", script, str(cluster.node("ctl3").management),
                   str(cluster.node("ctl1").management), "rabbit@ctl2")
    finally:
        on(plane.lab, "ctl3", "systemctl", "start", "--no-block", BROKER_UNIT)
    assert heard.split() == ["nacked", "confirmed"]
    plane.wait_healthy()


def test_a_past_partition_is_cleared_once_no_other_broker_is_leaving(plane: ControlPlane) -> None:
    """Mnesia reports a partition when two brokers reconnect, and RabbitMQ keeps that report."""
    acted = logs_from_now(plane, "ctl2", Reason.WAS_PARTITIONED.value)
    noted = "rabbit_node_monitor:partitions()."
    assert on(plane.lab, "ctl3", "rabbitmqctl", "eval", broker_guard.TURN).startswith("true")
    on(plane.lab, "ctl2", "rabbitmqctl", "eval", "rabbit_node_monitor ! {mnesia_system_event, "
       "{inconsistent_database, running_partitioned_network, 'rabbit@ctl1'}}.")
    assert "rabbit@ctl1" in on(plane.lab, "ctl2", "rabbitmqctl", "eval", noted)
    time.sleep(2 * PARTITIONED_S)
    assert not acted()
    on(plane.lab, "ctl3", "rabbitmqctl", "eval", "persistent_term:erase(fournines_leaving).")
    eventually(acted, "its watchdog acts")
    plane.wait_healthy()
    assert on(plane.lab, "ctl2", "rabbitmqctl", "eval", noted).strip() == "[]"


@pytest.mark.parametrize(("away_ms", "silent"), [(500, False), (5000, True)])
async def test_a_replica_that_is_away_briefly_is_not_reported(plane: ControlPlane, away_ms: int,
                                                              silent: bool) -> None:
    """Every new queue has no replica for a moment, which must not trigger a plan."""
    on(plane.lab, "ctl1", "rabbitmqctl", "eval", """rabbit_amqqueue:declare(
        rabbit_misc:r(<<"/">>, queue, <<"looked at">>), true, false,
        [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"test">>).""")
    away = ("Away = ets:tab2list(ra_state), ets:delete_all_objects(ra_state), "
            f"spawn(fun() -> timer:sleep({away_ms}), ets:insert(ra_state, Away) end),\n")
    asking = health.asking(address_of(plane, "ctl1"))
    node = PipeNode(CommandTransport("ctl1", plane.lab.machine("ctl1").enter_argv()))
    (reply,) = await node.ask([replace(asking, stdin=away + asking.stdin)])
    await node.close()
    assert not isinstance(reply, Failed), reply
    assert ("/ looked at" in health.parse_broker(reply).silent) is silent
    plane.wait_healthy()
    on(plane.lab, "ctl1", "rabbitmqctl", "delete_queue", "looked at")


def test_in_a_partial_partition_the_higher_priority_broker_continues(plane: ControlPlane) -> None:
    """RabbitMQ pauses both. No clients run, because on a saturated host a broker takes minutes to start."""
    evaluate(plane, "ctl3", DECLARE_KEPT)
    acted = logs_from_now(plane, "ctl1", Reason.OUTRANKS.value)
    peer = open_cluster(plane.file).cluster.node("ctl2").replication
    on(plane.lab, "ctl1", "nft", "add table ip test;",
       "add chain ip test incoming { type filter hook input priority 0; };",
       f"add rule ip test incoming ip saddr {peer} drop")
    try:
        eventually(acted, "its watchdog acts")
        eventually(lambda: unit_state(plane, "ctl1") != "active", "it restarts")
        eventually(lambda: unit_state(plane, "ctl1") == "active", "it has started", 300)
        eventually(lambda: evaluate(plane, "ctl1", QUERY_KEPT) == "ok", "the queue has a majority")
        assert evaluate(plane, "ctl2", 'io:format("~s", [rabbit_boot_state:get()]).') == "stopped"
    finally:
        on(plane.lab, "ctl1", "nft", "delete table ip test")
    plane.wait_healthy()
    on(plane.lab, "ctl1", "rabbitmqctl", "delete_queue", "kept")


def test_a_partial_partition_loses_no_message(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "partial-partition", "--watch", "45s", "--json")
    assert said.out, said.err
    (published,) = [row for row in said.data["rows"] if row["path"] == "AMQP publish"]
    assert published["lost"] == 0
    plane.wait_healthy()


@pytest.mark.only_on("2026.2")
def test_the_watchdog_deletes_a_reply_queue_that_has_lost_its_replicas(plane: ControlPlane) -> None:
    """That is what an expiry during a broker's outage leaves. Another client's queue is not touched."""
    def queues() -> set[str]:
        return set(on(plane.lab, "ctl1", "rabbitmqctl", "--silent", "list_queues", "name").split())

    names = ("reply_half_deleted", "billing_half_deleted")
    is_deleted = logs_from_now(plane, "ctl1", names[0])
    for name in names:
        on(plane.lab, "ctl1", "rabbitmqctl", "eval", HALF_DELETE.replace("NAME", name))
    try:
        eventually(lambda: is_deleted() and names[0] not in queues(), "it is deleted", 300)
        assert names[1] in queues()
    finally:
        on(plane.lab, "ctl1", "rabbitmqctl", "delete_queue", names[1])


@pytest.mark.only_on("2026.2")
def test_a_consumed_queue_keeps_a_short_log(plane: ControlPlane) -> None:
    """With RabbitMQ 4.0.5's defaults, every replica would keep all of these entries."""
    evaluate(plane, "ctl1", DECLARE_CONSUMED)
    try:
        for _ in range(40):
            evaluate(plane, "ctl1", PASS_TEN_MESSAGES)
        for node in ("ctl1", "ctl2", "ctl3"):
            first, last = map(int, evaluate(plane, node, LOG_OF_CONSUMED).split())
            assert last > 10 * CHECKPOINT_ENTRIES, node
            assert last - first < 3 * CHECKPOINT_ENTRIES, node
    finally:
        on(plane.lab, "ctl1", "rabbitmqctl", "delete_queue", "consumed")
