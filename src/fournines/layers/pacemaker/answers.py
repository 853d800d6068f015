"""Parse the output of Corosync's and Pacemaker's tools."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any

from lxml import etree

from fournines.blueprint import replies
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import JsonValue
from fournines.blueprint.resources import Placed, Placements
from fournines.blueprint.snapshot import Unreadable

QUORUM, LINKS, PACEMAKER = "membership.quorum", "membership.links", "membership.pacemaker"
COROSYNC_CONF, DEVICE = "membership.corosync_conf", "membership.device"
CONTROLLER = "membership.controller"
ARBITRATOR, CERTIFICATES = "membership.arbitrator", "membership.certificates"
SBD, WATCHDOG_DEVICE, MAY_END = ("membership.sbd", "membership.watchdog_device",
                                 "membership.watchdog_may_end")
CIB_ON_DISK, WATCHDOG_WAIT = "membership.cib_on_disk", "membership.stonith_watchdog_timeout"
CONFIGURATION, FENCING, VERIFIED = ("membership.configuration", "membership.fencing", "membership.verified")
_SECONDS = {"": 1, "s": 1, "sec": 1, "ms": 1e-3, "msec": 1e-3, "us": 1e-6, "usec": 1e-6, "m": 60, "min": 60,
            "h": 3600, "hr": 3600}


class Vote(StrEnum):
    """The state of the arbitrator's vote on a member."""

    GIVEN = "given"
    WITHHELD = "withheld"
    NOT_ASKED = "not asked"   # no quorum device runs there, whether or not one is configured


@dataclass(frozen=True, slots=True)
class Quorum:
    """The votes as this node counts them."""

    quorate: bool
    expected: int
    votes: int
    needed: int
    """The quorum."""
    arbitrator: Vote = Vote.NOT_ASKED

    @property
    def spare(self) -> int:
        """Votes that may be lost."""
        return self.votes - self.needed


@dataclass(frozen=True, slots=True)
class Arbitrator:
    """The state of corosync-qnetd."""

    members: int
    """The number of connected members."""


@dataclass(frozen=True, slots=True)
class Sbd:
    """The state of sbd.service."""

    enabled: bool
    running: bool


@dataclass(frozen=True, slots=True)
class Links:
    """This node's Corosync links."""

    connected: int
    broken: tuple[str, ...]
    """A description of each link that is down."""


@dataclass(frozen=True, slots=True)
class Pacemaker:
    """The cluster as this node sees it."""

    quorate: bool
    dc: str
    nodes: Mapping[str, str]
    """By name: online, standby, maintenance, pending, offline, or unclean (lost and not yet fenced)."""
    failures: tuple[str, ...]
    """The recorded failed actions."""
    barred: tuple[str, ...]
    """Resources that reached their migration threshold on a node."""
    fenced: Mapping[str, float]
    """When each node was last fenced, in seconds since the epoch."""
    maintenance: bool = False
    """The cluster is in maintenance mode, so Pacemaker starts, stops and recovers nothing."""
    unmanaged: tuple[str, ...] = ()
    """Resources that Pacemaker does not manage."""


@dataclass(frozen=True, slots=True)
class Difference:
    """How the running configuration differs from the desired one."""

    early: tuple[str, ...]
    """Differences from the configuration without the services, or ``whole`` if one is configured."""
    whole: tuple[str, ...]
    """Differences from the complete configuration."""
    preview: tuple[str, ...]
    """What Pacemaker would do after the change."""
    digest: str = ""
    """A hash of this node's copy, including what other tools wrote."""

    def of(self, which: str) -> tuple[str, ...]:
        """The differences from ``early`` or ``whole``. A cluster that has the whole has the early part too.
        """
        return () if which == "early" and not self.whole else getattr(self, which)


@dataclass(frozen=True, slots=True)
class SelfTests:
    """The last successful fencing tests on this node, by device."""

    digests: Mapping[str, str] = field(default_factory=dict)
    """The digest of the parameters that were tested."""
    at_s: Mapping[str, float] = field(default_factory=dict)
    """The time, in seconds since the epoch."""


@dataclass(frozen=True, slots=True)
class Verified:
    """The result of ``crm_verify`` for the running configuration."""

    clean: bool
    said: str


