"""Pacemaker resources: their agents, operations and timeouts."""

from __future__ import annotations

from fournines.audit.change import Swap, new_value, without_word
from fournines.audit.cloud import Cloud
from fournines.audit.knowledge.agents import exists, unknown_parameters
from fournines.audit.knowledge.keywords import misspelling_of
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.goal import detection_s
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.resources import PROMOTED, UNPROMOTED, Cluster, Operation, Primitive
from fournines.findings import Severity

EXPLAINED = "Pacemaker Explained"


@rule("PCM005", Severity.ERROR, Effect.OUTAGE, "A resource has no monitor",
      consequence="Pacemaker does not notice when the service dies.",
      fix="add op monitor interval=10s timeout=20s",
      source=f"{EXPLAINED}, Monitoring resources for failure")
def unwatched(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.primitives:
            if not each.agent or each.partial:
                continue   # what it refers to may have one
            if each.agent.endswith(":Dummy"):
                continue   # it runs nothing that could die
            off = [monitor for monitor in each.monitors
                   if (enabled := monitor.settings.get("enabled")) is not None and enabled.off]
            if len(off) == len(each.monitors):
                yield Hit(off[0].at if off else each.at, f"{each.id} has no monitor"
                          f"{' that is enabled' if off else ''}", Severity.INFO if each.fences else None)


@rule("PCM006", Severity.ERROR, Effect.OUTAGE, "A promotable resource is not monitored in both roles",
      consequence="A dead primary goes unnoticed, or a broken secondary is found only when it is needed.",
      fix="add two monitors with different intervals, such as 29s role=Promoted and 31s role=Unpromoted",
      source=f"{EXPLAINED}, Monitoring promotable clone resources")
def one_role_watched(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for container in cluster.containers:
            each = cluster.resources.get(container.members[0].text) if container.members else None
            if not container.promotable or each is None or not each.monitors:
                continue
            roles = {monitor.role for monitor in each.monitors}
            if not roles & PROMOTED:
                yield Hit(each.monitors[0].at, f"{each.id} has no monitor for the Promoted role")
            if not roles & {*UNPROMOTED, "", "Started"}:
                yield Hit(each.monitors[0].at, f"{each.id} has no monitor for the Unpromoted role",
                          Severity.WARNING)
            seen: dict[float, Operation] = {}
            for monitor in each.monitors:
                if seen.setdefault(monitor.interval_s, monitor) is not monitor:
                    yield Hit(monitor.at, f"two monitors of {each.id} have the interval "
                                          f"{monitor.interval_s:g} s: one is ignored")


_STARTING = ("start", "stop", "promote", "demote", "notify")


@rule("PCM007", Severity.WARNING, Effect.OUTAGE, "An operation's timeout is shorter than its agent advises",
      consequence="A slow but normal operation counts as failed. A failed start bans the node, a failed "
                  "stop fences it, and a failed monitor restarts the service.",
      fix="set at least the timeout that crm ra info AGENT advises",
      source="the agents' meta-data", errata=("E063", "E064", "E069", "E086"))
def impatient(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.primitives:
            known = cluster.knowledge(each)
            if known is None:
                continue
            promotable = any(container.promotable for container in cluster.around(each.id))
            used = [name for name in _STARTING if name in ("start", "stop") or promotable]
            short = [(name, each.operation(name)) for name in used]
            yield from _impatient(cluster, each, short)
            yield from _impatient(cluster, each, [("monitor", monitor) for monitor in each.monitors])


def _impatient(cluster: Cluster, each: Primitive, operations: list[tuple[str, Operation | None]]) -> Hits:
    known = cluster.knowledge(each)
    unset = []
    far_too_short = False   # agents advise generously, so a small shortfall is only a note
    for name, operation in operations:
        advised_s = known.timeouts_s.get(name, 0.0) if known else 0.0
        given_s = cluster.timeout_s(operation)
        if given_s >= advised_s:
            continue
        serious = name not in ("monitor", "notify") and advised_s >= max(4 * given_s, 100)
        if operation is None:
            far_too_short |= serious
            unset.append(f"{name} ({given_s:g} s by default, advised {advised_s:g} s)")
        else:
            yield Hit(operation.at,
                      f"{name} of {each.id} times out after {given_s:g} s, but its agent advises "
                      f"{advised_s:g} s", None if serious else Severity.INFO,
                      change=_patient(operation, advised_s))
    if unset:
        yield Hit(each.at, f"{each.id} sets no timeout for {', '.join(unset)}",
                  None if far_too_short else Severity.INFO)


def _patient(operation: Operation, advised_s: float) -> Swap | None:
    limit = operation.settings.get("timeout")
    if limit is None or limit.at.line != operation.at.line:
        return None
    return new_value("timeout", limit.text, f"{advised_s:g}s", limit.at.column)


@rule("PCM008", Severity.ERROR, Effect.DATA, "on-fail prevents recovery",
      consequence="An ignored stop failure starts the resource on a second node while it still runs. With "
                  "block or stop, nothing recovers it.",
      fix="remove on-fail; Pacemaker then fences after a failed stop and restarts after other failures",
      source=f"{EXPLAINED}, on-fail")
def passed_over(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.primitives:
            for operation in each.operations:
                policy = operation.settings.get("on-fail")
                if policy is None:
                    continue
                wrong = (policy.text == "ignore" or (operation.name == "stop" and policy.text == "block")
                         or (operation.name == "monitor" and policy.text in ("stop", "block")))
                if wrong:
                    yield Hit(policy.at, f"{operation.name} of {each.id} has on-fail={policy.text}",
                              None if (operation.name, policy.text) == ("stop", "ignore")
                              else Severity.INFO if operation.name == "stop" else Severity.WARNING,
                              change=without_word("on-fail", policy.text, policy.at.column))


_ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}


@rule("PCM020", Severity.INFO, Effect.BLIND, "Syntax that Pacemaker 3 has removed or deprecated",
      consequence="Resources and constraints that use it need converting before an upgrade.",
      fix="use a clone with meta promotable=true, promoted-max, and the roles Promoted and Unpromoted",
      source="Pacemaker ChangeLog, 3.0.0", errata=("E064", "E070"), versions="removed in Pacemaker 3.0")
def old_syntax(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for container in cluster.containers:
            if container.kind in ("ms", "master"):
                yield Hit(container.at,
                          f"{container.kind} {container.id} is now written as a promotable clone")
            for name in ("master-max", "master-node-max"):
                if name in container.meta:
                    yield Hit(container.meta[name].at,
                              f"{name} is now called {name.replace('master', 'promoted')}",
                              change=Swap(rf"\b{name}=", name.replace("master", "promoted") + "="))
        for each in cluster.primitives:
            for operation in each.operations:
                if operation.role in ("Master", "Slave"):
                    yield Hit(operation.at,
                              f"the role {operation.role} of {each.id} is now called "
                              f"{_ROLES[operation.role]}",
                              change=new_value("role", operation.role, _ROLES[operation.role]))
        for colocation in cluster.colocations:
            if {colocation.role, colocation.with_role} & {"Master", "Slave"}:
                yield Hit(colocation.at,
                          f"{colocation.id} names a role that is now called Promoted or Unpromoted",
                          change=Swap(r":Master\b", ":Promoted"))


@rule("PCM021", Severity.ERROR, Effect.OUTAGE, "An agent or parameter is unknown or missing",
      consequence="If the agent or a required parameter is missing, the resource starts on no node. An "
                  "unknown parameter is ignored.",
      fix="set the parameters that crm ra info AGENT lists as required",
      source="the agents' meta-data (Debian 12), and the repository of OpenStack's agents",
      errata=("E092", "E127", "E129"))
def no_such_agent(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.primitives:
            known = cluster.knowledge(each)
            if not exists(each.agent):
                yield Hit(each.at, f"the audit does not know the agent {each.agent}", Severity.INFO,
                          "make sure that it is installed on every node: crm ra info AGENT")
            if known is None:
                continue
            for name in sorted(unknown_parameters(each.agent, frozenset(each.parameters))):
                meant = misspelling_of(name, known.parameters)
                if meant:
                    yield Hit(each.parameters[name].at, f"{each.type} has no parameter {name}; did you mean "
                                                        f"{meant}?", Severity.WARNING, "correct the spelling")
                else:   # agents gain and lose parameters between versions
                    yield Hit(each.parameters[name].at, f"the audit does not know the parameter {name} of "
                              f"{each.type}", Severity.INFO, "compare with crm ra info AGENT on a node")
            for name in () if each.partial else sorted(known.required - each.parameters.keys()):
                yield Hit(each.at, f"{each.id} does not set {name}, which its agent requires")


@rule("PCM028", Severity.INFO, Effect.SLOW, "A monitor interval is long",
      consequence="A dead service stays down for up to one interval before recovery starts.",
      fix="use the interval that the agent advises",
      source="the agents' meta-data", errata=("E083",))
def rarely_watched(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        if cluster.ours:
            continue   # its intervals are derived from its recovery target
        for each in cluster.primitives:
            known = cluster.knowledge(each)
            promotable = any(container.promotable for container in cluster.around(each.id))
            for monitor in each.monitors:
                slow = monitor.interval_s > detection_s(cloud) and known is not None and not promotable
                if slow and known is not None and 0 < known.interval_s < monitor.interval_s:
                    yield Hit(monitor.at,
                              f"{each.id} is monitored every {monitor.interval_s:g} s, but its agent "
                              f"advises {known.interval_s:g} s", change=_sooner(monitor, known.interval_s))


def _sooner(monitor: Operation, advised_s: float) -> Swap | None:
    interval = monitor.settings.get("interval")
    return new_value("interval", interval.text, f"{advised_s:g}s", interval.at.column) if interval else None


@rule("FSY001", Severity.WARNING, Effect.OUTAGE, "A file system monitor checks only the mount",
      consequence="A failed, hung or read-only disk goes unnoticed. The service keeps answering from memory "
                  "while all writes hang.",
      fix="add OCF_CHECK_LEVEL=20 to the monitor, which then tests a write",
      source="ocf_heartbeat_Filesystem(7)", errata=("E066",))
def shallow_check(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.of_type("Filesystem"):
            levels = [monitor.settings.get("OCF_CHECK_LEVEL") for monitor in each.monitors]
            # Our agents check the disk themselves if their monitor is given the directory.
            evaluated = any("directory" in monitor.settings for name in cluster.beside(each.id)
                            if name in cluster.resources for monitor in cluster.resources[name].monitors)
            if levels and not evaluated and not any(level is not None and level.text in ("10", "20")
                                                    for level in levels):
                yield Hit(each.monitors[0].at,
                          f"the monitor of {each.id} checks that it is mounted, but not that it works",
                          change=Swap(r"(\bmonitor\b)", r"\1 OCF_CHECK_LEVEL=20"))
