"""The store cluster with more nodes, which run an agent that needs the store.

An agent is ready when its unit runs and was started with a configuration without the word ``broken``.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from ipaddress import IPv4Address

from fake_node import FakeNode
from fournines.blueprint.contribution import Contribution, Exchange, Invariant, Members
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import All, Evaluation, Fact, OnEvery, OnOthers
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import Run, Unit
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.cluster.timers import derive
from fournines.cluster.topology import Node
from fournines.engine.compile import compile
from fournines.layers.common.layer import Layer
from store_cluster import FRONT, NODES, STORE, World, make_cluster, text_at

UNIT, CONFIG = "agent.service", "/etc/agent.conf"
STATE, REGISTER = Run(("agent-state",)), Run(("register-agents",))
READY = Fact("agent.state", desired="ready")


class Listed:
    """The first controller does not list the node as down."""

    def evaluate(self, snapshot, node):
        down = snapshot.value("ctl1", "agent.down")
        return Evaluation(node not in down if isinstance(down, list) else None, about(node, "listing"))

    def __str__(self):
        return "it is listed"


LISTED, LIST = Listed(), Run(("list-agents",))


@dataclass(frozen=True)
class AgentSpec:
    line: str = "size = 1"
    coupled: bool = False
    """Whether an agent may restart only while all others are ready."""


def agent(site):
    spec = site.cluster.spec(AgentSpec)
    nodes = tuple(node.name for node in site.cluster.nodes if node.name not in NODES)
    return Contribution(
        packages=dict.fromkeys(nodes, ("agent",)),
        files=dict.fromkeys(nodes, (NodeFile(CONFIG, spec.line.encode()),)),
        services=(Service(UNIT, nodes, (CONFIG,), Gate(All((READY, LISTED)), 0.5),
                          others_ok=OnOthers(nodes, READY) if spec.coupled else None),),
        steps=(Step("agent: register", On.FIRST, {"ctl1": (REGISTER,)}, why="for a test",
                    unless=Fact("agent.registered"), needs=(f"agent: start {UNIT}",)),),
        probes=(Probe("agent.state", dict.fromkeys(nodes, STATE), text_at("state")),
                Probe("agent.registered", {"ctl1": STATE}, text_at("registered")),
                Probe("agent.down", {"ctl1": LIST}, text_at("down"))),
        invariants=(Invariant("every agent is ready", OnEvery(nodes, All((READY, LISTED))), "start it"),),
        members=(Members("agent", READY, nodes, needs=1),))


AGENT = Layer("agent", AgentSpec, ("store",), lambda cluster, timers: Exchange(), agent)


async def take_turns(count):
    """A delay that does not depend on the host's speed."""
    for _ in range(count):
        await asyncio.sleep(0)


class AgentNode(FakeNode):
    """A node whose agent takes a while to start, so that concurrent starts overlap."""

    def __init__(self, name, cloud):
        super().__init__(name, brings={"agent": (UNIT,)})
        self.cloud, self.loaded = cloud, b"broken"
        self.script(Run(("systemctl", "reset-failed", UNIT), check=False), {"rc": 0})
        self.script(STATE, lambda _: {"state": "down" if b"broken" in self.loaded or (name in cloud.faulty
                                      and b"2" in self.loaded) else "ready"})

    async def ask(self, requests, **options):
        act = next((each.act for each in requests if isinstance(each, Unit) and each.unit == UNIT), "")
        if act not in ("start", "restart"):
            return await super().ask(requests, **options)
        self.cloud.busy.add(self.name)
        self.cloud.overlaps.append(frozenset(self.cloud.busy))
        try:
            await take_turns(100)
            replies = await super().ask(requests, **options)
            self.loaded = self.files[CONFIG].content
            return replies
        finally:
            self.cloud.busy.remove(self.name)


class Cloud(World):
    """Three controllers, ``computes`` compute-only nodes, and ``others`` with their roles."""

    def __init__(self, computes, **others):
        super().__init__()
        self.faulty = set()
        """Nodes whose agent does not work with a 2 in its configuration."""
        self.busy, self.overlaps = set(), []
        """The nodes whose agent is starting now, and that set at each start."""
        self.roles = {**{f"cmp{number}": ("compute",) for number in range(1, computes + 1)}, **others}
        self.nodes |= {name: AgentNode(name, self) for name in self.roles}
        first = self.nodes["ctl1"]
        first.script(REGISTER, lambda _: self.events.append("registered") or {"rc": 0})
        first.script(LIST, lambda _: {"down": [name for name in self.roles if self.nodes[name].unreachable]})
        first.script(STATE, lambda _: {"registered": "registered" in self.events})

    def cluster(self, **settings):
        small = make_cluster()
        more = (Node(name, {"management": IPv4Address("10.0.0.1") + number}, roles=roles)
                for number, (name, roles) in enumerate(self.roles.items()))
        return replace(small, nodes=(*small.nodes, *more),
                       layers={**small.layers, "agent": AgentSpec(**settings)})

    def blueprint(self, **settings):
        cluster = self.cluster(**settings)
        return compile(cluster, derive(cluster), {}, (STORE, FRONT, AGENT))

    def running(self, line):
        return [name for name in self.roles if self.nodes[name].loaded == line.encode()]
