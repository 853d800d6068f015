"""The rendered ruleset, loaded by the node's script into a network namespace and probed from another."""

from __future__ import annotations

import errno
import shutil
import socket
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from fournines.engine.compile import exchange
from fournines.lab.network.bridges import fabric_socket
from fournines.layers import LAYERS
from fournines.layers import nftables as firewall
from fournines.layers.nftables.ruleset import rulesets
from fournines.layers.nftables.spec import FirewallSpec
from fournines.operations.context import open_cluster

pytestmark = [pytest.mark.root, pytest.mark.skipif(not shutil.which("nft"), reason="needs nftables")]

EXAMPLES = Path(__file__).parents[3] / "examples"
CLUSTER = """
cluster: closed
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.52.0/24}
  public: {cidr: 198.51.100.0/24}
vips: {internal: 192.168.52.101, public: 198.51.100.10}
tls: false
nodes:
  - {name: ctl1, management: 192.168.52.11, public: 198.51.100.11, reach: {port: 49160}}
  - {name: ctl2, management: 192.168.52.12, public: 198.51.100.12}
  - {name: ctl3, management: 192.168.52.13, public: 198.51.100.13}
layers:
  firewall: {backend_clients: [192.168.52.64/30], api_clients: [198.51.100.77]}
  host: {}
  database: {}
  messaging: {}
  cache: {}
  images: {}
  loadbalancer: {}
  api: {}
"""
OWN, INTERNAL, OWN_PUBLIC, PUBLIC = "192.168.52.11", "192.168.52.101", "198.51.100.11", "198.51.100.10"
PEER, CLIENT, STRANGER = "192.168.52.12", "192.168.52.66", "192.168.52.200"
PEER_PUBLIC, OPERATOR, OUTSIDER = "198.51.100.12", "198.51.100.77", "198.51.100.200"
BACKENDS, APIS, BETWEEN_MEMBERS = {3306, 5672, 11211}, {5000, 9292}, {4444, 4567, 10000, 24007, 25672, 49152}
NOT_OURS = {22, 49160, 9100}   # SSH, SSH inside Gluster's range, and the node exporter
PORTS = BACKENDS | APIS | BETWEEN_MEMBERS | NOT_OURS


