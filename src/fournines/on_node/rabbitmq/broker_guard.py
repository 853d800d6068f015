#!/usr/bin/python3
"""Watchdog that restarts or stops this node's broker in states that RabbitMQ does not leave by itself.

    broker_guard.py ADDRESS:PORT POLL_S BROKER MEMBER...

Serving in a minority. The other brokers declare a frozen or starved node down after net_ticktime. When it
wakes, RabbitMQ sees its peers before it has counted itself as a minority, so it does not pause and keeps
serving its side of a partitioned Mnesia. A restart makes it rejoin. It is not restarted if it reaches other
brokers and none of them serves, because it is then the last one serving.

Partial partition. Two brokers that cannot reach each other, while a third reaches both, both pause until the
entire cluster is connected. That leaves the third without a majority. The one that comes first among the
MEMBERs has priority: it is restarted and joins the third. The other stays paused.

Stuck boot. After a pause, a broker synchronizes Erlang's ``global`` names and locks, which can hang forever.
RabbitMQ's workaround sends messages that Erlang 25.1 and later do not understand (rabbitmq-server pull
request 5438, fixed in 3.11). Such a broker is killed. So is a broker that waits for Mnesia tables while a
majority serves, and one whose start after a pause has failed: its VM keeps running, so systemd does not
notice.

Unhealed partition. Under packet loss, two brokers can disconnect briefly while both reach the third, and none
pauses. Their databases stay split, so each misses what the other declares. Or they reconnect, and
``rabbitmqctl cluster_status`` shows a stale partition until a broker stops. Once all brokers serve, those
that stayed partitioned are restarted one at a time. A partition from a broker that serves in a minority does
not count: that broker is about to be restarted, and the others must stay up.

Resource alarms. A disk alarm on one broker blocks publishers on all. If all serve and the others have plenty
of space, the broker is stopped, which clears the alarm, and is started when it has space again. If their
disks are filling too, messages are the cause and blocking publishers is correct. A memory alarm is handled by
a restart, unless the broker holds unreplicated messages or the last restart did not help.

Half-deleted queues. An unused reply or fanout queue expires after 30 minutes. If a broker is away then, the
queue's record can outlast its replicas, and stays down for good. Once all brokers serve, the first
deletes it.

Lost consumers. A busy broker may take too long to create a quorum queue, and then deletes it again. A client
that has reconnected meanwhile and consumes from it is not told, and never gets a reply again. Its connection
is closed, so that it declares the queue anew.

Degraded node. While the other controllers find this one slow or lossy, its broker is in maintenance mode, so
that its clients and queue leaders move. It enters that mode only while another broker serves.

Installed as /usr/lib/fournines/broker_guard.py, beside its Erlang files. Standard library only.
"""

from __future__ import annotations

import json
import shutil
import sys
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path

from fournines.on_node.lib import commands, daemon, degraded, files
from fournines.on_node.lib.daemon import UnitStatus, log
from fournines.on_node.lib.drained import DRAINED

