"""Recognising, replacing, adding and removing nodes, on fake machines behind the real command line."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from cli.test_apply import run
from fake_compute import ComputeSpec
from fake_node import FakeFile, FakeNode, FakeUnit
from fournines.blueprint import predicate
from fournines.blueprint.contribution import Contribution, Exchange, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Not, OnEvery
from fournines.blueprint.requests import Failed, MakeDirectory, Reply, Request, Run, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.blueprint.unit_active import active
from fournines.formats.document import notice
from fournines.lab.paths import Paths
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Forget
from fournines.operations.nodes import roster
from fournines.operations.record import applied
from store_cluster import FrontSpec, idle, text_at

UNIT, LIST = "ring.service", Run(("ring", "list"))
RUNS = Fact("ring.runs")


def ring(site: Site) -> Contribution:
    """A service whose members know each other by address, and admit no address twice."""
    nodes = site.cluster.controllers
    peers = " ".join(str(node.management) for node in nodes).encode()
    joins = [Step(f"ring: admit {node.name}", On.EACH,
                  {node.name: (Run(("ring", "add", str(node.management))),)}, "", unless=RUNS)
             for node in nodes]
    return Contribution(
        files=dict.fromkeys(site.controllers, (NodeFile("/etc/ring", peers),
                                               NodeFile("/etc/owner", b"us", claims=True))),
        services=(Service(UNIT, site.controllers, ("/etc/ring",), Gate(RUNS, 30.0),
                          needs=tuple(step.name for step in joins),
                          starts_last=tuple(site.joining.intersection(site.controllers))),),
        steps=tuple(joins),
        probes=(active("ring.runs", UNIT, site.controllers),
                Probe("ring.members", dict.fromkeys(site.controllers, LIST), text_at("members"))),
        invariants=(Invariant("every member runs", OnEvery(site.controllers, RUNS), ""),))


def forget(site: Site, departure: Departure) -> Work:
    members = departure.split(departure.before.controllers)
    steps = (members.step(f"ring: forget {at}", "", lambda _, at=at: (Run(("ring", "forget", at)),),
                          done=Not(Fact("ring.members", test=predicate.Test.HAS, desired=at)), healthy=RUNS)
             for at in (str(node.management) for node in members.leaving))
    return Work(tuple(steps), requires=(members.majority("the ring", RUNS),))


@dataclass
class Machines:
    file: Path
    nodes: dict[str, FakeNode] = field(default_factory=dict)
    members: set[str] = field(default_factory=set)

    def list(self, *numbers: int, moved: int = 0) -> None:
        """Write the cluster file. The node ``moved`` gets another address."""
        entries = "".join(f"  - {{name: ctl{number}, management: 192.0.2.{5 if number == moved else 1}"
                          f"{number}}}\n" for number in numbers)
        self.file.write_text("cluster: demo\nrelease: zed\nrecovery: {recover_within: 5s}\n"
                             "networks: {management: {cidr: 192.0.2.0/24}}\nvips: {internal: 192.0.2.101}\n"
                             f"nodes:\n{entries}layers: {{ring: {{}}}}\n")

    def install(self, name: str) -> None:
        node = self.nodes[name] = FakeNode(name, units={UNIT: FakeUnit()})
        node.script(Run, lambda request: self.answer(node, request))

    def answer(self, node: FakeNode, request: Request) -> Reply:
        assert isinstance(request, Run)
        match request.argv:
            case ("ring", "add", address) if address in self.members:
                return Failed(f"{address} is a member already")
            case ("ring", "add", address):
                self.members.add(address)
            case ("ring", "forget", address):
                self.members.remove(address)
            case ("sh", "-c", _, "sh", unit):
                node.units[unit] = FakeUnit()
        return {"rc": 0, "stdout": f"{node.name}\n", "members": sorted(self.members)}

    def writes(self) -> list[Request]:
        """The changing requests since the last call."""
        asked = [request for node in self.nodes.values() for request in node.changing()
                 if request not in (LIST, Run(("uname", "-n")))]
        for node in self.nodes.values():
            node.asked.clear()
        return asked

    def record(self) -> dict[str, bool]:
        """Whether each node in ctl2's record is joining."""
        data = json.loads(self.nodes["ctl2"].files[roster.FILE].content or b"")
        return {each["name"]: each["joining"] for each in data["nodes"]}


