"""The copies of scheduled backups on other nodes, the holders.

Controllers push over SSH. Each has its own key, whose forced command only stores that controller's archives.
A holder has no key but its own host key, so it reaches neither a controller nor another holder.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from functools import partial

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Exchange, Invariant
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.ports import Port, Source
from fournines.blueprint.predicate import Fact, OnEvery, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import CONTROLLER, Cluster, Node
from fournines.findings import Severity
from fournines.layers.backup.spec import BackupSpec
from fournines.layers.common import second_sshd
from fournines.layers.common.layer import Site
from fournines.layers.common.second_sshd import text

UNIT, PORT, USER = "fournines-backup-ssh.service", 8023, "fournines-backup"
DIRECTORY, SCRIPT = "/var/backups/fournines-copies", "/usr/lib/fournines/receive_backup.py"
SECRET = "backup.copies"  # noqa: S105 - its name in the secret store
AGE, _ACTIVE, _HAS_USER = "backup.newest copy", "backup.sshd", "backup.user"
FOLDER = "/etc/fournines/backup-ssh"
_CONFIG, _HOST_KEY, _AUTHORIZED = f"{FOLDER}/sshd_config", f"{FOLDER}/host_key", f"{FOLDER}/authorized_keys"
_USER_KEY, _KNOWN_HOSTS, _CLIENT = f"{FOLDER}/user_key", f"{FOLDER}/known_hosts", f"{FOLDER}/ssh_config"
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_COPIES = 2
_key_pair = partial(second_sshd.key_pair, ecdsa=True)   # holders may run Debian 12
_PRINT_TIMES = 'date +%s; [ ! -d "$1" ] || find "$1" -name "$2-*.tar.age" -printf "%Ts\\n"'


def holders(cluster: Cluster) -> tuple[Node, ...]:
    """By default the first other node, and the next that shares the fewest failure domains with it.

    Arbitrators come last, because their disks are small."""
    spec = cluster.spec(BackupSpec)
    if spec is None:
        return ()
    others = sorted((node for node in cluster.nodes if not node.has(CONTROLLER)),
                    key=lambda node: node.arbitrator)
    if spec.copy_to or spec.copy:
        return tuple(node for node in others if node.name in spec.copy_to)

    def closeness(node: Node) -> tuple[bool, bool, int]:
        shared = dict(node.domains.items() & others[0].domains.items())
        return node.arbitrator, "rack" in shared, len(shared)

    return (*others[:1], *sorted(others[1:], key=closeness))[:_COPIES]


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    if nodes := holders(cluster):
        yield Port(PORT, "SSH for copies of backups", nodes, "management", (Source.CONTROLLERS,), "SSH key",
                   "SSH")


def commands(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    """How a controller logs in to each holder."""
    return {node.name: ("ssh", "-F", _CLIENT, "-o", f"HostKeyAlias={node.name.lower()}", str(node.management))
            for node in holders(cluster)}


def sender_files(site: Site, controller: str) -> tuple[NodeFile, ...]:
    """What ``commands`` need."""
    if not (nodes := holders(site.cluster)):
        return ()
    secret = site.secret(SECRET)
    return (
        NodeFile(_USER_KEY, _key_pair(secret, f"user {controller}")[0], 0o600, secret=True),
        NodeFile(_KNOWN_HOSTS, text(*(f"{node.name.lower()} {_key_pair(secret, f'host {node.name}')[1]}"
                                      for node in nodes))),
        NodeFile(_CLIENT, text(
            f"User {USER}", f"Port {PORT}", f"IdentityFile {_USER_KEY}", "IdentitiesOnly yes",
            f"UserKnownHostsFile {_KNOWN_HOSTS}", "GlobalKnownHostsFile none", "StrictHostKeyChecking yes",
            "UpdateHostKeys no", "BatchMode yes", "ConnectTimeout 30", "ServerAliveInterval 30")))


def _holder_files(site: Site, spec: BackupSpec, node: Node, senders: Sequence[str]) -> tuple[NodeFile, ...]:
    def authorized(sender: str) -> str:
        command = shlex.join(("/usr/bin/python3", *NODE_PYTHON[1:], SCRIPT, DIRECTORY, site.cluster.name,
                              sender, str(spec.keep)))
        return f'restrict,command="{command}" {_key_pair(secret, f"user {sender}")[1]} {sender}'

    secret = site.secret(SECRET)
    return (
        script("backup", SCRIPT),
        NodeFile(_HOST_KEY, _key_pair(secret, f"host {node.name}")[0], 0o600, secret=True),
        NodeFile(_AUTHORIZED, text(*map(authorized, senders))),
        NodeFile(_CONFIG, text(
            f"ListenAddress {node.management}:{PORT}", f"HostKey {_HOST_KEY}", f"AllowUsers {USER}",
            f"AuthorizedKeysFile {_AUTHORIZED}", "AuthenticationMethods publickey", "UsePAM yes",
            "DisableForwarding yes", "ClientAliveInterval 60", "PidFile none")),
        NodeFile(_UNIT_FILE, second_sshd.unit(site, "SSH for copies of backups", _CONFIG)))


@replies.text
def parse_age(printed: str) -> float:
    """Of the newest copy, in hours by the holder's clock. Infinite if there is none."""
    with replies.or_unreadable(f"cannot list {DIRECTORY}"):
        now, *times = map(int, printed.split())
    return round((now - max(times)) / 3600, 1) if times else float("inf")


def contribute(site: Site, spec: BackupSpec, senders: Sequence[str], remedy: str) -> Contribution:
    """The holders' part."""
    nodes = holders(site.cluster)
    if not (names := tuple(node.name for node in nodes)):
        return Contribution()
    # sshd runs a forced command with the user's shell.
    useradd = Run(("useradd", "--system", "--user-group", "--no-create-home", "--home-dir", DIRECTORY,
                   "--shell", "/bin/sh", USER))
    times = Run(("sh", "-c", _PRINT_TIMES, "sh", DIRECTORY, site.cluster.name))
    return Contribution(
        checks=(Step("backup: create the user for copies", On.EACH, dict.fromkeys(names, (useradd,)),
                     why="storing a copy needs no privileges", unless=Fact(_HAS_USER)),),
        directories=dict.fromkeys(names, (NodeDirectory(DIRECTORY, 0o700, USER, USER),)),
        files={node.name: _holder_files(site, spec, node, senders) for node in nodes},
        services=(Service(UNIT, names, (_CONFIG, _HOST_KEY, _UNIT_FILE), Gate(Fact(_ACTIVE), 30.0)),),
        probes=(Probe(_HAS_USER, dict.fromkeys(names, Run(("id", "--user", USER), check=False)),
                      replies.text(bool)),
                Probe(AGE, dict.fromkeys(names, times), parse_age), active(_ACTIVE, UNIT, names)),
        invariants=(Invariant(f"each node that stores backups got one within {spec.max_age_hours:g} hours",
                              OnEvery(names, Fact(AGE, test=Test.LE, desired=spec.max_age_hours)), remedy,
                              Severity.WARNING),))
