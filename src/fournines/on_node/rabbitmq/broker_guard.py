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

Installed as /usr/lib/fournines/broker_guard.py, beside broker_guard.erl. Standard library only.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from fournines.on_node.lib.unit_status import UnitStatus

UNIT = "rabbitmq-server.service"
STATE, QUEUES = "the broker's state", "the broker's queues"
KILL = ("kill", "--signal=KILL", "--kill-who=all")
CONFIRMATIONS = 2   # a single poll may come just before a minority pauses or the others reconnect
SOONER = 1 / 3   # of the interval, while publishers are blocked: two full polls exceed the recovery target
HUNG_S = 30   # RabbitMQ's own workaround starts after 20 s; normally the wait is brief
PARTITIONED_S = 10  # RabbitMQ may pause or restart a broker by itself, which clears the partition
AWAY_S = 180  # a higher-priority broker is unreachable while it restarts, which can take minutes
ASK_TIMEOUT_S, RESTART_TIMEOUT_S = 6, 700
HOME = "/var/lib/rabbitmq"   # it has the Erlang cookie
DATA = Path(HOME, "mnesia")
SHORT = Path("/run/fournines-broker-short-of-disk")   # exists while stopped; holds the bytes needed
ROOM = 1.1   # times the disk reserve, because a start also writes
QUESTION = Path(__file__).with_suffix(".erl").read_text(encoding="utf-8")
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
WAS_PARTITIONED = "was partitioned from the others, and all serve"
MEMORY_ALARM = "has the only memory alarm, which blocks all publishers"
START_FAILED = "failed to start after a pause, but its VM still runs"
OUTRANKS = "outranks the rest"
WITHOUT_TABLES = "has waited for tables"
SYNCHRONIZING = "has been synchronizing Erlang's global names"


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
        done = subprocess.run(argv, input=explained, capture_output=True, text=True, check=False,
                              timeout=ASK_TIMEOUT_S, user="rabbitmq", group="rabbitmq",
                              env={"HOME": HOME, "PATH": "/usr/bin:/bin"})
    except (subprocess.TimeoutExpired, OSError, ValueError) as error:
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


def sweep(address: str, status: UnitStatus) -> None:
    """Delete the half-deleted queues."""
    try:
        queues = evaluate(address, SWEEP).split()
    except NoAnswer as error:
        status.failed(QUEUES, error, UNIT)
        return
    status.answered(QUEUES)
    for queue in queues:
        print(f"the unused queue {queue} is down: deleting it", flush=True)


def take_turn(address: str) -> bool:
    """Claim the right to restart. It succeeds if all other brokers serve and none is restarting, and blocks
    their claims until this broker is back."""
    try:
        return evaluate(address, TURN).strip() == "true"
    except NoAnswer as error:
        print(f"this broker cannot take its turn to restart: {error}", flush=True)
        return False


