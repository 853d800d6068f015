"""Probes and invariants for a node's host name, kernel settings and clock."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import All, Evaluation, Fact, OnEvery, Test
from fournines.blueprint.reasons import of_nodes, overall
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.cluster.topology import Cluster, Node
from fournines.findings import Severity

NAME, KERNEL, CLOCK, TIMEKEEPER = "host.name", "host.kernel", "host.clock", "host.timekeeper"
OWN_STRATUM = 10
_OWN_REFERENCE = "7F7F0101"   # 127.127.1.1, see chronyc(1)
OFFSET_LIMIT_S = 0.5   # tokens have whole-second timestamps, and one from the future is invalid


@dataclass(frozen=True, slots=True)
class Clock:
    """The state of chronyd."""

    offset_s: float
    """The absolute offset from its sources."""
    stratum: int
    own: bool = False
    """It has no source and serves its local time (``local stratum 10``)."""

    @property
    def outside(self) -> bool:
        """Whether it follows an external server. Following a node's local time gives a higher stratum."""
        return not self.own and self.stratum <= OWN_STRATUM


def as_key(setting: str) -> str:
    """The sysctl name with slashes, because a dot separates the parts of a fact's path."""
    return setting.replace(".", "/")


def parse_kernel(reply: JsonValue) -> dict[str, str]:
    """Parse the output of ``sysctl`` into values by name, with slashes."""
    pairs = (line.partition("=") for line in replies.stripped(reply).splitlines())
    return {as_key(name.strip()): value.strip() for name, equals, value in pairs if equals}


def parse_clock(reply: JsonValue) -> Clock:
    """From ``chronyc -c tracking``: reference, address, stratum, time, offset of the clock, last offset, ...,
    leap status (chronyc(1))."""
    fields = replies.stripped(reply).split(",")
    try:
        stratum, offset_s = int(fields[2]), abs(float(fields[4]))
    except (IndexError, ValueError):
        raise Unreadable(f"not a line of chronyc tracking: {','.join(fields)[:80]}") from None
    if stratum == 0 or fields[-1] == "Not synchronised":
        raise Unreadable("not synchronised yet")
    return Clock(offset_s, stratum, own=fields[0] == _OWN_REFERENCE)


@dataclass(frozen=True, slots=True)
class OneTime:
    """All ``nodes`` have a common time source. One may use its local clock if all others follow it.

    The offset cannot show this: chronyd reports a local clock as synchronised with offset 0."""

    nodes: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        seen = {each: snapshot.value(each, CLOCK) for each in self.nodes}
        clocks = {each: clock for each, clock in seen.items() if isinstance(clock, Clock)}
        own = [each for each, clock in clocks.items() if clock.own]
        outside = [each for each, clock in clocks.items() if clock.outside]
        unknown = {each: f"{CLOCK}: {clock}" for each, clock in seen.items() if each not in clocks}
        consulted = tuple((each, CLOCK, str(clock)) for each, clock in seen.items())
        if len(own) > 1 or (own and outside):
            others = f"; with an external source: {', '.join(outside)}" if outside else ""
            because = f"no time source, using the local clock: {', '.join(own)}{others}"
            return Evaluation(False, overall(because), consulted)
        if unknown:
            return Evaluation(None, of_nodes(unknown), consulted)
        return Evaluation(True, overall(f"all follow {own[0] if own else 'external sources'}"), consulted)

    def __str__(self) -> str:
        return f"{', '.join(self.nodes)} have a common time source"


def kernel_as(desired: Mapping[str, int]) -> All:
    """The running kernel has these settings."""
    return All(tuple(Fact(KERNEL, as_key(name), Test.EQ, str(value)) for name, value in desired.items()))


def probes(cluster: Cluster, desired: Mapping[str, int]) -> tuple[Probe, ...]:
    """The probes for every node."""
    nodes = [node.name for node in cluster.nodes]
    return (
        Probe(NAME, dict.fromkeys(nodes, Run(("uname", "-n"))), replies.stripped),
        Probe(KERNEL, dict.fromkeys(nodes, Run(("sysctl", *desired), check=False)), parse_kernel),
        Probe(TIMEKEEPER, dict.fromkeys(nodes, Run(("chronyc", "-c", "activity"), timeout_s=5)),
              replies.stripped),
        Probe(CLOCK, dict.fromkeys(nodes, Run(("chronyc", "-cn", "tracking"), timeout_s=5)), parse_clock),
    )


def _is_named(cluster: Cluster, node: Node) -> Fact:
    """DRBD and the resource agents compare the kernel's host name with the short name."""
    if node.fqdn and "membership" not in cluster.layers:
        return Fact(NAME, "", Test.IN, node.names)
    return Fact(NAME, "", Test.EQ, node.name)


def invariants(cluster: Cluster, desired: Mapping[str, int]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    nodes = tuple(node.name for node in cluster.nodes)
    return (
        Invariant("every node has the name that the cluster file gives it",
                  All(tuple(OnEvery((node.name,), _is_named(cluster, node)) for node in cluster.nodes)),
                  "hostnamectl set-hostname NAME on the node, or correct the cluster file"),
        Invariant("every node's kernel has the settings that the timers need",
                  OnEvery(nodes, kernel_as(desired)),
                  "check whether a later file in /etc/sysctl.d overrides them, then apply again"),
        Invariant(f"every clock is within {OFFSET_LIMIT_S:g} s of its sources",
                  OnEvery(nodes, Fact(CLOCK, "offset_s", Test.LE, OFFSET_LIMIT_S)),
                  "run `chronyc sources` on the node", Severity.WARNING),
        # Only a warning: clocks take hours to drift far enough apart to matter.
        Invariant("all clocks have a common time "
                  "source", OneTime(tuple(node.name for node in cluster.voters)),
                  "run `chronyc sources` on the node, and check that it reaches the time servers and UDP "
                  "port 123 of the controllers; after a boot, wait a few seconds", Severity.WARNING),
    )
