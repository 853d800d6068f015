"""``node evacuate`` and the return of the compute, on the cloud example with scripted nodes."""

from __future__ import annotations

import asyncio
import json
import signal
from dataclasses import astuple, dataclass, field, replace
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from cli.test_apply import run
from fake_node import FakeFile, FakeNode, FakeUnit
from fournines.api import load
from fournines.blueprint import out_for_repair
from fournines.blueprint.contribution import Members
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import Failed, Run, Unit
from fournines.blueprint.snapshot import Probe
from fournines.engine.compile import Blueprint
from fournines.engine.observe import observe
from fournines.engine.status import status as status_of
from fournines.errors import Interrupted
from fournines.lab.paths import Paths
from fournines.layers.ceph import health as ceph
from fournines.layers.common.service_registry import HYPERVISORS
from fournines.layers.nova_compute import health as compute
from fournines.layers.nova_compute.restore import domains
from fournines.layers.openstack.services.nova.stranded import Server, restore_states
from fournines.on_node.openstack.evacuate import REASON
from fournines.operations import down_servers
from fournines.operations.context import Opened
from fournines.operations.nodes.evacuation import REFUSED_BY_NOVA
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll
from fournines.report.cluster.tables import show_status

CLOUD = (Path(__file__).parents[2] / "examples" / "cloud.yaml").read_text()
CONTROLLERS = ("ctl1", "ctl2", "ctl3")
ADDRESSES = {"192.168.52.22", "10.0.53.22"}
LOCAL_DISKS = ("    hypervisor: qemu ", "    disks: local\n    hypervisor: qemu ")
INVARIANTS = (out_for_repair.NAME, "every compute is up in Nova")
_COMPILED: dict[str, Blueprint] = {}   # by the text of the cluster file


def server(identifier: str, **changes: object) -> Server:
    return replace(Server(identifier, "web", "p1", "shop", "active", "", True, "", ""), **changes)


def printed(text: str = "") -> dict:
    return {"rc": 0, "stdout": text, "stderr": ""}


@dataclass
class Cloud:
    """Nova and Ceph, as far as they concern cmp2."""

    file: Path
    nodes: dict[str, FakeNode]
    servers: list[Server] = field(default_factory=list)
    is_down: bool = True
    disabled_reason: str = ""
    leftovers: int = 0
    blocklist: set[str] = field(default_factory=set)
    has_quorum: bool = True
    qemu_runs: bool = False
    log: list[str] = field(default_factory=list)

    def answer(self, request: Run) -> object:
        words = request.argv
        if words[0] == "mariadb":
            return self._rows() if "JSON_ARRAY" in request.stdin else printed()
        if "blocklist" in words:
            return self._blocklist(*words[words.index("blocklist") + 1:])
        if "/run/fournines-scripts/evacuate.py" in words:
            return self._nova(*words[4:])
        if words == domains.COMMAND:
            domain = {"uuid": "a", "state": "active", "volumes": [], "name": "", "title": "", "run": 1,
                      "uses_rbd": True, "ceph_secrets": []}
            return printed(json.dumps({"hypervisor": "cmp2", "domains": [domain] * self.qemu_runs}))
        if "virsh destroy" in words[-1]:
            self.log.append("destroy")
            self.qemu_runs = False
            return printed()
        if words[-2:] == ("facts", "cmp2"):
            return printed(json.dumps({"enabled": False, "drained": False, "targets": 1, "busy": [],
                                       "instances": []}))
        return printed() if words == ("known",) else Failed("no such command")

    def _rows(self) -> dict:
        service = [self.is_down, bool(self.disabled_reason), self.disabled_reason, self.leftovers]
        rows = [["cmp2", service, row] for row in [*map(astuple, self.servers)] or [[None]]]
        return printed("\n".join(map(json.dumps, rows)))

    def _blocklist(self, verb: str, address: str = "", *_expiry: str) -> dict:
        if verb != "ls":
            self.log.append(verb)
            {"add": self.blocklist.add, "rm": self.blocklist.discard}[verb](address)
        return printed("".join(f"{each}:0/0 2032-01-01\n" for each in self.blocklist))

    def _nova(self, command: str, _node: str, *ids: str) -> dict:
        self.log.append(" ".join((command, *ids)))
        self.disabled_reason = {"disable": REASON, "enable": ""}.get(command, self.disabled_reason)
        for named in [each for each in self.servers if each.id in ids and each.id != "refused"]:
            self.servers.remove(named)
            if command == "reboot":
                self.servers.append(replace(named, state="active"))
            elif named.id == "anti-affine":
                self.servers.append(replace(named, evacuation="error", fault="No valid host was found."))
            else:
                self.leftovers += 1
        return printed()

    def start_nova(self, _request: Unit) -> dict:
        self.log.append("start nova-compute")
        self.nodes["cmp2"].units[compute.NOVA_UNIT] = FakeUnit("active", "running")
        self.is_down, self.leftovers = False, 0
        return {}

    def recorded(self) -> list[list[str]]:
        files = [self.nodes[name].files.get(out_for_repair.FILE) for name in CONTROLLERS]
        return [list(json.loads(file.content)["computes"]) if file else [] for file in files]

    def change(self, old: str, new: str) -> None:
        assert old in self.file.read_text()
        self.file.write_text(self.file.read_text().replace(old, new))

    def status(self):
        opened = load(self.file)
        blueprint = opened.blueprint(opened.store())

        async def polled():
            snapshot = await observe(self.nodes, blueprint.probes)
            found = status_of(opened.cluster, blueprint, snapshot)
            return await down_servers.added(found, opened.cluster, snapshot, self.nodes)

        return asyncio.run(polled())