UNIT = "rabbitmq-server.service"
STATE, QUEUES, CONSUMERS = "the broker's state", "the broker's queues", "the broker's consumers"
KILL = ("kill", "--signal=KILL", "--kill-who=all")
CONFIRMATIONS = 2   # a single poll may come just before a minority pauses or the others reconnect
SOONER = 1 / 3   # of the interval, while publishers are blocked: two full polls exceed the recovery target
HUNG_S = 30   # RabbitMQ's own workaround starts after 20 s; normally the wait is brief
PARTITIONED_S = 10  # RabbitMQ may pause or restart a broker by itself, which clears the partition
AWAY_S = 180  # a higher-priority broker is unreachable while it restarts, which can take minutes
ASK_TIMEOUT_S = 6
HOME = "/var/lib/rabbitmq"   # it has the Erlang cookie
DATA = Path(HOME, "mnesia")
SHORT = Path("/run/fournines-broker-short-of-disk")   # exists while stopped; holds the bytes needed
FOR_VERDICT = Path("/run/fournines-broker-degraded")   # exists while maintenance mode is this daemon's
ROOM = 1.1   # times the disk reserve, because a start also writes
QUESTION = Path(__file__).with_suffix(".erl").read_text(encoding="utf-8")
LOST_CONSUMERS = Path(__file__).with_name("lost_consumers.erl").read_text(encoding="utf-8")
# In a process of its own, because on a slow node it outlasts a query.
DRAIN = f'spawn(file, eval, ["{Path(__file__).with_name("drain.erl")}"]).'
REVIVE = "rabbit_maintenance:revive()."
# A stopping broker keeps serving for seconds. So a broker marks itself first and then queries the others: if
# two do so at once, at least one sees the other's mark. The mark disappears with the VM.
TURN = """
persistent_term:put(fournines_leaving, true),
Stays = fun(Node) -> rpc:call(Node, persistent_term, get, [fournines_leaving, false], 1000) =:= false
                     andalso rpc:call(Node, rabbit_boot_state, get, [], 1000) =:= ready end,
Turn = lists:all(Stays, rabbit_nodes:all() -- [node()]),
persistent_term:put(fournines_leaving, Turn),
io:format("~s", [Turn]).
"""
# If expressions fail, erl_call prints nothing and succeeds.
FAILED = "failed: "
EXPLAINED = """try
{}
catch Class:Reason:Stack -> io:format("{}~0P", [{{Class, Reason, hd(Stack)}}, 12]) end.
"""
SWEEP_S = 30
# A queue is deleted when two sweeps in a row find no broker whose replica of it leads. The names are those of
# oslo.messaging, which declares such a queue again if it still needs it.
SWEEP = """
Transient = fun(Q) -> {resource, _, _, Name} = amqqueue:get_name(Q),
                      re:run(Name, "^reply_|_fanout_") =/= nomatch end,
Follows = fun(Node, Local) ->
              case rpc:call(Node, ets, lookup, [ra_state, Local], 1000) of
                  [] -> true;
                  [Row] -> element(2, Row) =/= leader;
                  _ -> false
              end
          end,
Down = [Q || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) =:= rabbit_quorum_queue, Transient(Q),
             lists:all(fun(Node) -> Follows(Node, element(1, amqqueue:get_pid(Q))) end,
                       maps:get(nodes, amqqueue:get_type_state(Q)))],
Before = persistent_term:get(fournines_down_queues, []),
persistent_term:put(fournines_down_queues, [amqqueue:get_name(Q) || Q <- Down]),
Lasting = [Q || Q <- Down, lists:member(amqqueue:get_name(Q), Before)],
[spawn(fun() -> rabbit_amqqueue:delete(Q, false, false, <<"fournines">>) end) || Q <- Lasting],
io:format("~s", [lists:join(" ", [element(4, amqqueue:get_name(Q)) || Q <- Lasting])]).
"""


class Reason(Enum):
    """Why the broker is restarted, in the words of the journal."""

    IN_MINORITY = "serves in a minority"
    MEMORY_ALARM = "has the only memory alarm, which blocks all publishers"
    START_FAILED = "failed to start after a pause, but its VM still runs"
    OUTRANKS = "is paused, though it reaches a majority and outranks the rest"
    SUCCEEDS = f"is paused, though no broker has reached those that outrank it for {AWAY_S} s"
    WAS_PARTITIONED = "was partitioned from the others, and all serve"
    WITHOUT_TABLES = f"has waited for tables for {HUNG_S} s, while a majority serves"
    SYNCHRONIZING = f"has been synchronizing Erlang's global names for {HUNG_S} s"


