#!/usr/bin/python3
"""Restarts this node's broker when it serves alone, waits though it could go on, never ends its start, or
alone is short of memory; stops it while its disk alone is full.

    broker_guard.py ADDRESS:PORT POLL_S BROKER MEMBER...

A node that is silent for longer than net_ticktime (frozen, starved) is given up by the others. When it wakes,
RabbitMQ sees its peers before it has counted itself as a minority: it does not pause, and serves alone with
its half of a partitioned Mnesia until somebody restarts it. Under ``pause_minority`` a broker that is ready
without a majority is wrong, so it is restarted, and joins the others; but not where it reaches others and
none of those serves, for then it is the last that does.

Two that do not hear each other while others hear both pause both, until the *entire* cluster is together: of
three, the third is left without a majority for as long as the cut lasts. The senior of the two, by the order
of the MEMBERs, is restarted, and goes on with the third; the junior waits.

A broker that comes back from its pause agrees with the others on the names and locks that Erlang keeps
(``global``), which after a partition may wait for ever: RabbitMQ tries to end that with messages that Erlang
25.1 and newer do not understand (rabbitmq-server pull request 5438, in 3.11). Such a broker serves nobody,
and is killed. So is one that waits for Mnesia's tables while a majority serves, which has them. And one whose
start after a pause has failed: its virtual machine stays, so systemd takes it for running.

Where packets are lost, two may part for a moment while both reach the third, and none of them pauses. Their
databases stay apart, what one of them declares the other never learns, and nobody ends it. Or they are
together again, and one notes a partition that is over: ``rabbitmqctl cluster_status`` shows it until a broker
goes. Once all serve, those that were apart for some time are restarted, one after the other. One that serves
alone does not count: it is about to go, and the others, which are apart from it only, have to stay.

One broker whose disk is short holds back the publishers of all. Where all serve and the others have plenty of
room it is stopped, which ends its alarm, and started when its disk has room again. Where theirs are filling
too, messages are the cause, and holding publishers back is the cure. The same with memory, which a restart
frees; but not while it has messages of which no other has a copy, nor where its start has not helped.
Shipped as /usr/lib/fournines/broker_guard.py, with its question beside it; standard library only.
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

UNIT = "rabbitmq-server.service"
KILL = ("kill", "--signal=KILL", "--kill-who=all")
STRIKES = 2   # once may be the moment before a minority pauses itself, or others are together again
SOONER = 1 / 3   # of a poll, while every publisher waits: two whole ones are longer than the promise
HUNG_S = 30   # RabbitMQ itself does something after 20 s; a question of this kind is answered in moments
APART_S = 10  # RabbitMQ may pause or restart one by itself, and forget what it noted
AWAY_S = 180  # a senior that is restarted is reached by nobody meanwhile, and a start may take minutes
ASK_TIMEOUT_S, RESTART_TIMEOUT_S = 6, 700
DATA = Path("/var/lib/rabbitmq/mnesia")
SHORT = Path("/run/fournines-broker-short-of-disk")   # while it is stopped for that: the bytes that it needs
ROOM = 1.1   # of its reserve: a start writes, too
QUESTION = Path(__file__).with_suffix(".erl").read_text(encoding="utf-8")
# A broker that is told to stop goes on serving for seconds. So it is marked first, and then the others are
# asked: of two that do so at once, at least one sees the other's mark. That ends with the virtual machine.
TURN = """
persistent_term:put(fournines_leaving, true),
Stays = fun(Node) -> rpc:call(Node, persistent_term, get, [fournines_leaving, false], 1000) =:= false
                     andalso rpc:call(Node, rabbit_boot_state, get, [], 1000) =:= ready end,