@pytest.fixture
def cloud(tmp_path, monkeypatch) -> Cloud:
    """cmp2 is dead. The blueprint keeps only the probes and conditions that the nodes here can answer."""
    made = Cloud(tmp_path / "cluster.yaml", {name: FakeNode(name) for name in (*CONTROLLERS, "cmp1", "cmp2")})
    made.file.write_text(CLOUD)
    known = dict.fromkeys(CONTROLLERS, Run(("known",)))
    simple = (Probe("database.quorum", known, lambda _: made.has_quorum),
              Probe(ceph.MONITOR, known, lambda _: ceph.Monitor("peon", "")),
              Probe(HYPERVISORS, known, lambda _: frozenset(
                  ("hypervisor cmp1", "" if made.is_down else "hypervisor cmp2"))))
    whole = Opened.blueprint

    def reduced(opened, store):
        text = made.file.read_text()
        if text not in _COMPILED:
            _COMPILED[text] = whole(opened, store)
        blueprint = _COMPILED[text]
        kept = [probe for probe in blueprint.probes
                if probe.name in (out_for_repair.PROBE, compute.NOVA, "host.drained")]
        return replace(blueprint, probes=(*kept, *simple), singletons=(), storage=(), stuck=(),
                       members=(Members("database", Fact("database.quorum"), CONTROLLERS, 2),),
                       invariants=tuple(each for each in blueprint.invariants if each.name in INVARIANTS))

    monkeypatch.setattr(Opened, "blueprint", reduced)
    monkeypatch.setattr("fournines.transport.pipe.PipeNode", lambda transport: made.nodes[transport.name])
    monkeypatch.setattr("fournines.operations.location.lab.Paths", lambda: Paths(labs=tmp_path / "labs"))
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    monkeypatch.chdir(tmp_path)
    for node in made.nodes.values():
        node.script(Run, made.answer)
        node.units[compute.NOVA_UNIT] = FakeUnit("active", "running")
    made.nodes["cmp2"].script(lambda request: getattr(request, "act", "") == "restart", made.start_nova)
    made.nodes["cmp2"].unreachable = "no route to host"
    made.servers += [server("stopped", state="stopped"), server("running"), server("anti-affine")]
    return made


def evacuate(*options: str) -> int:
    return run("node", "evacuate", "cmp2", *options)


def result(capsys) -> dict:
    return json.loads(capsys.readouterr().out.splitlines()[-1])["result"]


def test_the_compute_is_blocklisted_before_any_server_moves(cloud, capsys):
    assert (evacuate("--dry-run"), evacuate()) == (2, 1)   # the second is not confirmed
    assert "evacuate the stopped server stopped" in capsys.readouterr().out
    assert (cloud.log, cloud.recorded()) == ([], [[]] * 3)
    assert evacuate("--yes", "--json") == 0
    assert cloud.log[:3] == ["add", "add", "disable"]
    assert sorted(cloud.log[3:]) == ["evacuate anti-affine", "evacuate running", "evacuate stopped"]
    assert (cloud.blocklist, cloud.recorded()) == (ADDRESSES, [["cmp2"]] * 3)
    ended = result(capsys)
    assert ended["evacuated"] == ["stopped", "running"]
    assert [(left["id"], left["reason"]) for left in ended["left"]] == [
        ("anti-affine", "no other compute took it: 'No valid host was found.'")]


