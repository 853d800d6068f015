"""Probes and invariants for memcached."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import Answers, Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.unit_active import active
from fournines.layers.common.layer import Site
from fournines.layers.memcached.artifacts import PORT, STATS_SCRIPT, WATCHDOG_UNIT, guarded, local_address

MEMCACHED, WATCHDOG = "cache.memcached", "cache.watchdog"


@dataclass(frozen=True, slots=True)
class Memcached:
    """The version and the limits of a running memcached."""

    version: str
    memory_mb: int
    connections: int


@replies.text
def parse_memcached(printed: str) -> Memcached:
    """Parse the ``STAT name value`` lines of ``stats``."""
    lines = [line.split(" ", 2) for line in printed.splitlines()]
    stats = {words[1]: words[2] for words in lines if len(words) == 3 and words[0] == "STAT"}
    with replies.or_unreadable("not the statistics of memcached"):
        return Memcached(stats["version"], int(stats["limit_maxbytes"]) >> 20, int(stats["max_connections"]))


def probes(site: Site) -> tuple[Probe, ...]:
    """Each node queries its own memcached. The script notices a silent one long before the timeout."""
    stats = {node.name: Run((STATS_SCRIPT, local_address(site.cluster, node), str(PORT)), timeout_s=10)
             for node in site.cluster.controllers}
    return (Probe(MEMCACHED, stats, parse_memcached),
            *((active(WATCHDOG, WATCHDOG_UNIT, guarded(site)),) if guarded(site) else ()))


def members(site: Site) -> Members:
    """One is enough, because missing entries are recomputed."""
    return Members("cache", Answers(MEMCACHED), site.controllers, needs=1)


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    answers = Invariant("every memcached answers", OnEvery(site.controllers, Answers(MEMCACHED)),
                        "see journalctl -u memcached on that node; then: fournines apply")
    if not guarded(site):
        return (answers,)
    return (answers, Invariant("the cache flusher runs beside every "
                               "memcached", OnEvery(guarded(site), Fact(WATCHDOG)),
                               f"see journalctl -u {WATCHDOG_UNIT} on that node; then: fournines apply"))
