"""Take brokers out of the RabbitMQ cluster, with their quorum queue replicas, and delete nodes' RPC queues.

A reinstalled broker must be forgotten too. The others would refuse it, because it does not know of them.
"""

from __future__ import annotations

import shlex
from dataclasses import dataclass, replace
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, Not, OnAny, Predicate, Surely, Test
from fournines.blueprint.requests import JsonValue, Run, RunInUnit
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Step
from fournines.cluster.topology import COMPUTE
from fournines.layers.common import backends
from fournines.layers.common.departure import Departure, Split
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import artifacts, health
from fournines.layers.rabbitmq.health import RETRIED

PLACEMENT = "messaging.placement"
RPC_QUEUES = "messaging.rpc queues"
_TOPICS = "compute(-alt)?|conductor|scheduler|cinder-[a-z]+"
_END_OF_LIST = "end"   # erl_call prints nothing and exits with 0 if the query fails
_TOOL_S = 600.0   # every queue changes its members by a Raft round


@dataclass(frozen=True, slots=True)
class Placement:
    """Where the queues are. Each entry has a set of nodes, and one of the queues on exactly those."""

    replicated: tuple[tuple[frozenset[str], str], ...]
    unreplicated: tuple[tuple[frozenset[str], str], ...]
    """Durable classic queues that have messages."""

    @property
    def hosts(self) -> frozenset[str]:
        """The nodes with any replica."""
        return frozenset(node for nodes, _ in self.replicated for node in nodes)


@replies.json_text("not a list of queues")
def parse_placement(said: Any) -> Placement:
    """Parse the output of ``placement.erl``."""
    def placed(row: Any) -> tuple[frozenset[str], str]:
        return frozenset(name.removeprefix("rabbit@") for name in row["nodes"]), str(row["queue"])

    return Placement(tuple(map(placed, said["replicated"])), tuple(map(placed, said["unreplicated"])))


def queues_survive(leaving: tuple[str, ...]) -> Predicate:
    """No queue has half or more of its replicas, or its only messages, on the leaving brokers."""
    def problem(placement: Placement, _node: str) -> str:
        lost = []
        for nodes, queue in (*placement.replicated, *placement.unreplicated):
            if nodes and 2 * len(nodes.intersection(leaving)) >= len(nodes):
                lost.append(f"queue {queue} is on {name_list(sorted(nodes))}")
        return "; ".join(lost)

    text = f"every queue keeps a majority of its replicas without {name_list(leaving)}"
    return Check(PLACEMENT, Placement, text, problem, names_node=False)


def forget(site: Site, departure: Departure) -> Work:
    """Delete the replicas of each departing broker, then the broker."""
    members = departure.split(departure.before.controllers)
    if not members.leaving or site.cluster.pattern("messaging") == "active-passive":
        return Work()
    question = source("rabbitmq", "placement.erl")
    asked = _ask(site, members.staying, question)
    survive = queues_survive(members.names)
    stopped = (Invariant(f"the former broker of {name} does not run",
                         Not(OnAny(members.staying, Surely(Fact(health.BROKER, "running", Test.HAS, name)))),
                         "power the former machine off, or make it reachable; if it has only just gone, "
                         "try again in a minute")
               for name in members.names if name not in departure.running)
    work = Work(probes=(Probe(PLACEMENT, asked, parse_placement),), requires=(
        members.majority("RabbitMQ", health.SERVES), *stopped,
        Invariant(str(survive), OnAny(members.staying, survive),
                  "add replicas on the other brokers (rabbitmq-queues grow), let consumers empty a classic "
                  "queue, or delete the queue")))
    for name in members.names:
        work = work.then(Work(_steps(members, name)))
    return work


def _ask(site: Site, brokers: tuple[str, ...], question: str) -> dict[str, Run]:
    return {name: replace(health.asking(artifacts.query_address(site.cluster, site.cluster.node(name))),
                          stdin=question) for name in brokers}


def _steps(members: Split, name: str) -> tuple[Step, ...]:
    broker = artifacts.member(name)
    shrink = members.step(f"messaging: delete the queue replicas of {name}",
                          "a queue would wait for that replica to catch up",
                          lambda _: (Run((*RETRIED, "rabbitmq-queues", "shrink", broker),
                                         timeout_s=_TOOL_S),),
                          done=Not(Fact(PLACEMENT, "hosts", Test.HAS, name)), healthy=health.SERVES)
    command = RunInUnit("fournines-forget-broker.service",
                        (*RETRIED, "rabbitmqctl", "forget_cluster_node", broker), timeout_s=_TOOL_S)
    return shrink, members.step(
        f"messaging: forget the broker of {name}", "the others count it towards their majority",
        lambda _: (command,), done=All((health.SERVES, Not(Fact(health.BROKER, "members", Test.HAS, name)))),
        healthy=health.SERVES, needs=(shrink.name,))


def delete_rpc_queues(site: Site, departure: Departure) -> Work:
    """The RPC queues of a removed node's daemons never expire, unlike their reply and fanout queues."""
    computes = departure.split(departure.before.with_role(COMPUTE)).names
    brokers = departure.split(departure.before.controllers)
    names = tuple(dict.fromkeys((*brokers.names, *computes)))
    if departure.returns or not names or site.cluster.pattern("messaging") == "active-passive":
        return Work()
    # A host may be an FQDN. Cinder adds @ and a back end, also to the cluster's name, whose queue must stay.
    ending = "[.]" if site.cluster.name in names else "[.@]"
    pattern = f"^({_TOPICS})[.]({'|'.join(names)})({ending}|$)"
    hosts = backends.rpc_virtual_hosts(site.cluster)
    listed = ", ".join(f'<<"{host}">>' for host in hosts)
    question = ('ready = rabbit_boot_state:get(), [io:format("~s~n", [Name])'
                " || {resource, Host, _, Name} <- rabbit_amqqueue:list_names(),"
                f' lists:member(Host, [{listed}]), re:run(Name, "{pattern}") =/= nomatch],'
                f' io:put_chars("{_END_OF_LIST}").\n')
    probe = Probe(RPC_QUEUES, _ask(site, brokers.staying, question), _parse_queues)
    delete = (f'rabbitmqctl --silent -p "$0" list_queues name | sed -nE {shlex.quote(f"/{pattern}/p")}'
              ' | xargs -rn1 rabbitmqctl -p "$0" delete_queue')
    step = brokers.step(
        f"messaging: delete the RPC queues of {name_list(names)}",
        "a later node of the same name would get the requests in them",
        lambda _: tuple(Run(("bash", "-o", "pipefail", "-c", delete, host), timeout_s=_TOOL_S)
                        for host in hosts),
        done=Fact(RPC_QUEUES, desired=()), healthy=health.SERVES)
    return Work((step,), (probe,))


def _parse_queues(reply: JsonValue) -> tuple[str, ...]:
    names = replies.words(reply)
    if names[-1:] != (_END_OF_LIST,):
        raise Unreadable("not a list of queues")
    return names[:-1]