def test_a_second_run_tries_only_what_is_left(cloud, capsys):
    assert evacuate("--yes") == 0
    cloud.log.clear()
    assert (evacuate("--yes"), cloud.log) == (0, ["evacuate anti-affine"])
    cloud.servers.clear()
    assert (evacuate("--dry-run"), evacuate()) == (0, 0)
    assert "evacuate cmp2: nothing to do" in capsys.readouterr().out


@pytest.mark.parametrize(("left", "reason"), [
    (server("a", state="paused"), "its state is paused"),
    (server("a", state="error", fault="full"), "its state is error, with the fault 'full'"),
    (server("a", state="stopped", task="powering-on"),
     "it has the task powering-on, which its compute may still carry out"),
    (server("refused"), REFUSED_BY_NOVA)])
def test_a_server_is_left_with_the_reason(cloud, capsys, left, reason):
    cloud.servers[:] = [left, server("rebooted", task="rebooting_hard")]
    assert evacuate("--yes", "--json") == 0
    ended = result(capsys)
    assert (ended["evacuated"], [each["reason"] for each in ended["left"]]) == (["rebooted"], [reason])
    assert "evacuate a" not in cloud.log


def test_ctrl_c_leaves_no_server_in_error_and_the_command_continues(cloud):
    def interrupt(request):
        signal.raise_signal(signal.SIGINT)
        return cloud.answer(request)

    cloud.servers[:] = [server("anti-affine"), server("running")]
    ctl1 = cloud.nodes["ctl1"]
    ctl1.script(lambda request: getattr(request, "argv", ())[-1:] == ("anti-affine",), interrupt)
    assert evacuate("--yes") == Interrupted.exit_code
    assert "evacuate running" not in cloud.log
    assert ctl1.changing()[-1] == restore_states("cmp2")
    ctl1.script(Run, cloud.answer)
    assert (evacuate("--yes"), [left.id for left in cloud.servers]) == (0, ["anti-affine"])


def test_local_disks_are_not_replaced(cloud, capsys):
    cloud.change(*LOCAL_DISKS)
    cloud.servers[:] = [server("local"), server("on-volume", has_own_disk=False)]
    assert evacuate("--yes") == 0
    assert cloud.log[3:] == ["evacuate on-volume"]
    assert "(local) of project 'shop': it has local disks" in capsys.readouterr().err


@pytest.mark.parametrize(("fault", "message"), [
    (lambda cloud: setattr(cloud.nodes["cmp2"], "unreachable", ""), "cmp2 answers"),
    (lambda cloud: setattr(cloud.nodes["ctl2"], "unreachable", "off"), "ctl2 is unreachable"),
    (lambda cloud: setattr(cloud, "has_quorum", False), "database works without cmp2")])
def test_nothing_changes_without_proof(cloud, capsys, fault, message):
    fault(cloud)
    assert evacuate("--yes", "--is-off") == 1
    assert message in capsys.readouterr().err
    assert (cloud.log, cloud.recorded()) == ([], [[]] * 3)


def test_a_compute_with_a_heartbeat_is_left_alone(cloud, capsys, monkeypatch):
    monkeypatch.setattr("fournines.layers.openstack.capacity.zones.down_after_s", lambda cluster: -29.5)
    cloud.is_down = False
    assert evacuate("--yes") == 1
    assert "Nova has a recent heartbeat of cmp2" in capsys.readouterr().out
    assert (cloud.log, cloud.recorded()) == ([], [[]] * 3)


@pytest.mark.parametrize("node", ["ctl1", "cmp22"])
def test_only_a_compute_is_evacuated(cloud, capsys, node):
    assert run("node", "evacuate", node, "--yes") == 1
    assert f"has no compute {node}" in capsys.readouterr().err


@pytest.mark.parametrize(("change", "blocklisted"), [
    (("cmp2, roles: [compute]", "cmp2, roles: [compute, storage]"), set()),
    (("    workers: 1 ", "    volume_backends: {nas: {nfs: 'nas:/cinder'}}\n    workers: 1 "), ADDRESSES)])