@replies.command
def parse_quorum(done: Completed) -> Quorum:
    """From ``corosync-quorumtool -s``: lines of ``Name: value``."""
    lines = (line.partition(":") for line in done.stdout.splitlines())
    found = {name.strip(): value.split() for name, colon, value in lines if colon}
    try:
        expected, votes, needed = (int(found[name][0])
                                   for name in ("Expected votes", "Total votes", "Quorum"))
        return Quorum(found["Quorate"][0] == "Yes", expected, votes, needed, _vote(done.stdout))
    except (KeyError, IndexError, ValueError):
        said = f"{done.stdout} {done.stderr}".strip().splitlines()
        raise Unreadable(said[-1] if said else "no answer") from None


def _vote(text: str) -> Vote:
    """Parse the ``Qdevice`` column of this node's line: A is alive, V is voting, NR is not registered."""
    own = next((line.split() for line in text.splitlines() if line.rstrip().endswith("(local)")), [])
    flags = own[2].split(",") if len(own) >= 5 else []
    if "A" in flags and "V" in flags:
        return Vote.GIVEN
    return Vote.WITHHELD if {"A", "NA", "V", "NV"} & set(flags) else Vote.NOT_ASKED


@replies.command
def parse_device(done: Completed) -> bool:
    """Whether the running Corosync has a quorum device configured, from ``corosync-cmapctl -g``."""
    if done.code != 0 and "CS_ERR_NOT_EXIST" not in done.stderr:
        raise Unreadable(done.stderr.strip() or "no answer")
    return done.code == 0


@replies.command
def parse_arbitrator(done: Completed) -> Arbitrator:
    """From ``corosync-qnetd-tool -s``."""
    found = re.search(r"^Connected clients:\s*(\d+)$", done.stdout, re.MULTILINE)
    if found is None:
        raise Unreadable((done.stderr or "no answer").strip())
    return Arbitrator(int(found[1]))


def parse_seconds(reply: JsonValue) -> float:
    """Parse a duration in the CIB. Pacemaker takes a plain number as seconds."""
    text = replies.stripped(reply)
    found = re.fullmatch(r"(-?\d+)\s*([a-z]*)", text.lower())
    if found is None or found[2] not in _SECONDS:
        raise Unreadable(f"not a duration: {text}")
    return int(found[1]) * _SECONDS[found[2]]


def parse_sbd(reply: JsonValue) -> Sbd:
    """Parse the facts of a single unit."""
    unit = replies.unit(reply)
    return Sbd(unit.enabled == "enabled", unit.active == "active")


def parse_links(reply: JsonValue) -> Links:
    """From ``corosync-cfgtool -n``: a ``nodeid:`` line for each other node, then its ``LINK:`` lines."""
    node, connected, broken = "", 0, []
    for line in replies.stdout(reply).splitlines():
        words = line.split()
        if words[:1] == ["nodeid:"] and len(words) >= 3:
            node = words[1]
            if words[2] != "reachable":
                broken.append(f"node {node} is {words[2]}")
        elif words[:1] == ["LINK:"]:
            way = re.search(r"\((\S+?)->(\S+?)\)", line)
            if "connected" in words:
                connected += 1
            else:
                broken.append(f"link {words[1]} to {way[2] if way else f'node {node}'} is down")
    return Links(connected, tuple(broken))


def _result(reply: JsonValue, tool: str = "crm_mon") -> etree._Element:
    try:
        root = etree.fromstring(replies.stdout(reply).encode(), etree.XMLParser(resolve_entities=False))
    except etree.XMLSyntaxError:
        raise Unreadable(f"the output of {tool} is not XML") from None
    status = root.find("status")
    if status is None or status.get("code") != "0":
        raise Unreadable("Pacemaker is not running" if status is None else f"{tool}: {status.get('message')}")
    return root


def _true(element: etree._Element, name: str) -> bool:
    return element.get(name) == "true"


def _state(node: etree._Element) -> str:
    for name in ("unclean", "pending"):
        if _true(node, name):
            return name
    if not _true(node, "online"):
        return "offline"
    return next((name for name in ("maintenance", "standby") if _true(node, name)), "online")


def _nodes(root: etree._Element) -> dict[str, str]:
    return {node.get("name") or "": _state(node) for node in root.iterfind("nodes/node")}