@dataclass(frozen=True)
class Answer:
    """The output of broker_guard.erl."""

    running: int | None = None
    """How many members it sees running. None if it is not serving."""
    members: int = 0
    """The size of the cluster."""
    serving: int = 0
    """How many of the brokers that it reaches are serving."""
    in_minority: int = 0
    """How many of those are not known to see a majority."""
    partitioned: Collection[str] = ()
    """The serving brokers that do not see another serving broker, or that record a partition."""
    disk_needed: int = 0
    """Its disk reserve in bytes, if it has the only disk alarm and the others have headroom. Otherwise 0."""
    memory_alarm: bool = False
    """It has the only memory alarm, the others have headroom, and it holds no unreplicated messages."""
    in_maintenance: bool = False
    syncing: bool = False
    """It is waiting to synchronize Erlang's global names."""
    loading: bool = False
    """It is waiting for Mnesia tables."""
    paused: bool = False
    """It has paused itself."""
    failed: bool = False
    """Its start has failed."""
    reached: Collection[str] = ()
    """The Erlang nodes that it is connected to."""
    beyond: Collection[str] = ()
    """The Erlang nodes that those are connected to. Only reported while it is not serving."""

    @property
    def serves_in_minority(self) -> bool:
        """It serves without a majority, and is not the last broker serving."""
        return (self.running is not None and 2 * self.running <= self.members
                and (self.serving > 0 or not self.reached))

    @property
    def all_serve(self) -> bool:
        """Every member serves and sees a majority, although some may be partitioned from others."""
        return self.running is not None and self.serving - self.in_minority + 1 == self.members

    @property
    def is_complete(self) -> bool:
        """Every member serves, and none is partitioned."""
        return self.serving + 1 == self.members == self.running and not self.partitioned

    @property
    def blocks_publishers(self) -> bool:
        """Only this broker blocks publishers, and the others are a connected majority without it."""
        has_alarm = self.disk_needed > 0 or self.memory_alarm
        return has_alarm and self.is_complete and 2 * self.serving > self.members


class NoAnswer(Exception):
    """The broker did not respond, or the expressions failed in it."""


def evaluate(address: str, expressions: str) -> str:
    """Evaluate Erlang expressions in the broker and return the output. Raises NoAnswer.

    erl_call always uses the same node name, because each new name would stay in the broker's atom table.
    """
    argv = ["erl_call", "-address", address, "-h", "fournines_guard", "-timeout", "5",
            "-fetch_stdout", "-no_result_term", "-e"]
    explained = EXPLAINED.format(expressions.strip().removesuffix("."), FAILED)
    try:
        done = commands.attempt(*argv, stdin=explained, timeout_s=ASK_TIMEOUT_S, user="rabbitmq",
                                env={"HOME": HOME, "PATH": "/usr/bin:/bin"})
    except (commands.TimedOut, OSError) as error:
        raise NoAnswer(error) from None
    if done.returncode or done.stdout.startswith(FAILED):
        raise NoAnswer(done.stdout or done.stderr or f"erl_call exited with {done.returncode}")
    return done.stdout


def ask(address: str, status: UnitStatus) -> Answer:
    """Query the broker's state. The result has only defaults if that fails."""
    try:
        answer = Answer(**json.loads(evaluate(address, QUESTION)))
    except (NoAnswer, ValueError, TypeError) as error:
        status.failed(STATE, error, UNIT)
        return Answer()
    status.answered(STATE)
    return answer


def _queues(address: str, status: UnitStatus, subject: str, expressions: str) -> list[str]:
    """The names that the expressions print."""
    try:
        queues = evaluate(address, expressions).split()
    except NoAnswer as error:
        status.failed(subject, error, UNIT)
        return []
    status.answered(subject)
    return queues


def sweep(address: str, status: UnitStatus) -> None:
    """Delete the half-deleted queues."""
    for queue in _queues(address, status, QUEUES, SWEEP):
        log.warning(f"the unused queue {queue} is down: deleting it")


def close_lost_consumers(address: str, status: UnitStatus) -> None:
    """Of this broker's clients."""
    for queue in _queues(address, status, CONSUMERS, LOST_CONSUMERS):
        log.warning(f"the queue {queue} no longer exists: closing the connection of its consumer")