Turn = lists:all(Stays, rabbit_nodes:all() -- [node()]),
persistent_term:put(fournines_leaving, Turn),
io:format("~s", [Turn]).
"""
WAS_APART = "was apart from the others, and all serve"


@dataclass(frozen=True)
class Answer:
    """What a broker says of itself, and whose virtual machines it has ``reached``. One that serves: how many
    it sees ``running``, of how many ``members``, how many of those that it reached are ``serving``, how many
    of these are ``astray``: not known to see a majority; who of them all is ``apart``: does not see one that
    serves, or notes a partition; it ``lacks`` a reserve of so many bytes on its disk, or is ``swollen`` with
    anything but messages of its own, while nothing else is short anywhere. One that does not: whether it
    waits for an agreement about names, is ``loading`` tables, has ``paused`` itself or ``failed`` to start,
    how many are ``serving``, and who is ``beyond``: reached by those that it reached.
    """

    running: int | None = None
    members: int = 0
    serving: int = 0
    astray: int = 0
    apart: Collection[str] = ()
    lacks: int = 0
    swollen: bool = False
    agreeing: bool = False
    loading: bool = False
    paused: bool = False
    failed: bool = False
    reached: Collection[str] = ()
    beyond: Collection[str] = ()

    @property
    def alone(self) -> bool:
        """It serves without a majority, and is not the last that does."""
        return (self.running is not None and 2 * self.running <= self.members
                and (self.serving > 0 or not self.reached))

    @property
    def in_the_way(self) -> bool:
        """It alone holds publishers back, and the others are a majority that sees itself without it."""
        return ((self.lacks > 0 or self.swollen) and self.serving + 1 == self.members == self.running
                and not self.apart and 2 * self.serving > self.members)


def evaluate(address: str, expressions: str) -> str:
    """What the broker prints of them; empty where it does not answer.

    The name given to erl_call is always the same: each new one would stay in the broker's table of atoms.
    """
    argv = ["erl_call", "-address", address, "-h", "fournines_guard", "-timeout", "5",
            "-fetch_stdout", "-no_result_term", "-e"]
    try:
        return subprocess.run(argv, input=expressions, capture_output=True, text=True, check=True,
                              timeout=ASK_TIMEOUT_S, user="rabbitmq", group="rabbitmq",
                              env={"HOME": "/var/lib/rabbitmq", "PATH": "/usr/bin:/bin"}).stdout
    except (subprocess.SubprocessError, OSError, ValueError):
        return ""


def ask(address: str) -> Answer:
    """What it says; nothing where it does not answer."""
    try:
        return Answer(**json.loads(evaluate(address, QUESTION)))
    except (ValueError, TypeError):
        return Answer()


def take_turn(address: str) -> bool:
    """Whether all others serve and stay; then none of them has its turn until this one is back."""
    return evaluate(address, TURN).strip() == "true"


@dataclass
class Watch:
    """What was seen of ``broker`` so far; ``brokers`` are all members, the seniors first."""

    broker: str
    brokers: Sequence[str]
    strikes: int = 0
    agreeing_since_s: float | None = None
    loading_since_s: float | None = None
    heir_since_s: float | None = None
    apart_since_s: float | None = None
    was_apart: bool = False
    was_lean: bool = False

    @property
    def _seniors(self) -> Sequence[str]:
        return self.brokers[:self.brokers.index(self.broker)]

    def wrong(self, answer: Answer, now_s: float) -> str:
        """Why it has to be restarted; empty where it has not. Seen once is not enough for any reason."""
        heard = {self.broker, *answer.reached} & {*self.brokers}
        enough = answer.paused and 2 * len(heard) > len(self.brokers)
        unheard = [each for each in self._seniors if each not in heard]
        self.was_lean = self.was_lean or (answer.running is not None and not answer.swollen)
        swollen = answer.swollen and answer.in_the_way and self.was_lean
        strike = answer.alone or swollen or answer.failed or (enough and not unheard)
        self.strikes = self.strikes + 1 if strike else 0
        heir = enough and bool(unheard) and not {*unheard} & {*answer.beyond}
        self.heir_since_s = _since(self.heir_since_s, heir, now_s)
        all_serve = answer.running is not None and answer.serving - answer.astray + 1 == answer.members
        self.apart_since_s = _since(self.apart_since_s, all_serve and self.broker in answer.apart, now_s)
        if self.apart_since_s is not None and now_s - self.apart_since_s >= APART_S:
            self.was_apart = True
        if self.strikes >= STRIKES and answer.alone:
            return f"serves while it sees {answer.running} of {answer.members}"
        if self.strikes >= STRIKES and swollen:
            return "holds all publishers back, for it alone is short of memory"
        if self.strikes >= STRIKES and answer.failed:
            return "has failed to start again, and systemd does not know"
        if self.strikes >= STRIKES:
            return f"waits, though it reaches {', '.join(sorted(answer.reached))} and is senior to the rest"
        if self.heir_since_s is not None and now_s - self.heir_since_s >= AWAY_S:
            away_s = now_s - self.heir_since_s
            return f"waits, though nobody has reached {', '.join(unheard)} for {away_s:.0f} s"
        if self.was_apart and all_serve and not {*answer.apart} & {*self._seniors}:
            return WAS_APART
        return self._hung(answer, now_s)

    def _hung(self, answer: Answer, now_s: float) -> str:
        """What its start waits for in vain. Tables that are only large cost one restart: the guard waits for
        the end of that."""
        self.agreeing_since_s = _since(self.agreeing_since_s, answer.agreeing, now_s)
        to_be_had = answer.loading and 2 * answer.serving > len(self.brokers)
        self.loading_since_s = _since(self.loading_since_s, to_be_had, now_s)
        if self.loading_since_s is not None and now_s - self.loading_since_s >= HUNG_S:
            return f"has waited for tables for {now_s - self.loading_since_s:.0f} s, while a majority serves"
        if self.agreeing_since_s is not None and now_s - self.agreeing_since_s >= HUNG_S:
            waited_s = now_s - self.agreeing_since_s
            return f"has not agreed with the others on Erlang's global names for {waited_s:.0f} s"
        return ""


def _since(before_s: float | None, true: bool, now_s: float) -> float | None:
    """Since when it is so; None where it is not."""
    if not true:
        return None
    return now_s if before_s is None else before_s


def restart(*, in_good_order: bool) -> None:
    """Good order is for a member of the majority. One that is hung would be asked for it in vain, for a
    minute and a half; one that serves alone would go on taking clients meanwhile (20 s were seen)."""
    if not in_good_order:
        systemctl(*KILL)
    systemctl("restart")


def stop() -> None:
    """At once: in good order it would write to its full disk, and hold publishers back for as long as that
    takes (15 s were seen). systemd is told first, or it would start it again."""
    systemctl("stop", "--no-block")
    systemctl(*KILL)


def systemctl(*words: str) -> None:
    """Of the broker's unit; what comes of it the next look shows."""
    subprocess.run(["systemctl", *words, UNIT], check=False, timeout=RESTART_TIMEOUT_S)