def _controller(root: etree._Element) -> tuple[bool, str]:
    found = root.find("summary/current_dc")
    if found is None or not _true(found, "present"):
        return False, ""
    return _true(found, "with_quorum"), found.get("name") or ""


def parse_pacemaker(reply: JsonValue) -> Pacemaker:
    """From ``crm_mon --output-as=xml``."""
    root = _result(reply)
    failures = tuple(f"{each.get('op_key')} on {each.get('node')}: {each.get('exitstatus')}"
                     for each in root.iterfind("failures/failure"))
    options = root.find("summary/cluster_options")
    return Pacemaker(*_controller(root), _nodes(root), failures, tuple(_barred(root)), _fenced(root),
                     maintenance=options is not None and _true(options, "maintenance-mode"),
                     unmanaged=_unmanaged(root))


def _unmanaged(root: etree._Element) -> tuple[str, ...]:
    """The unmanaged resources, each once and without clone instance numbers."""
    return tuple(dict.fromkeys((each.get("id") or "").partition(":")[0]
                               for each in root.iterfind("resources//resource")
                               if each.get("managed") == "false"))


def _barred(root: etree._Element) -> Iterator[str]:
    for node in root.iterfind("node_history/node"):
        for each in node.iterfind("resource_history"):
            failed, threshold = (_score(each.get(name)) for name in ("fail-count", "migration-threshold"))
            if 0 < threshold <= failed:
                yield f"{each.get('id')} on {node.get('name')}: failed {each.get('fail-count')} times"


def _score(text: str | None) -> float:
    return math.inf if text == "INFINITY" else float(text or 0)


def _fenced(root: etree._Element) -> dict[str, float]:
    """The last success for each node."""
    found: dict[str, float] = {}
    for event in root.iterfind("fence_history/fence_event"):
        if event.get("status") == "success":
            node, ended = event.get("target") or "", datetime.fromisoformat(event.get("completed") or "")
            found[node] = max(ended.replace(tzinfo=ended.tzinfo or UTC).timestamp(), found.get(node, 0.0))
    return found


def parse_controller(reply: JsonValue) -> str:
    """The state of the node's controller, such as ``S_IDLE``. From ``crmadmin --status --output-as=xml``."""
    controller = _result(reply, "crmadmin").find("crmd")
    if controller is None:
        raise Unreadable("Pacemaker's controller does not answer")
    return controller.get("state", "")


def parse_placements(reply: JsonValue) -> Placements:
    """From ``crm_mon --output-as=xml``."""
    root = _result(reply)
    nodes = _nodes(root)
    return Placements(
        *_controller(root),
        online=tuple(name for name, state in nodes.items() if state in ("online", "standby", "maintenance")),
        offline=tuple(name for name, state in nodes.items() if state == "offline"),
        placed=tuple(_placed(root)),
        bans=tuple(each.get("id") or "" for each in root.iterfind("bans/ban")))


def _placed(root: etree._Element) -> Iterator[Placed]:
    resources = root.find("resources")
    for each in resources.iter("resource") if resources is not None else ():
        if not _true(each, "active") or each.get("role") in ("Stopped", "Starting", None):
            continue
        for node in each.iterfind("node"):
            yield Placed((each.get("id") or "").partition(":")[0], node.get("name") or "",
                         each.get("role") or "", _true(each, "failed"))


@replies.json_text("unexpected output of cib_load.py")
def parse_difference(found: Any) -> Difference:
    """From ``cib_load.py compare``."""
    def lines(name: str) -> tuple[str, ...]:
        listed = found.get(name)
        return tuple(map(str, listed)) if isinstance(listed, list) else ()

    return Difference(lines("early"), lines("whole"), lines("preview"), str(found.get("digest", "")))


@replies.json_text("unexpected output of fence_test.py")
def parse_self_tests(report: Any) -> SelfTests:
    """From ``fence_test.py report``."""
    found = {name: each for name, each in report.items() if isinstance(each, dict)}
    return SelfTests({name: str(each.get("digest")) for name, each in found.items()},
                     {name: float(each.get("at_s", 0.0)) for name, each in found.items()})


@replies.command
def parse_verified(done: Completed) -> Verified:
    """From ``crm_verify --live-check``."""
    said = done.stderr.strip()
    return Verified(done.code == 0 and not said, said or "nothing")
