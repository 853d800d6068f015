"""When a broker needs a restart, from the answers to broker_guard.erl. No I/O.

Serving in a minority. The other brokers declare a frozen or starved node down after net_ticktime. When it
wakes, RabbitMQ sees its peers before it has counted itself as a minority, so it does not pause and keeps
serving its side of a partitioned Mnesia. A restart makes it rejoin. It is not restarted if it reaches other
brokers and none of them serves, because it is then the last one serving.

Partial partition. Two brokers that cannot reach each other, while a third reaches both, both pause until the
entire cluster is connected. That leaves the third without a majority. The one that comes first among the
members has priority: it is restarted and joins the third. The other stays paused.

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
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from enum import Enum

CONFIRMATIONS = 2   # a single poll may come just before a minority pauses or the others reconnect
HUNG_S = 30   # RabbitMQ's own workaround starts after 20 s; normally the wait is brief
PARTITIONED_S = 10  # RabbitMQ may pause or restart a broker by itself, which clears the partition
AWAY_S = 180  # a higher-priority broker is unreachable while it restarts, which can take minutes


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