@pytest.fixture
def machines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys) -> Machines:
    """Three deployed controllers, and two blank machines."""
    async def no_facts(name: str, node: object) -> None:
        """Fake nodes have none of the preflight's tools."""

    made = Machines(tmp_path / "cluster.yaml")
    layers = (Layer("ring", FrontSpec, (), lambda cluster, timers: Exchange(), ring,
                    lifecycle=lambda: idle(depart={Forget.MEMBERS: forget})),)
    monkeypatch.setattr("fournines.transport.pipe.PipeNode", lambda transport: made.nodes[transport.name])
    monkeypatch.setattr("fournines.engine.preflight.facts.gather", no_facts)
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {"ring": FrontSpec})
    monkeypatch.setattr("fournines.operations.location.lab.Paths", lambda: Paths(labs=tmp_path / "labs"))
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    monkeypatch.chdir(tmp_path)
    for number in range(1, 6):
        made.install(f"ctl{number}")
    made.list(1, 2, 3)
    assert run("apply") == 0
    made.writes()
    capsys.readouterr()
    return made


def said(capsys) -> str:
    return " ".join("".join(capsys.readouterr()).split())


def addresses(*numbers: int) -> set[str]:
    return {f"192.0.2.{number}" for number in numbers}


@pytest.mark.parametrize("command", ["apply", "plan"])
def test_a_reinstalled_node_is_recognised_and_nothing_changes(machines, capsys, command) -> None:
    machines.install("ctl1")
    assert run(command) == 1
    assert "run fournines node replace ctl1" in said(capsys)
    assert machines.writes() == []


def test_a_cluster_of_an_earlier_version_is_recognised_by_its_hosts_file(machines, capsys) -> None:
    for node in machines.nodes.values():
        if node.files.pop(roster.FILE, None):
            node.files["/etc/hosts"] = FakeFile(f"{notice()}192.0.2.11\tctl1 ctl2 ctl3\n".encode())
    machines.install("ctl1")
    assert run("apply") == 1
    assert "node replace ctl1" in said(capsys)
    assert run("node", "replace", "ctl1", "--yes") == 0


def test_blank_controllers_are_a_new_cluster_even_after_an_interruption(machines) -> None:
    for name in ("ctl1", "ctl2", "ctl3"):
        machines.install(name)
    machines.members.clear()
    machines.nodes["ctl3"].script(lambda request: isinstance(request, WriteFile | MakeDirectory)
                                  and request.path != roster.FILE, Failed("disk full"))
    assert run("apply") == 1
    machines.install("ctl3")
    assert run("apply") == 0


@pytest.mark.parametrize(("moved", "expected"), [(0, (11, 12, 13)), (1, (51, 12, 13))])
def test_the_first_node_is_replaced_at_its_former_or_a_new_address(machines, capsys, moved, expected) -> None:
    machines.install("ctl1")
    machines.list(1, 2, 3, moved=moved)
    assert run("node", "replace", "ctl1", "--dry-run") == 2
    assert "ring forget 192.0.2.11" in said(capsys)
    assert machines.writes() == []

    assert run("node", "replace", "ctl1", "--yes") == 0
    assert machines.members == addresses(*expected)
    assert machines.record() == {"ctl1": False, "ctl2": False, "ctl3": False}
    machines.writes()
    assert (run("node", "replace", "ctl1"), run("apply")) == (0, 0)
    assert machines.writes() == []


class Killed(BaseException):
    """Ends the command at once, as a signal would."""


@pytest.mark.parametrize(("node", "at"), [
    ("ctl2", Run(("ring", "forget", "192.0.2.11"))), ("ctl3", WriteFile), ("ctl1", WriteFile),
    ("ctl1", Run(("ring", "add", "192.0.2.11")))])
def test_a_killed_replacement_finishes_when_repeated(machines, node, at) -> None:
    def kill(request: Request) -> Reply:
        raise Killed

    machines.install("ctl1")
    scripts = list(machines.nodes[node]._scripts)
    machines.nodes[node].script(at, kill)
    with pytest.raises((Killed, BaseExceptionGroup)):
        run("node", "replace", "ctl1", "--yes")
    machines.nodes[node]._scripts[:] = scripts
    assert run("node", "replace", "ctl1", "--yes") == 0
    assert (machines.members, run("plan")) == (addresses(11, 12, 13), 0)
    assert not any(machines.record().values())