def follow_verdict(address: str, answer: Answer, *, is_degraded: bool | None) -> None:
    """Drain or revive a broker that serves. One that the operator has drained is left alone."""
    if answer.running is None or is_degraded is None:
        return
    try:
        if DRAINED.exists() or not (is_degraded or answer.in_maintenance):
            FOR_VERDICT.unlink(missing_ok=True)
        elif is_degraded and answer.serving and not answer.in_maintenance:
            log.warning("this node is degraded: moving the broker's clients and queue leaders away")
            FOR_VERDICT.touch()
            evaluate(address, DRAIN)
        elif not is_degraded and FOR_VERDICT.exists():
            log.info("this node is no longer degraded: the broker accepts clients again")
            evaluate(address, REVIVE)
    except NoAnswer as error:
        log.warning(f"the broker has not confirmed the change of its maintenance mode: {error}")


def take_turn(address: str) -> bool:
    """Claim the right to restart. It succeeds if all other brokers serve and none is restarting, and blocks
    their claims until this broker is back."""
    try:
        return evaluate(address, TURN).strip() == "true"
    except NoAnswer as error:
        log.warning(f"this broker cannot take its turn to restart: {error}")
        return False


@dataclass
class Watch:
    """The history of polls of ``broker``. ``brokers`` are all members, highest priority first."""

    broker: str
    brokers: Sequence[str]
    bad_polls: int = 0
    since_s: dict[Reason, float] = field(default_factory=dict)
    """When each condition that must last became true."""
    was_partitioned: bool = False
    ran_without_alarm: bool = False

    def restart_reason(self, answer: Answer, now_s: float) -> Reason | None:
        """Record a poll, and return the first reason for a restart. None applies after a single poll."""
        reasons = (self._confirmed(answer), self._successor(answer, now_s), self._unhealed(answer, now_s),
                   self._stuck_boot(answer, now_s))
        return next(filter(None, reasons), None)

    def _confirmed(self, answer: Answer) -> Reason | None:
        """The reasons that need only ``CONFIRMATIONS`` polls in a row."""
        if answer.running is not None and not answer.memory_alarm:
            self.ran_without_alarm = True   # otherwise the last restart did not help
        reason = None
        if answer.serves_in_minority:
            reason = Reason.IN_MINORITY
        elif answer.memory_alarm and answer.blocks_publishers and self.ran_without_alarm:
            reason = Reason.MEMORY_ALARM
        elif answer.failed:
            reason = Reason.START_FAILED
        elif self._is_paused_beside_majority(answer) and self._higher_priority <= {*answer.reached}:
            reason = Reason.OUTRANKS
        self.bad_polls = self.bad_polls + 1 if reason else 0
        return reason if self.bad_polls >= CONFIRMATIONS else None

    def _successor(self, answer: Answer, now_s: float) -> Reason | None:
        """The brokers with priority are not merely cut off from this one, but away."""
        unreached = self._higher_priority - {*answer.reached}
        are_away = bool(unreached) and unreached.isdisjoint(answer.beyond)
        is_next = are_away and self._is_paused_beside_majority(answer)
        return self._lasts(Reason.SUCCEEDS, is_next, AWAY_S, now_s)

    def _unhealed(self, answer: Answer, now_s: float) -> Reason | None:
        """A partitioned broker with priority goes first."""
        is_partitioned = answer.all_serve and self.broker in answer.partitioned
        if self._lasts(Reason.WAS_PARTITIONED, is_partitioned, PARTITIONED_S, now_s):
            self.was_partitioned = True
        is_next = self._higher_priority.isdisjoint(answer.partitioned)
        return Reason.WAS_PARTITIONED if self.was_partitioned and answer.all_serve and is_next else None

    def _stuck_boot(self, answer: Answer, now_s: float) -> Reason | None:
        """Tables that are merely large cost only one restart, because the watchdog waits for its end."""
        could_load = answer.loading and 2 * answer.serving > len(self.brokers)
        without_tables = self._lasts(Reason.WITHOUT_TABLES, could_load, HUNG_S, now_s)
        synchronizing = self._lasts(Reason.SYNCHRONIZING, answer.syncing, HUNG_S, now_s)
        return without_tables or synchronizing

    def _lasts(self, reason: Reason, is_true: bool, for_s: float, now_s: float) -> Reason | None:
        """The reason, once its condition has been true for that long."""
        if not is_true:
            self.since_s.pop(reason, None)
            return None
        return reason if now_s - self.since_s.setdefault(reason, now_s) >= for_s else None

    def _is_paused_beside_majority(self, answer: Answer) -> bool:
        connected = {self.broker, *answer.reached} & {*self.brokers}
        return answer.paused and 2 * len(connected) > len(self.brokers)

    @property
    def _higher_priority(self) -> set[str]:
        return set(self.brokers[:self.brokers.index(self.broker)])


