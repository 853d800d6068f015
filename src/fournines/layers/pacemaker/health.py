"""Probes and invariants for Corosync and Pacemaker."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.constraints import primitives_of, together
from fournines.blueprint.contribution import Invariant, Members, SelfTest, Singleton
from fournines.blueprint.predicate import (
    Agree,
    All,
    Evaluation,
    Fact,
    OnAny,
    OnEvery,
    OnExactly,
    Predicate,
    Test,
)
from fournines.blueprint.requests import FileFacts, Run
from fournines.blueprint.resources import RESOURCES, Resources, Runs, promoted_on_one, runs_on_one
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import (
    answers,
    arbitrator,
    artifacts,
    authkey,
    configuration,
    fencing,
    reach,
    watchdog,
)
from fournines.layers.pacemaker.answers import (
    CONFIGURATION,
    CONTROLLER,
    COROSYNC_CONF,
    DEVICE,
    FENCING,
    LINKS,
    PACEMAKER,
    QUORUM,
    VERIFIED,
)

QUORATE = Fact(QUORUM, "quorate")
_PROBE_S = 15.0


def probes(site: Site, desired: str) -> tuple[Probe, ...]:
    """The probes for every member. ``desired`` is the desired configuration, for the comparison."""
    names = site.controllers
    monitor = Run(("crm_mon", "--one-shot", "--inactive", "--output-as=xml"), check=False, timeout_s=_PROBE_S)
    compare = Run((artifacts.LOAD_SCRIPT, "compare"), stdin=desired, timeout_s=2 * _PROBE_S)
    state = {name: Run(("crmadmin", f"--status={name}", "--output-as=xml"), check=False, timeout_s=_PROBE_S)
             for name in names}
    return (
        Probe(QUORUM, dict.fromkeys(names, Run(("corosync-quorumtool", "-s"), check=False,
                                               timeout_s=_PROBE_S)), answers.parse_quorum),
        Probe(DEVICE, dict.fromkeys(names, Run(("corosync-cmapctl", "-g", "quorum.device.model"), check=False,
                                               timeout_s=_PROBE_S)), answers.parse_device),
        Probe(COROSYNC_CONF, dict.fromkeys(names, FileFacts((artifacts.COROSYNC,))), replies.digest),
        Probe(LINKS, dict.fromkeys(names, Run(("corosync-cfgtool", "-n"), timeout_s=_PROBE_S)),
              answers.parse_links),
        Probe(answers.CIB_ON_DISK, dict.fromkeys(names, Run(("test", "-e", artifacts.ON_DISK), check=False)),
              replies.succeeded),
        Probe(PACEMAKER, dict.fromkeys(names, monitor), answers.parse_pacemaker),
        Probe(RESOURCES, dict.fromkeys(names, monitor), answers.parse_placements),
        Probe(CONTROLLER, state, answers.parse_controller),
        Probe(CONFIGURATION, dict.fromkeys(names, compare), answers.parse_difference),
        Probe(FENCING, dict.fromkeys(names, Run((artifacts.TEST_SCRIPT, "report"))),
              answers.parse_self_tests),
        Probe(VERIFIED, dict.fromkeys(names, Run(("crm_verify", "--live-check", "-V"), check=False,
                                                 timeout_s=_PROBE_S)), answers.parse_verified),
        authkey.probe(site),
        *arbitrator.probes(site),
        *reach.probes(site),
        *watchdog.probes(site),
    )


def online(*, none_lost: bool = False) -> Predicate:
    """The node sees itself online. With ``none_lost``, it also sees no unclean node."""
    def judge(cluster: answers.Pacemaker, node: str) -> Judgement:
        state = cluster.nodes.get(node, "not a member")
        lost = [name for name, each in cluster.nodes.items() if none_lost and each == "unclean"]
        seen = f"{state}, lost: {', '.join(lost) or 'none'}"
        if lost:
            return Judgement(False, f"{', '.join(lost)} is lost and not yet fenced", seen)
        return Judgement(state == "online", f"is {state} in the cluster", seen)

    text = "Pacemaker has it online" + (" and no node is unclean" if none_lost else "")
    return Check(PACEMAKER, answers.Pacemaker, text, judge)


def _is_managed(cluster: answers.Pacemaker, _node: str) -> str | Judgement:
    if cluster.maintenance:
        return "the cluster property maintenance-mode is true, so nothing is recovered"
    if cluster.unmanaged:
        return f"Pacemaker does not manage {', '.join(cluster.unmanaged)}"
    return Judgement(True, "Pacemaker manages every resource")


def _is_dc(cluster: answers.Pacemaker, node: str) -> Judgement:
    return Judgement(cluster.dc == node, f"the DC is {cluster.dc or 'not elected'}", seen=cluster.dc)


MANAGES = Check(PACEMAKER, answers.Pacemaker, "Pacemaker manages all its resources", _is_managed,
                names_node=False)
IS_DC = Check(PACEMAKER, answers.Pacemaker, "it is Pacemaker's DC", _is_dc)


def idle(site: Site) -> Predicate:
    """Pacemaker has finished all that it can do. Unlike ``settled``, this holds beside a broken resource."""
    def judge(state: str, _node: str) -> Judgement:
        return Judgement(state == "S_IDLE", f"Pacemaker's controller is in state {state}", seen=state)

    return OnAny(site.controllers, Check(CONTROLLER, str, "Pacemaker's DC is idle", judge))


def as_desired(which: str) -> Predicate:
    """The running configuration is the desired one, ``early`` or ``whole``. If not, the reason lists the
    differences and what Pacemaker would do."""
    text = "Pacemaker's configuration is up to date"

    def judge(difference: answers.Difference, _node: str) -> Judgement:
        if not (changes := difference.of(which)):
            return Judgement(True, text, seen="up to date")
        listed, preview = ", ".join(changes), ", ".join(difference.preview) or "nothing"
        return Judgement(False, f"{listed}; Pacemaker would: {preview}", seen=listed)

    return Check(CONFIGURATION, answers.Difference, text, judge)


def has_tested(digests: dict[str, str], against: dict[str, str]) -> Predicate:
    """The node has tested every device that it may use, with the current parameters.

    ``digests`` has the digest of each device's parameters, and ``against`` its target node."""
    def problem(tests: answers.SelfTests, node: str) -> str:
        missing = [name for name, digest in digests.items()
                   if against[name] != node and tests.digests.get(name) != digest]
        return f"has not tested {', '.join(missing)} yet" if missing else ""

    return Check(FENCING, answers.SelfTests, "every fencing device passed its test", problem)