def test_replacing_is_refused_without_a_quorum(machines, capsys) -> None:
    machines.install("ctl1")
    machines.nodes["ctl3"].units[UNIT] = FakeUnit()
    assert run("node", "replace", "ctl1", "--yes") == 1
    assert "the ring keeps its quorum without ctl1" in said(capsys)
    machines.nodes["ctl3"].unreachable = "no route to host"
    assert run("node", "replace", "ctl1", "--yes") == 1
    assert "ctl3 is unreachable" in said(capsys)
    assert machines.writes() == []


@pytest.mark.parametrize(("argv", "message"), [
    (("replace", "ctl9"), "the cluster file has no node ctl9"),
    (("replace", "ctl4"), "ctl4 has never been a member"),
    (("remove", "ctl1"), "still in the cluster file: ctl1")])
def test_a_wrong_name_is_refused(machines, capsys, argv, message) -> None:
    machines.list(1, 2, 3, 4, 5)
    assert run("node", *argv, "--yes") == 1
    assert message in said(capsys)
    assert machines.writes() == []


@pytest.fixture
def five(machines: Machines, capsys) -> Machines:
    machines.list(1, 2, 3, 4, 5)
    assert run("apply", "--json") == 0
    began = [(each["step"], each["node"]) for each in map(json.loads, capsys.readouterr().out.splitlines())
             if each["event"] == "ActionBegan"]
    assert (began.index((f"ring: restart {UNIT}", "ctl3"))
            < began.index((f"ring: start {UNIT} on the joining nodes", "ctl4")))
    machines.writes()
    return machines


def test_only_node_remove_takes_nodes_out_whether_they_run_or_not(five, capsys) -> None:
    five.list(1, 2, 3)
    five.nodes["ctl5"].unreachable = "no route to host"
    assert run("apply") == 1
    assert "run fournines node remove ctl4 ctl5" in said(capsys)
    assert run("node", "remove", "ctl4", "ctl5") == 1   # it cannot ask
    assert five.writes() == []

    assert run("node", "remove", "ctl4", "ctl5", "--yes") == 0
    assert "ctl5 does not answer" in said(capsys)
    assert five.members == addresses(11, 12, 13)
    assert five.nodes["ctl4"].units[UNIT].active == "inactive"
    five.writes()
    assert (run("node", "remove", "ctl4", "ctl5", "--yes"), run("plan")) == (0, 0)
    assert five.writes() == []


def test_the_file_is_applied_only_when_the_last_departed_node_is_removed(five, capsys) -> None:
    five.list(1, 2, 3)
    assert run("node", "remove", "ctl5", "--yes") == 0
    assert "run fournines node remove ctl4" in said(capsys)
    assert five.nodes["ctl1"].files["/etc/ring"].content.count(b"192") == 5
    assert run("node", "remove", "ctl4", "--yes") == 0
    assert five.nodes["ctl1"].files["/etc/ring"].content.count(b"192") == 3


def test_removing_a_majority_is_refused(five, capsys) -> None:
    five.list(2)
    assert run("node", "remove", "ctl1", "ctl3", "ctl4", "ctl5", "--yes") == 1
    assert "1 of 5 members would remain" in said(capsys)
    assert five.writes() == []


def test_another_machine_at_the_former_address_is_not_stopped(five) -> None:
    five.list(1, 2, 3, 4)
    five.nodes["ctl5"].script(Run(("uname", "-n")), {"stdout": "mail\n"})
    assert run("node", "remove", "ctl5", "--yes") == 0
    assert five.nodes["ctl5"].units[UNIT].active == "active"


def test_a_removed_node_joins_again_only_after_it_is_reinstalled(five, capsys) -> None:
    five.list(1, 2, 3)
    assert run("node", "remove", "ctl4", "ctl5", "--yes") == 0
    five.list(1, 2, 3, 4, 5)
    five.install("ctl5")
    assert run("apply") == 1
    assert "not reinstalled since: ctl4" in said(capsys)
    five.install("ctl4")
    assert run("apply") == 0


