"""Rules for Corosync and Pacemaker: the votes must allow a majority, and every node needs fencing."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from fournines.cluster.document import Problem
from fournines.cluster.draft import Draft, called
from fournines.cluster.fencing_speed import WATCHDOG
from fournines.cluster.topology import COMPUTE, CONTROLLER
from fournines.cluster.wording import proposal

BMC_AGENT = re.compile(r"fence_(redfish|ipmilan|ipmilanplus|idrac|imm|ilo[2-5]?)")   # one device per machine
_PLACE, _OUTLET = ("ip", "ipaddr", "ipport"), ("plug", "port", "systems_uri")
_ALWAYS = ("storage", "san")
_ACTIVE_PASSIVE = (*_ALWAYS, "database", "messaging", "api", "network")


def membership(draft: Draft) -> Iterator[Problem]:
    """Active-passive layers need Pacemaker, and Pacemaker needs at least two members."""
    if "membership" in draft.layers:
        controllers = draft.controller_count
        if draft.nodes_written == len(draft.nodes) and controllers < 2:
            yield Problem(("layers", "membership"), "layer membership needs two controllers for failover, "
                                                    f"and there is {'only one' if controllers else 'none'}",
                          "write at least two nodes without arbitrator: true", at_key=True)
        yield from _votes(draft, controllers)
        yield from _fencing(draft)
        return
    for layer in _ACTIVE_PASSIVE:
        needs_it = layer in _ALWAYS or draft.specs.pattern(layer) == "active-passive"
        if layer in draft.layers and needs_it:
            yield Problem(("layers", layer), f"layer {layer} needs Pacemaker, but there is no layer "
                          "membership", "write membership: {fencing: [...]} under layers", at_key=True)


def _votes(draft: Draft, controllers: int) -> Iterator[Problem]:
    """The number of votes, an arbitrator's included, must be odd. Two members alone are the exception,
    because fencing decides between them."""
    elsewhere = draft.specs.membership.arbitrator
    nodes = [node for node in draft.nodes if node.arbitrator]
    for node in nodes[0 if elsewhere else 1:]:
        yield Problem((*node.path, "arbitrator"), f"{called(node)} is a second arbitrator beside "
                                                  f"{elsewhere or called(nodes[0])}, but Corosync uses only "
                                                  "one", "remove one of them")
    for node in draft.nodes:
        if elsewhere and elsewhere in (node.name, *map(str, node.addresses.values())):
            yield Problem(("layers", "membership", "arbitrator"), f"the arbitrator {elsewhere} is "
                          f"{called(node)}, which belongs to the cluster",
                          "write the address of another machine, or a node with arbitrator: true")
    if draft.nodes_written != len(draft.nodes) or controllers < 2:
        return
    if not nodes and not elsewhere:
        if controllers > 2 and controllers % 2 == 0:
            yield Problem(("nodes",), f"{controllers} controllers can split into equal halves, and layer "
                                      "membership needs a majority",
                          f"use {controllers - 1} or {controllers + 1} controllers, or add a node with "
                          "arbitrator: true")
    elif controllers % 2:
        path = ("layers", "membership", "arbitrator") if elsewhere else (*nodes[0].path, "arbitrator")
        yield Problem(path, f"{controllers} controllers and an arbitrator have an even number of votes, so a "
                            "split can leave no majority",
                      f"remove the arbitrator, or use {controllers - 1} or {controllers + 1} controllers")


def _fencing(draft: Draft) -> Iterator[Problem]:
    """Every node can be powered off by a device."""
    settings = draft.layers["membership"]
    devices = draft.specs.membership.fencing
    if settings is None or isinstance(devices, str):
        return
    if not devices:
        yield Problem(("layers", "membership"), "layer membership has no fencing, so the resources of a lost "
                                                "node could never be started elsewhere",
                      "write fencing: with a device for each node, such as [{agent: fence_redfish, nodes: "
                      "{NAME: {ip: ADDRESS}}, secrets: {password: bmc}}]; in a lab, fencing: lab",
                      at_key=True)
        return
    remote = draft.specs.instances.recover or draft.is_invalid("instances")
    names = [node.name for node in draft.nodes
             if node.name and (node.has(CONTROLLER) or (remote and node.has(COMPUTE)))]
    for index, device in enumerate(devices):
        for name in device.nodes:
            if name not in names:
                yield Problem(("layers", "membership", "fencing", index, "nodes", name),
                              f"a fencing device names node {name}, which does not exist",
                              proposal(name, names), at_key=True)
    yield from _targets(devices, names)
    switches = [device for device in devices if device.agent != WATCHDOG]
    yield from _watchdog(draft, devices, names)
    for name in names:
        if not any(name in device.nodes or not device.nodes for device in switches):
            yield Problem(("layers", "membership", "fencing"), f"node {name} has no fencing device",
                          f"add {name}: {{...}} under a device's nodes, or add a device")


def _targets(devices: Any, names: list[str]) -> Iterator[Problem]:
    """Two nodes must not share a fencing target. The wrong machine would be powered off while the lost one
    keeps writing, and a status query cannot reveal that."""
    seen: dict[tuple[str, frozenset[tuple[str, str]]], str] = {}
    for index, device in enumerate(devices):
        for name in device.nodes or names:
            told = {**device.parameters, **device.nodes.get(name, {})}
            target = frozenset((key, str(told[key])) for key in (*_PLACE, *_OUTLET) if key in told)
            if not target or not (BMC_AGENT.fullmatch(device.agent) or set(_OUTLET) & set(told)):
                continue   # Pacemaker passes the node's name to the agent
            other = seen.setdefault((device.agent, target), name)
            if other != name:
                yield Problem(("layers", "membership", "fencing", index, "nodes", name),
                              f"{device.agent} has the same target for {name} and {other}, so the wrong "
                              "machine would be powered "
                              "off", "give each node its own address, plug or system")


def _watchdog(draft: Draft, devices: Any, names: list[str]) -> Iterator[Problem]:
    """Watchdog fencing needs a real quorum, and is slower than any power switch."""
    for index, watchdog in enumerate(devices):
        path = ("layers", "membership", "fencing", index)
        if watchdog.agent != WATCHDOG:
            continue
        arbitrated = draft.specs.membership.arbitrator or any(
            node.arbitrator for node in draft.nodes)
        if len(names) == 2 and not arbitrated:
            yield Problem(path, "two nodes both keep quorum in a partition, so neither watchdog would reset "
                                "its node", "add an arbitrator: a third node with arbitrator: true")
        for name in names:
            switches = [device.level for device in devices if device.agent != WATCHDOG
                        and (name in device.nodes or not device.nodes)]
            if switches and watchdog.level <= max(switches):
                yield Problem(path, f"the watchdog has level {watchdog.level}, but must come after the power "
                                    f"switch of {name} (level {max(switches)}), which is faster and confirms "
                                    "its action",
                              f"write level: {max(switches) + 1}")