@dataclass(frozen=True, slots=True)
class Voting:
    """A member is online with quorum. The arbitrator counts if any of ``members`` has its vote."""

    arbitrator: str
    members: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        if node == self.arbitrator:
            return OnAny(self.members, arbitrator.VOTED).evaluate(snapshot, node)
        return All((QUORATE, online())).evaluate(snapshot, node)

    def __str__(self) -> str:
        return f"it has quorum and is online; {self.arbitrator}: a member has its vote"


def linked(site: Site) -> Predicate:
    """All links to all other members are connected. One that Corosync does not list counts as down."""
    links = 2 if "replication" in site.cluster.networks else 1
    return All((Fact(LINKS, "broken", Test.EQ, ()),
                Fact(LINKS, "connected", Test.EQ, links * (len(site.controllers) - 1))))


def healthy(site: Site) -> Predicate:
    """What must hold on every other member before one is restarted."""
    return All((QUORATE, online(none_lost=True), linked(site), arbitrator.SPARE))


def members(site: Site) -> Members:
    """One of two nodes is enough, because fencing decides. More need a majority, and an arbitrator votes."""
    voters, name = site.controllers, arbitrator.name_of(site.cluster)
    if name:
        return Members("membership", Voting(name, voters), (*voters, name), needs=(len(voters) + 1) // 2 + 1)
    return Members("membership", All((QUORATE, online())), voters,
                   needs=1 if len(voters) == 2 else len(voters) // 2 + 1)


def settled(asked: Resources, names: tuple[str, ...]) -> tuple[OnExactly, ...]:
    """Every resource runs, or is promoted, exactly once. Other clones are checked by their own layers."""
    cloned = {each.of for each in asked.clones}
    inside = cloned | {member for group in asked.groups if group.id in cloned for member in group.members}
    single = [each.id for each in asked.primitives if each.id not in inside]
    return (*(runs_on_one(name, names) for name in single),
            *(promoted_on_one(name, names) for each in asked.clones if each.promotable
              for name in primitives_of(asked, each.of)))


def _agreement(names: tuple[str, ...]) -> tuple[Invariant, ...]:
    """Members that disagree on either would each act for the whole cluster."""
    remedy = "compare crm_mon -1 on all members; restart Pacemaker on the one that differs from the majority"
    return (Invariant("all members name the same designated controller",
                      All((Agree(names, PACEMAKER, "dc"), OnAny(names, IS_DC))), remedy),
            Invariant("all members have the same Pacemaker configuration",
                      Agree(names, CONFIGURATION, "digest"), remedy))


def _placed(asked: Resources, names: tuple[str, ...], remedy: str) -> tuple[Invariant, ...]:
    """Each resource runs once, and on the node of those that it is colocated with."""
    once = tuple(Invariant(f"exactly one node {each.part}", each, remedy) for each in settled(asked, names))
    beside = together(asked, names)
    if not beside:
        return once
    return (*once, Invariant("resources that belong together run on one node", All(beside), remedy))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    names, log = site.controllers, "journalctl -u corosync -u pacemaker"
    asked = site.exchange.resources + site.exchange.service_resources + configuration.addresses(site)
    devices = fencing.devices(site.cluster)
    forget = f"find the cause in {log}; then: crm_resource --cleanup"
    return (
        Invariant("every member is online in the cluster", OnEvery(names, online(none_lost=True)),
                  f"see {log} on it; for a node in standby: crm node online NAME", needs_all=True),
        Invariant("every member has quorum", OnEvery(names, QUORATE),
                  "bring members back until a majority is connected; see corosync-quorumtool -s"),
        Invariant("every link between members is connected", OnEvery(names, linked(site)),
                  "see corosync-cfgtool -n, and check that network's links and switch"),
        authkey.invariant(site),
        *arbitrator.invariants(site),
        *watchdog.invariants(site),
        *reach.invariants(site, forget),
        Invariant("Pacemaker manages all its resources", OnEvery(names, MANAGES),
                  "end maintenance of the cluster with crm_attribute --name maintenance-mode --delete, of a "
                  "resource with crm_resource --resource NAME --meta --delete-parameter is-managed (or "
                  "maintenance), of a node with crm node ready NAME; unblock a resource with crm_resource "
                  "--cleanup --resource NAME"),
        Invariant("no resource has reached its migration threshold",
                  OnEvery(names, Fact(PACEMAKER, "barred", Test.EQ, ())), forget),
        # Pacemaker has recovered from these, and they expire by themselves.
        Invariant("no resource action has failed recently",
                  OnEvery(names, Fact(PACEMAKER, "failures", Test.EQ, ())), forget, Severity.WARNING),
        *(Invariant(f"the fencing device {each.name} passes its monitor",
                    runs_on_one(each.name, names),
                    f"try it by hand: {each.agent} --action=status; then: crm_resource --cleanup -r "
                    f"{each.name}", needs_all=True) for each in devices),
        Invariant("every member has tested the fencing devices that it may use", proven(site, names),
                  "make it reachable from the node's management network, then: fournines apply"),
        Invariant("Pacemaker's configuration matches the cluster file", OnAny(names, as_desired("whole")),
                  "fournines plan shows the differences, and fournines apply loads the configuration"),
        Invariant("crm_verify accepts Pacemaker's configuration", OnEvery(names, Fact(VERIFIED, "clean")),
                  "see crm_verify --live-check -V"),
        *_agreement(names),
        *_placed(asked, names, f"see crm_mon -1 and {log}"),
    )


def proven(site: Site, names: tuple[str, ...]) -> Predicate:
    """Every member has tested all devices."""
    found = fencing.devices(site.cluster)
    return OnEvery(names, has_tested(fencing.digests(site), {each.name: each.node for each in found}))


def self_tests(site: Site) -> tuple[SelfTest, ...]:
    """When each device last passed its test or fenced its node."""
    return tuple(SelfTest(f"fencing of {each.node} by {each.name} ({each.agent})",
                          (Fact(FENCING, f"at_s.{each.name}"), Fact(PACEMAKER, f"fenced.{each.node}")),
                          site.controllers) for each in fencing.devices(site.cluster))


def singletons(site: Site) -> tuple[Singleton, ...]:
    """The DC, and the node of each resource. A group is where all its members run."""
    names = site.controllers
    asked = site.exchange.resources + site.exchange.service_resources
    cloned = {each.of for each in asked.clones}
    grouped = {member for group in asked.groups for member in group.members}
    alone = [each.id for each in asked.primitives if each.id not in cloned | grouped]
    held = {each.id: f"vip {each.id.removeprefix('p_ip_')}"
            for each in configuration.addresses(site).primitives}
    return (
        Singleton("controller of Pacemaker", IS_DC, names),
        *(Singleton(f"promoted {each.id}", Runs(primitives_of(asked, each.of)[0], names, "Promoted"), names)
          for each in asked.clones if each.promotable),
        *(Singleton(f"group {each.id}", All(tuple(Runs(member, names) for member in each.members)), names)
          for each in asked.groups if each.id not in cloned),
        *(Singleton(f"resource {name}", Runs(name, names), names) for name in alone),
        *(Singleton(title, Runs(name, names), names) for name, title in held.items()),
    )