def test_a_damaged_record_is_reported_with_its_node(machines, capsys) -> None:
    machines.nodes["ctl3"].files[roster.FILE] = FakeFile(b'{"serial": 2, "nodes": [1]}')
    assert run("apply") == 1
    assert f"ctl3: cannot tell which nodes are members: unreadable: {roster.FILE}" in said(capsys)
    del machines.nodes["ctl3"].files[roster.FILE]
    assert run("apply") == 0
    assert machines.nodes["ctl3"].files[roster.FILE] == machines.nodes["ctl1"].files[roster.FILE]


@pytest.mark.parametrize("command", ["apply", "plan"])
@pytest.mark.parametrize("unreachable", ["", "no route to host"])
def test_a_deployed_node_keeps_its_address(machines, capsys, command, unreachable) -> None:
    machines.list(1, 2, 3, moved=2)
    machines.nodes["ctl2"].unreachable = unreachable
    assert run(command) == 1
    assert "management address 192.0.2.12, and the file has 192.0.2.52" in said(capsys)
    assert machines.writes() == []


def with_computes(machines: Machines, monkeypatch: pytest.MonkeyPatch, *entries: str) -> None:
    """Write the file with these further nodes. They are blank unless they exist."""
    layers = (Layer("ring", FrontSpec, (), lambda cluster, timers: Exchange(), ring),
              Layer("compute", ComputeSpec, (), lambda cluster, timers: Exchange(),
                    lambda site: Contribution(files={node.name: (NodeFile("/etc/owner", b"us", claims=True),)
                                                     for node in site.cluster.nodes
                                                     if not node.has("controller")})))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {layer.name: layer.spec for layer in layers})
    machines.list(1, 2, 3)
    more = "".join(f"  - {{name: cmp{number}, {entry}}}\n" for number, entry in enumerate(entries, start=1))
    machines.file.write_text(machines.file.read_text().replace("release: zed", "release: 2025.1")
                             .replace("layers: {", f"{more}layers: {{compute: {{}}, "))
    for number in range(1, len(entries) + 1):
        machines.nodes.setdefault(f"cmp{number}", FakeNode(f"cmp{number}"))


def test_the_address_of_a_compute_that_was_never_reached_can_be_corrected(machines, monkeypatch) -> None:
    with_computes(machines, monkeypatch, "roles: [compute], management: 192.0.2.29")
    machines.nodes["cmp1"].unreachable = "no route to host"
    assert (run("apply"), machines.record()["cmp1"]) == (1, True)
    with_computes(machines, monkeypatch, "roles: [compute], management: 192.0.2.21")
    machines.nodes["cmp1"].unreachable = ""
    assert (run("apply"), machines.record()["cmp1"]) == (0, False)


def test_a_running_compute_keeps_its_role(machines, monkeypatch, capsys) -> None:
    with_computes(machines, monkeypatch, "roles: [compute], management: 192.0.2.21")
    plain = machines.file.read_text()
    machines.file.write_text(plain.replace("name: ctl3,", "name: ctl3, roles: [controller, compute],"))
    assert run("apply") == 0
    machines.writes()
    machines.file.write_text(plain)
    assert run("apply") == 1
    assert "a running compute cannot give up that role: ctl3" in said(capsys)
    assert machines.writes() == []


@pytest.mark.parametrize("command", ["apply", "plan"])
def test_without_a_record_of_the_file_a_changed_internal_vip_is_refused(machines, capsys, command) -> None:
    for node in machines.nodes.values():
        node.files.pop(applied.FILE, None)
    machines.file.write_text(machines.file.read_text().replace("192.0.2.101", "192.0.2.102"))
    assert run(command) == 1
    assert "cannot change from 192.0.2.101 to 192.0.2.102" in said(capsys)
    assert machines.writes() == []


def test_a_record_without_the_vip_gains_it_and_a_public_vip_may_be_added(machines) -> None:
    for name in ("ctl1", "ctl2", "ctl3"):
        data = json.loads(machines.nodes[name].files[roster.FILE].content)
        del data["vip"]
        machines.nodes[name].files[roster.FILE] = FakeFile(json.dumps(data).encode(), 0o600)
    machines.file.write_text(machines.file.read_text().replace("vips: {", "vips: {public: 192.0.2.102, "))
    assert run("apply") == 0
    assert json.loads(machines.nodes["ctl1"].files[roster.FILE].content)["vip"] == "192.0.2.101"