def has_room_again(short: Path, data: Path) -> bool:
    """False too where it was not stopped for its disk. That is in a file, which outlasts this process."""
    try:
        return shutil.disk_usage(data).free >= ROOM * int(short.read_text(encoding="ascii"))
    except (OSError, ValueError):
        return False


def main(arguments: list[str]) -> int:
    """Watches until it is ended."""
    address, poll_s, broker, *brokers = arguments
    watch = Watch(broker, brokers)
    while True:
        if has_room_again(SHORT, DATA):
            print("the disk of this broker has room again: starting it", flush=True)
            systemctl("start", "--no-block")
            SHORT.unlink()
        answer = ask(address)
        reason = watch.wrong(answer, time.monotonic())
        in_good_order = reason == WAS_APART
        if answer.in_the_way and answer.lacks:
            print(f"this broker holds all publishers back, for {DATA} has less than {answer.lacks // 10**6} "
                  "MB free: stopping it until there is room", flush=True)
            SHORT.write_text(str(answer.lacks), encoding="ascii")
            stop()
            watch = Watch(broker, brokers)
        elif reason and (not in_good_order or take_turn(address)):
            print(f"this broker {reason}: restarting it", flush=True)
            restart(in_good_order=in_good_order)
            watch = Watch(broker, brokers)
        time.sleep(float(poll_s) * (SOONER if answer.swollen and watch.strikes else 1))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