class Wire:
    """ctl1 in one namespace, and every other host in a second one. Neither has a route out."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder, self.stack = folder, stack
        self.node, self.others = (f"fw-{uuid.uuid4().hex[:8]}" for _ in range(2))
        for name in (self.node, self.others):
            subprocess.run(["ip", "netns", "add", name], check=True)
            stack.callback(subprocess.run, ["ip", "netns", "delete", name], check=True)
        self.run("ip", "link", "add", "wire", "type", "veth", "peer", "name", "wire", "netns", self.others)
        for name, addresses in ((self.node, (OWN, INTERNAL, OWN_PUBLIC, PUBLIC)),
                                (self.others, (PEER, CLIENT, STRANGER, PEER_PUBLIC, OPERATOR, OUTSIDER))):
            batch = ["link set lo up", "link set wire up",
                     *(f"address add {each}/24 dev wire" for each in addresses)]
            subprocess.run(["ip", "-netns", name, "-batch", "-"], input="\n".join(batch), text=True,
                           check=True)

    def run(self, *argv: str | Path) -> str:
        return subprocess.run(["ip", "netns", "exec", self.node, *argv], check=True, text=True,
                              stdout=subprocess.PIPE).stdout.strip()

    def firewall(self, verb: str) -> str:
        return self.run("sh", self.folder / "firewall", verb, self.folder / "firewall.nft", self.folder)

    def socket(self, namespace: str, address: str, port: int = 0) -> socket.socket:
        made = self.stack.enter_context(fabric_socket(Path("/run/netns", namespace)))
        made.bind((address, port))
        made.settimeout(30)
        return made

    def dropped(self) -> int:
        words = self.run("nft", "list", "table", "inet", "fournines").split()
        return sum(int(words[index + 1]) for index, word in enumerate(words) if word == "packets")

    def answering(self, source: str, target: str, namespace: str = "") -> set[int]:
        """Every SYN is either answered or counted as dropped, so no timeout decides the result."""
        before = self.dropped()
        attempts = {port: self.socket(namespace or self.others, source) for port in PORTS}
        for port, attempt in attempts.items():
            attempt.setblocking(False)
            attempt.connect_ex((target, port))
        for _ in range(200):
            dropped = self.dropped() - before
            answered = {port for port, attempt in attempts.items()
                        if attempt.connect_ex((target, port)) in (0, errno.EISCONN)}
            if len(answered) + dropped >= len(PORTS):
                for attempt in attempts.values():
                    attempt.close()
                return answered
        raise AssertionError(f"packets from {source} to {target} were lost")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    made = tmp_path_factory.mktemp("firewall")
    (made / "cluster.yaml").write_text(CLUSTER)
    for file in open_cluster(made / "cluster.yaml").blueprint_with_placeholders().files["ctl1"]:
        if file.path in (firewall.RULESET, firewall.SCRIPT):
            (made / Path(file.path).name).write_bytes(file.content)
    return made


@pytest.fixture
def wire(folder: Path) -> Iterator[Wire]:
    with ExitStack() as stack:
        made = Wire(folder, stack)
        for port in PORTS:
            made.socket(made.node, "", port).listen()
        made.firewall("load")
        yield made


@pytest.mark.parametrize(("source", "target", "expected"), [
    (OUTSIDER, PUBLIC, APIS | {22, 49160}),
    (OUTSIDER, OWN_PUBLIC, NOT_OURS),
    (OUTSIDER, INTERNAL, NOT_OURS),
    (PEER_PUBLIC, OWN, NOT_OURS),
    (OPERATOR, INTERNAL, NOT_OURS | APIS),
    (STRANGER, INTERNAL, NOT_OURS | APIS),
    (STRANGER, OWN, NOT_OURS),
    (CLIENT, INTERNAL, NOT_OURS | APIS | BACKENDS),
    (CLIENT, OWN, NOT_OURS | BACKENDS),
    (PEER, OWN, PORTS),
])
def test_each_host_reaches_only_its_ports(wire: Wire, source: str, target: str, expected: set[int]) -> None:
    assert wire.answering(source, target) == expected


def test_the_node_reaches_all_its_own_ports(wire: Wire) -> None:
    assert wire.answering(OWN_PUBLIC, OWN, wire.node) == PORTS


def test_a_reply_to_a_source_port_in_a_filtered_range_arrives(wire: Wire) -> None:
    server = wire.socket(wire.others, STRANGER, 80)
    server.listen()
    wire.socket(wire.node, OWN, 49200).connect((STRANGER, 80))
    accepted, peer = server.accept()
    accepted.close()
    assert peer == (OWN, 49200)


def test_a_port_of_sshd_that_the_cluster_file_does_not_name_stays_open(wire: Wire, tmp_path: Path) -> None:
    if not Path("/usr/sbin/sshd").exists():
        pytest.skip("needs sshd")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / "key"], check=True)
    (tmp_path / "config").write_text(f"HostKey {tmp_path}/key\nPort 49152\n")
    wire.run("unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/ssh/sshd_config; exec sh "$@"',
             tmp_path / "config", wire.folder / "firewall", "load", wire.folder / "firewall.nft", wire.folder)
    assert wire.answering(OUTSIDER, OWN_PUBLIC) == NOT_OURS | {49152}


def test_other_tables_are_left_alone(wire: Wire) -> None:
    wire.run("nft", "add table inet filter; add chain inet filter own; add rule inet filter own accept")
    before = wire.run("nft", "list", "table", "inet", "filter")
    for verb in ("load", "unload", "unload"):
        wire.firewall(verb)
    assert wire.run("nft", "list", "ruleset") == before


def test_an_edit_and_a_flush_are_reported_and_a_load_repairs_them(wire: Wire) -> None:
    wire.answering(STRANGER, OWN)   # counters are no change
    assert wire.firewall("check") == "loaded"
    for command, state in (("insert rule inet fournines input accept", "changed"),
                           ("flush ruleset", "missing")):
        wire.run("nft", command)
        assert wire.firewall("check") == state
        wire.firewall("load")
        assert wire.firewall("check") == "loaded"


@pytest.mark.parametrize("example", sorted(EXAMPLES.glob("*.yaml")), ids=lambda path: path.stem)
def test_nft_accepts_the_rulesets_of_every_example(example: Path) -> None:
    opened = open_cluster(example)
    ports = exchange(opened.cluster, opened.timers, LAYERS).ports
    text = "".join(rulesets(opened.cluster, FirewallSpec(("10.9.0.0/16", "10.9.8.7")), ports).values())
    subprocess.run(["unshare", "--net", "nft", "--file", "-"], input=text, text=True, check=True)
