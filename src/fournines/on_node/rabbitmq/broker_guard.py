#!/usr/bin/python3
"""Watchdog that restarts or stops this node's broker in states that RabbitMQ does not leave by itself.

    broker_guard.py ADDRESS:PORT POLL_S BROKER MEMBER...

It restarts the broker after the partitions and stuck boots that restart_reasons.py describes, and handles the
following.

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
from collections.abc import Sequence
from pathlib import Path

from fournines.on_node.lib import commands, daemon, degraded, files
from fournines.on_node.lib.daemon import UnitStatus, log
from fournines.on_node.lib.drained import DRAINED
from fournines.on_node.rabbitmq.restart_reasons import Answer, Reason, Watch

UNIT = "rabbitmq-server.service"
STATE, QUEUES, CONSUMERS = "the broker's state", "the broker's queues", "the broker's consumers"
KILL = ("kill", "--signal=KILL", "--kill-who=all")
SOONER = 1 / 3   # of the interval, while publishers are blocked: two full polls exceed the recovery target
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