def restart(*, gracefully: bool) -> None:
    """Restart the broker, gracefully only if it belongs to the majority.

    A hung broker would ignore a graceful stop for 90 s. A broker in a minority would keep accepting clients
    meanwhile (20 s were observed).
    """
    if not gracefully:
        daemon.systemctl(*KILL, UNIT)
    daemon.systemctl("restart", UNIT)


def stop() -> None:
    """Kill the broker and keep it stopped. A graceful stop would write to the full disk and block publishers
    meanwhile (15 s were observed). systemd is told first, or it would restart the broker."""
    daemon.systemctl("stop", "--no-block", UNIT)
    daemon.systemctl(*KILL, UNIT)


def has_room_again(short: Path, data: Path) -> bool:
    """Whether the broker was stopped for a disk alarm and now has enough space. The file ``short`` records
    the stop, so that it outlasts this process."""
    try:
        return shutil.disk_usage(data).free >= ROOM * int(short.read_text(encoding="ascii"))
    except (OSError, ValueError):
        return False


class Watchdog:
    """Acts on the broker whose distribution port is at ``address``."""

    def __init__(self, address: str, poll_s: float, broker: str, brokers: Sequence[str]) -> None:
        self._address, self._poll_s = address, poll_s
        self._watch, self._status = Watch(broker, brokers), UnitStatus()
        self._swept_at_s = time.monotonic()

    def poll(self) -> float:
        """Poll once, and return the pause."""
        if has_room_again(SHORT, DATA):
            log.info("this broker has enough disk space again: starting it")
            daemon.systemctl("start", "--no-block", UNIT)
            SHORT.unlink()
        watch, answer = self._watch, ask(self._address, self._status)
        follow_verdict(self._address, answer, is_degraded=degraded.is_degraded())
        reason = watch.restart_reason(answer, time.monotonic())
        gracefully = reason is Reason.WAS_PARTITIONED
        if answer.blocks_publishers and answer.disk_needed:
            log.error(f"this broker has the only disk alarm, which blocks all publishers: {DATA} has less "
                      f"than {answer.disk_needed // 10**6} MB free: stopping it until there is space")
            files.write(SHORT, str(answer.disk_needed), sync=False)
            stop()
            self._watch = Watch(watch.broker, watch.brokers)
        elif reason and (not gracefully or take_turn(self._address)):
            reached = ", ".join(sorted(answer.reached)) or "no other broker"
            log.warning(f"this broker {reason.value}: restarting it. It reaches {reached}")
            restart(gracefully=gracefully)
            self._watch = Watch(watch.broker, watch.brokers)
        elif answer.is_complete and time.monotonic() - self._swept_at_s >= SWEEP_S:
            self._swept_at_s = time.monotonic()
            close_lost_consumers(self._address, self._status)
            if watch.broker == watch.brokers[0]:
                sweep(self._address, self._status)
        return self._poll_s * (SOONER if answer.memory_alarm and self._watch.bad_polls else 1)


def main(address: str, poll_s: str, broker: str, *brokers: str) -> None:
    """Poll until terminated."""
    daemon.run(Watchdog(address, float(poll_s), broker, brokers).poll, float(poll_s))


if __name__ == "__main__":
    main(*sys.argv[1:])