def test_the_operator_states_what_the_blocklist_cannot_prove(cloud, capsys, change, blocklisted):
    cloud.change(*change)
    assert (evacuate("--yes"), cloud.log) == (1, [])
    assert "add --is-off" in capsys.readouterr().err
    assert evacuate("--yes", "--is-off") == 0
    assert ("evacuate running" in cloud.log, cloud.blocklist) == (True, blocklisted)


def test_a_compute_that_pacemaker_watches_must_have_been_fenced(cloud, capsys, monkeypatch):
    monkeypatch.setenv("FOURNINES_SECRET_LAB_SWITCHES", "made-up")
    cloud.change("cinder]", "cinder, masakari]")
    cloud.change("  host: {}", "  host: {}\n  membership: {fencing: lab}\n  instances: {recover: true}")
    assert (evacuate("--yes", "--is-off"), cloud.log) == (1, [])
    assert "Pacemaker has fenced cmp2" in capsys.readouterr().err


def test_other_commands_go_on_without_it(cloud, capsys):
    assert run("verify") == 1
    assert "recover the servers there with fournines node evacuate cmp2" in capsys.readouterr().out
    assert evacuate("--yes") == 0
    assert run("verify") == 0
    assert "cmp2: is out for repair" in capsys.readouterr().out
    for command in (("node", "drain"), ("reboot", "--node")):
        assert run(*command, "cmp2") == 1
        assert "cmp2 is out for repair" in capsys.readouterr().err
    assert run("node", "resume", "cmp2") == 1
    assert "power it on first" in capsys.readouterr().err


def test_the_newest_readable_copy_of_the_record_counts(cloud):
    cloud.nodes["ctl1"].files[out_for_repair.FILE] = FakeFile(b'{"serial": 9, "comp')
    cloud.nodes["ctl2"].files[out_for_repair.FILE] = FakeFile(b'{"serial": 2, "computes": {}}')
    cloud.nodes["ctl3"].files[out_for_repair.FILE] = FakeFile(
        b'{"serial": 3, "computes": {"cmp2": {"blocklisted": [], "running": []}}}')
    assert cloud.status().out_for_repair == ("cmp2",)


def test_it_gets_its_disks_back_only_after_its_qemus_have_ended(cloud):
    assert evacuate("--yes") == 0
    cloud.log.clear()
    cloud.nodes["cmp2"].unreachable, cloud.qemu_runs = "", True
    cloud.servers[:] = [server("anti-affine", state="error", evacuation="error"),
                        server("running", state="error", evacuation="failed"), server("other", state="error")]
    assert run("node", "resume", "cmp2") == 0
    assert cloud.log == ["destroy", "rm", "rm", "start nova-compute", "reboot anti-affine", "enable"]
    assert (cloud.blocklist, cloud.recorded()) == (set(), [[]] * 3)
    cloud.log.clear()
    assert (run("node", "resume", "cmp2"), cloud.log) == (0, [])


def test_no_qemu_is_ended_while_the_blocklist_is_unknown(cloud):
    assert evacuate("--yes") == 0
    cloud.nodes["cmp2"].unreachable, cloud.qemu_runs = "", True
    for node in cloud.nodes.values():
        node.script(lambda request: "blocklist" in getattr(request, "argv", ()), Failed("timeout"))
    assert run("node", "resume", "cmp2") == 1
    assert (cloud.qemu_runs, cloud.recorded()) == (True, [["cmp2"]] * 3)


def test_status_and_metrics_name_the_servers_that_are_down(cloud):
    cloud.servers[:] = [server("a", name="[red]it's\x1b[0m"), server("b", state="stopped")]
    status, screen = cloud.status(), Console(file=StringIO(), width=200)
    show_status(screen, status)
    assert ("1 server down on cmp2; to recover them: fournines node evacuate cmp2\n"
            "  server \"[red]it's\\x1b[0m\" (a) of project 'shop'\n") in screen.file.getvalue()
    metrics = Metrics("cloud")
    metrics.record(Poll(0.0, 0.0, status))
    [down] = [family.samples for family in metrics.collect() if family.name == "fournines_server_down"]
    assert [(sample.labels["id"], sample.labels["project_name"]) for sample in down] == [("a", "shop")]
    cloud.is_down = False   # it has lost only SSH
    assert cloud.status().down_servers == ()
    for name in CONTROLLERS:
        cloud.nodes[name].script(Run, Failed("no database"))
    assert cloud.status().down_servers is None
