"""The sampler reports a node's addresses, and misses no change between samples."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from drills.made_up import VIP, Namespace
from fournines.blueprint import scripts
from fournines.drills.checkers import majorities as group_names
from fournines.drills.observe.environment import mounts_of, resources_of
from fournines.drills.observe.quorum_groups import majorities_of
from fournines.drills.observe.sampling import Session
from fournines.on_node.drills import node_sampler
from fournines.operations.context import open_cluster

PROGRAM = scripts.source("drills", "node_sampler.py")


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Namespace]:
    made = Namespace("sampled", tmp_path)
    yield made
    made.remove()


@pytest.fixture
def sampling(node: Namespace) -> Iterator[subprocess.Popen[bytes]]:
    """A sampler in the namespace, ten times a second."""
    argv = ["nsenter", f"--net=/run/netns/{node.netns}", sys.executable, "-IS", "-c", PROGRAM]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin
        assert process.stdout
        assert process.stdout.read(len(node_sampler.READY)) == node_sampler.READY
        process.stdin.write(json.dumps({"addresses": [str(VIP)], "period_s": 0.1}).encode() + b"\n")
        process.stdin.flush()
        yield process
        process.kill()


def said(process: subprocess.Popen[bytes]) -> tuple[list[str], bool]:
    assert process.stdout
    line = json.loads(process.stdout.readline())
    return line["held"], line["quiet"]


def test_volumes_are_the_mounts_asked_for_and_what_is_primary_here() -> None:
    mountinfo = ("21 1 98:0 / / rw,relatime - ext4 /dev/root rw\n"
                 "64 21 147:0 / /var/lib/mysql rw,relatime shared:9 - xfs /dev/drbd0 rw\n")
    drbd = ("version: 8.4.11 (api:1/proto:86-101)\n"
            " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n    ns:4 nr:0 dw:4\n"
            " 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n 2: cs:Unconfigured\n"
            " 7: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n")   # not a VIP
    opened = open_cluster(Path(__file__).parents[3] / "examples" / "guide-two-node.yaml")
    assert node_sampler.volumes(mounts_of(resources_of(opened.cluster, opened.timers)), mountinfo, drbd) == [
        "the mount of /var/lib/mysql", "the Primary role of /dev/drbd0"]


@pytest.mark.root
def test_a_change_is_reported_once(node: Namespace, sampling: subprocess.Popen[bytes]) -> None:
    assert said(sampling) == ([], False)   # of what was before it knows nothing
    assert said(sampling) == ([], True)
    node.take()
    heard = [said(sampling)]
    while heard[-1] != ([str(VIP)], True):
        heard.append(said(sampling))
    assert ([str(VIP)], False) in heard


@pytest.mark.root
def test_a_change_while_it_was_stopped_is_noticed(node: Namespace, sampling: subprocess.Popen[bytes]) -> None:
    said(sampling)
    for happens, quiet in ((False, True), (True, False)):
        sampling.send_signal(signal.SIGSTOP)
        while Path(f"/proc/{sampling.pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "T":
            pass
        if happens:
            node.take()
            node.drop()
        sampling.send_signal(signal.SIGCONT)
        # One line may have been written before it stood still.
        assert (False in [said(sampling)[1] for _ in range(3)]) is not quiet


def test_a_change_during_a_slow_reading_is_not_dated_before_it(tmp_path: Path) -> None:
    """A FIFO delays the reading of the routes, as a wait for a CPU does."""
    routes, with_vip = tmp_path / "routes", tmp_path / "with-vip"
    os.mkfifo(routes)
    with_vip.write_text(f"|-- {VIP}\n   /32 host LOCAL\n")
    source = PROGRAM.replace(node_sampler.ROUTES, str(routes))
    argv = [sys.executable, "-I", "-S", "-c", source]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdin.write(json.dumps({"addresses": [str(VIP)], "period_s": 0.1}).encode() + b"\n")
        process.stdin.flush()
        with routes.open("w") as fifo:   # opens when the sampler begins to read
            changed_s = time.monotonic()
            fifo.write(with_vip.read_text())
            with_vip.replace(routes)
        process.stdout.read(len(node_sampler.READY))
        sample = json.loads(process.stdout.readline())
        process.kill()
    assert sample["held"] == [str(VIP)]
    assert sample["t"] >= changed_s


def test_view_members_are_parsed() -> None:
    status = {"wsrep_cluster_status": "Primary", "wsrep_cluster_state_uuid": "u",
              "wsrep_cluster_conf_id": "7", "wsrep_incoming_addresses": "b:0,a:0"}
    session = Session()
    for answer in (status, {**status, "wsrep_incoming_addresses": ""},
                   {**status, "wsrep_cluster_status": "non-Primary"}):
        told = node_sampler.view({"status": answer})
        assert told is not None
        session.hear({"t": 1.0, **told}, 2.0)
    assert session.said == {node_sampler.DATABASE: [
        (1.0, "u:7", frozenset({"a:0", "b:0"})), (1.0, "u:7", frozenset()), (1.0, "", frozenset())]}
    assert node_sampler.view({"status": {}}) is None


def test_corosyncs_last_state_counts_without_the_arbitrator() -> None:
    """Or two sides that both had its vote would have a member in common."""
    outputs = Path(__file__).parents[2] / "layers" / "pacemaker" / "outputs"
    whole, cut_off = ((outputs / name).read_text() for name in ("quorum-arbitrated", "quorum-cut-off"))
    assert node_sampler.partition(cut_off + whole) == {"view": "1.9", "members": ["1", "2"]}
    assert node_sampler.partition(whole + cut_off) == {"view": "", "members": []}
    assert node_sampler.partition(whole + cut_off[:cut_off.index("Membership")]) is None
    assert node_sampler.partition("") is None


@pytest.mark.parametrize(("example", "groups"), [
    ("three-controllers", {node_sampler.DATABASE, node_sampler.BROKERS}), ("guide-two-node", set()),
    ("two-node-arbitrator", {node_sampler.COROSYNC}),
    ("three-node-active-passive", set(node_sampler.WATCHERS))])
def test_every_quorum_group_is_sampled(example: str, groups: set[str]) -> None:
    opened = open_cluster(Path(__file__).parents[3] / "examples" / f"{example}.yaml")
    found = majorities_of(opened.cluster, opened.blueprint_with_placeholders())
    assert set(found) == groups
    assert all(list(nodes) == [node.name for node in opened.cluster.controllers] for nodes in found.values())


def test_the_standalone_sampler_uses_the_same_group_names() -> None:
    for name in ("DATABASE", "BROKERS", "COROSYNC"):
        assert getattr(node_sampler, name) == getattr(group_names, name)
