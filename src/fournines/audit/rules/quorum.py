"""Corosync's votequorum: which side may act in a partition."""

from __future__ import annotations

import re

from fournines.audit.change import Below, Change, Remove, new_value
from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.corosync import Membership, memberships
from fournines.findings import Severity

MANUAL = "votequorum(5)"


@rule("COR001", Severity.ERROR, Effect.DATA, "No quorum provider",
      consequence="Pacemaker gets no quorum information, so both sides of a partition run everything.",
      fix="add quorum { provider: corosync_votequorum }",
      source=f"{MANUAL}; corosync -t accepts the file without it", errata=("E018",),
      versions="Corosync 2 and newer")
def no_provider(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if membership.value("quorum", "provider") != "corosync_votequorum":
            yield Hit(membership.at("quorum", "provider"), "quorum.provider is not corosync_votequorum",
                      Severity.WARNING if membership.sections("service") else None,   # Corosync 1
                      change=_provider(membership))


def _provider(membership: Membership) -> Change:
    given, line = membership.entry("quorum", "provider"), "provider: corosync_votequorum"
    if given is not None:
        return new_value("provider", given.value, "corosync_votequorum")
    return Below((line,)) if membership.sections("quorum") else Below(("quorum {", f"    {line}", "}"))


@rule("COR002", Severity.ERROR, Effect.DATA, "two_node is set, but there are not two nodes",
      consequence="One node has quorum until more than two have joined, so the behaviour depends on the "
                  "start order.",
      fix="remove two_node",
      source=MANUAL)
def two_node_of_many(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if membership.value("quorum", "two_node") != "1":
            continue
        expected = membership.number("quorum", "expected_votes", len(membership.nodes))
        if expected != 2 or len(membership.nodes) not in (0, 2):
            yield Hit(membership.at("quorum", "two_node"),
                      f"two_node is set with {len(membership.nodes) or expected} nodes", change=Remove())


@rule("COR003", Severity.ERROR, Effect.DATA, "two_node without wait_for_all",
      consequence="A node that boots during a partition has quorum alone. It fences its peer, or runs "
                  "everything a second time.",
      fix="remove wait_for_all: 0",
      source=MANUAL)
def no_wait_for_all(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if membership.value("quorum",
                            "two_node") == "1" and membership.value("quorum", "wait_for_all") == "0":
            yield Hit(membership.at("quorum", "wait_for_all"),
                      "the two nodes do not wait for each other at startup", change=Remove())


@rule("COR004", Severity.ERROR, Effect.OUTAGE, "Two nodes without two_node or a quorum device",
      consequence="When either node fails, the other loses quorum and stops everything.",
      fix="set two_node: 1 with fencing, or add a quorum device on a third machine",
      source=MANUAL)
def two_without_two_node(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        voting = membership.value("quorum", "provider") == "corosync_votequorum"
        if (voting and len(membership.nodes) == 2 and membership.value("quorum", "two_node") != "1"
                and not membership.has_device):
            tie_breaker = membership.value("quorum", "auto_tie_breaker") == "1"   # one of the two may fail
            yield Hit(membership.at("quorum"), "there are two nodes, and neither two_node nor a quorum "
                                               "device", Severity.WARNING if tie_breaker else None)


@rule("COR005", Severity.ERROR, Effect.OUTAGE, "The quorum device is disabled by another option",
      consequence="votequorum ignores the device, so there is no tiebreaker although one is running.",
      fix="remove auto_tie_breaker and last_man_standing",
      source=MANUAL)
def device_disabled(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        for key in ("auto_tie_breaker", "last_man_standing"):
            if membership.has_device and membership.value("quorum", key) == "1":
                yield Hit(membership.at("quorum", key), f"{key} disables the quorum device",
                          change=Remove())


@rule("COR006", Severity.ERROR, Effect.DATA, "Quorum can shrink unsafely",
      consequence="Two partitions can both have quorum.",
      fix="set wait_for_all: 1 with last_man_standing, and remove allow_downscale",
      source=MANUAL)
def unsafe_shrinking(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if (membership.value("quorum", "last_man_standing") == "1"
                and membership.value("quorum", "wait_for_all") != "1"):
            yield Hit(membership.at("quorum", "last_man_standing"), "last_man_standing without wait_for_all",
                      change=_waiting(membership))
        if membership.value("quorum", "allow_downscale") == "1":
            yield Hit(membership.at("quorum", "allow_downscale"), "allow_downscale is not supported upstream",
                      change=Remove())


def _waiting(membership: Membership) -> Change | None:
    return Below(("wait_for_all: 1",)) if membership.entry("quorum", "wait_for_all") is None else None


@rule("COR007", Severity.ERROR, Effect.OUTAGE, "The votes do not add up",
      consequence="Quorum is reached too early, too late, or by one node alone.",
      fix="remove expected_votes and quorum_votes, so that every node has one vote",
      source=MANUAL)
def vote_arithmetic(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        votes = [_votes(entry.value if (entry := node.last("quorum_votes")) else "1")
                 for node in membership.nodes]
        expected = membership.entry("quorum", "expected_votes")
        if expected is not None and votes and not membership.has_device and expected.value != str(sum(votes)):
            yield Hit(membership.file.at(expected.line),
                      f"{expected.value} votes are expected, but the nodes have {sum(votes)}",
                      Severity.WARNING, change=Remove())
        if len(votes) > 2 and not membership.has_device and 2 * max(votes) >= sum(votes):
            node = membership.nodes[votes.index(max(votes))]
            yield Hit(membership.file.at(node.line), f"one node has {max(votes)} of {sum(votes)} votes")


def _votes(text: str) -> int:
    return int(text) if re.fullmatch(r"[0-9]{1,6}", text) else 1


@rule("COR018", Severity.ERROR, Effect.OUTAGE, "The quorum device cannot work",
      consequence="There is no tiebreaker when one is needed.",
      fix="set totem.cluster_name and a nodelist, and use algorithm ffsplit only with an even number of "
          "nodes",
      source="corosync-qdevice(8)", errata=("E020",))
def device_unsafe(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if not membership.value("totem", "cluster_name"):
            named = "a quorum device needs it" if membership.has_device else "the cluster has no name"
            yield Hit(membership.at("totem"), f"totem has no cluster_name: {named}",
                      None if membership.has_device else Severity.INFO)
        for net in membership.sections("quorum", "device", "net"):
            algorithm = net.last("algorithm")
            if algorithm is None:
                continue
            if algorithm.value in ("test", "2nodelms"):
                yield Hit(membership.file.at(algorithm.line),
                          f"algorithm {algorithm.value} is for tests only")
            if algorithm.value == "ffsplit" and len(membership.nodes) % 2:
                yield Hit(membership.file.at(algorithm.line), f"ffsplit with {len(membership.nodes)} nodes")