@dataclass
class Watch:
    """The history of polls of ``broker``. ``brokers`` are all members, highest priority first."""

    broker: str
    brokers: Sequence[str]
    bad_polls: int = 0
    syncing_since_s: float | None = None
    loading_since_s: float | None = None
    successor_since_s: float | None = None
    partitioned_since_s: float | None = None
    was_partitioned: bool = False
    ran_without_alarm: bool = False

    @property
    def _higher_priority(self) -> Sequence[str]:
        return self.brokers[:self.brokers.index(self.broker)]

    def restart_reason(self, answer: Answer, now_s: float) -> str:
        """The reason for a restart, or an empty string. No reason applies after a single poll."""
        heard = {self.broker, *answer.reached} & {*self.brokers}
        enough = answer.paused and 2 * len(heard) > len(self.brokers)
        unheard = [each for each in self._higher_priority if each not in heard]
        self.ran_without_alarm = self.ran_without_alarm or (answer.running is not None
                                                            and not answer.memory_alarm)
        memory_alarm = answer.memory_alarm and answer.blocks_publishers and self.ran_without_alarm
        is_bad = answer.serves_in_minority or memory_alarm or answer.failed or (enough and not unheard)
        self.bad_polls = self.bad_polls + 1 if is_bad else 0
        successor = enough and bool(unheard) and not {*unheard} & {*answer.beyond}
        self.successor_since_s = _since(self.successor_since_s, successor, now_s)
        all_serve = answer.running is not None and answer.serving - answer.in_minority + 1 == answer.members
        self.partitioned_since_s = _since(self.partitioned_since_s, all_serve
                                          and self.broker in answer.partitioned, now_s)
        if self.partitioned_since_s is not None and now_s - self.partitioned_since_s >= PARTITIONED_S:
            self.was_partitioned = True
        if self.bad_polls >= CONFIRMATIONS and answer.serves_in_minority:
            return f"serves in a minority: it sees {answer.running} of {answer.members}"
        if self.bad_polls >= CONFIRMATIONS and memory_alarm:
            return MEMORY_ALARM
        if self.bad_polls >= CONFIRMATIONS and answer.failed:
            return START_FAILED
        if self.bad_polls >= CONFIRMATIONS:
            return f"is paused, though it reaches {', '.join(sorted(answer.reached))} and {OUTRANKS}"
        if self.successor_since_s is not None and now_s - self.successor_since_s >= AWAY_S:
            away_s = now_s - self.successor_since_s
            return f"is paused, though no broker has reached {', '.join(unheard)} for {away_s:.0f} s"
        if self.was_partitioned and all_serve and not {*answer.partitioned} & {*self._higher_priority}:
            return WAS_PARTITIONED
        return self._hung(answer, now_s)

    def _hung(self, answer: Answer, now_s: float) -> str:
        """What the boot is stuck on, or an empty string. Tables that are merely large cost only one restart,
        because the watchdog waits for that restart to finish."""
        self.syncing_since_s = _since(self.syncing_since_s, answer.syncing, now_s)
        tables_available = answer.loading and 2 * answer.serving > len(self.brokers)
        self.loading_since_s = _since(self.loading_since_s, tables_available, now_s)
        if self.loading_since_s is not None and now_s - self.loading_since_s >= HUNG_S:
            return f"{WITHOUT_TABLES} for {now_s - self.loading_since_s:.0f} s, while a majority serves"
        if self.syncing_since_s is not None and now_s - self.syncing_since_s >= HUNG_S:
            waited_s = now_s - self.syncing_since_s
            return f"{SYNCHRONIZING} for {waited_s:.0f} s"
        return ""


def _since(before_s: float | None, true: bool, now_s: float) -> float | None:
    """When the condition became true, or None if it is false."""
    if not true:
        return None
    return now_s if before_s is None else before_s


def restart(*, gracefully: bool) -> None:
    """Restart the broker, gracefully only if it belongs to the majority.

    A hung broker would ignore a graceful stop for 90 s. A broker in a minority would keep accepting clients
    meanwhile (20 s were observed).
    """
    if not gracefully:
        systemctl(*KILL)
    systemctl("restart")


def stop() -> None:
    """Kill the broker and keep it stopped. A graceful stop would write to the full disk and block publishers
    meanwhile (15 s were observed). systemd is told first, or it would restart the broker."""
    systemctl("stop", "--no-block")
    systemctl(*KILL)


def systemctl(*words: str) -> None:
    """Run systemctl on the broker's unit. The next poll shows the result."""
    subprocess.run(["systemctl", *words, UNIT], check=False, timeout=RESTART_TIMEOUT_S)


def has_room_again(short: Path, data: Path) -> bool:
    """Whether the broker was stopped for a disk alarm and now has enough space. The file ``short`` records
    the stop, so that it outlasts this process."""
    try:
        return shutil.disk_usage(data).free >= ROOM * int(short.read_text(encoding="ascii"))
    except (OSError, ValueError):
        return False


def main(arguments: list[str]) -> int:
    """Poll until terminated."""
    address, poll_s, broker, *brokers = arguments
    watch, swept_at, status = Watch(broker, brokers), time.monotonic(), UnitStatus()
    while True:
        if has_room_again(SHORT, DATA):
            print("this broker has enough disk space again: starting it", flush=True)
            systemctl("start", "--no-block")
            SHORT.unlink()
        answer = ask(address, status)
        reason = watch.restart_reason(answer, time.monotonic())
        gracefully = reason == WAS_PARTITIONED
        if answer.blocks_publishers and answer.disk_needed:
            print(f"this broker has the only disk alarm, which blocks all publishers: {DATA} has less than "
                  f"{answer.disk_needed // 10**6} MB free: stopping it until there is space", flush=True)
            SHORT.write_text(str(answer.disk_needed), encoding="ascii")
            stop()
            watch = Watch(broker, brokers)
        elif reason and (not gracefully or take_turn(address)):
            print(f"this broker {reason}: restarting it", flush=True)
            restart(gracefully=gracefully)
            watch = Watch(broker, brokers)
        elif answer.is_complete and broker == brokers[0] and time.monotonic() - swept_at >= SWEEP_S:
            swept_at = time.monotonic()
            sweep(address, status)
        time.sleep(float(poll_s) * (SOONER if answer.memory_alarm and watch.bad_polls else 1))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
