"""Administrators' scripts: commands that fail, lose data or weaken security."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise

from fournines.audit.cloud import Cloud
from fournines.audit.parsers.shell import Command
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.haproxy import balanced
from fournines.audit.systems.scripts import Script, commands, galera_starts, scripts, statements
from fournines.findings import Severity

_NO_PACKAGES = {"rabbitmq-plugins": "that is a command in the package rabbitmq-server",
                "rabbitmqctl": "that is a command in the package rabbitmq-server",
                "corosync-keygen": "that is a command in the package corosync"}
_INSTALLERS = frozenset(("apt-get", "apt", "aptitude", "yum", "dnf", "zypper"))


@rule("SCR001", Severity.ERROR, Effect.PERSON, "A command that its program refuses",
      consequence="The script stops here, or continues without this step.",
      fix="use the command's current form",
      source="the programs' manual pages", errata=("E040", "E080", "E101", "E144", "E148", "E155", "E159"))
def refused(cloud: Cloud) -> Hits:
    for script in scripts(cloud):
        for command in script.commands:
            for what, fix in _refusals(command):
                yield Hit(script.at(command), what, fix=fix)


def _refusals(command: Command) -> Iterator[tuple[str, str]]:
    words, plain = command.words, command.plain
    if command.name == "rabbitmqctl" and plain[:1] == ("cluster",):
        yield ("rabbitmqctl has no command cluster since RabbitMQ 3.0",
               "use rabbitmqctl join_cluster rabbit@FIRST")
    if command.name == "scp" and any(re.fullmatch(r"-[A-Za-z]*a[A-Za-z]*", word) for word in words[1:]):
        yield "scp has no option -a", "use scp -p, then chown and chmod on the other side"
    if command.name == "corosync-objctl":
        yield "corosync-objctl was removed in Corosync 2", "use corosync-cmapctl or corosync-quorumtool -s"
    if command.name == "service" and any(word.startswith("wsrep_") for word in words):
        yield ("service does not pass settings on, and the server needs them with dashes",
               "galera_new_cluster on the first node, and a normal start on the others")
    if command.name in _INSTALLERS and "install" in plain:
        for package in sorted({*plain} & _NO_PACKAGES.keys()):
            yield f"there is no package {package}: {_NO_PACKAGES[package]}", "leave it out"
    if command.name in ("iptables", "ip6tables") and any(word.startswith("RH-Firewall") for word in words):
        yield ("the chain RH-Firewall-1-INPUT exists only on RHEL 5, and the rule is lost at the next boot",
               "use firewall-cmd --permanent, or an nftables file")
    for variable in dict.fromkeys(re.findall(r"\$([a-z_]+-[a-z]+)", " ".join(words))):
        head, _, tail = variable.partition("-")
        yield f"${variable} expands to ${head} followed by -{tail}", f"${variable.replace('-', '_')}"


@rule("SCR002", Severity.WARNING, Effect.PERSON, "chmod names a file that was not downloaded",
      consequence="The downloaded file keeps its mode, so the agent cannot be executed.",
      fix="use the name of the downloaded file",
      source="chmod(1)", errata=("E122", "E126"))
def wrong_name(cloud: Cloud) -> Hits:
    for script in scripts(cloud):
        fetched: set[str] = set()
        for command in script.commands:
            if command.name in ("wget", "curl"):
                fetched |= {word.rpartition("/")[2] for word in command.plain if "://" in word}
            if command.name == "chmod" and fetched and not command.has("-R"):
                for name in command.plain[1:]:
                    if "/" not in name and "*" not in name and name not in fetched:
                        yield Hit(script.at(command),
                                  f"{name} was not downloaded; the script downloads "
                                  f"{', '.join(sorted(fetched)[-3:])}")


@rule("SCR003", Severity.WARNING, Effect.DATA, "A command that can lose data",
      consequence="What it skips or erases cannot be restored.",
      fix="copy and compare before removing anything",
      source="the programs' manual pages", errata=("E061", "E167"))
def loses_data(cloud: Cloud) -> Hits:
    for script, command in commands(cloud, "mv"):
        if any(word.endswith("/*") for word in command.plain[:-1]):
            yield Hit(script.at(command),
                      "mv with * skips hidden files, and does not verify a copy across file systems",
                      fix="use rsync -aHAX --checksum, then compare")
    for script, command in commands(cloud, "rabbitmqctl"):
        if command.plain[:1] in (("reset",), ("force_reset",)):
            yield Hit(script.at(command), f"rabbitmqctl {command.plain[0]} wipes users, virtual hosts, "
                      "permissions and policies, and takes the broker out of its cluster",
                      fix="delete the queues that are in the way; export and import the definitions")


def _mounts(script: Script) -> Iterator[tuple[Command, str, str, tuple[Command, ...]]]:
    """(mount, device, directory, commands up to its umount)."""
    for position, command in enumerate(script.commands):
        if command.name == "mount" and len(command.plain) >= 2:
            device, directory = command.plain[-2:]
            inside: list[Command] = []
            for later in script.commands[position + 1:]:
                if later.name == "umount" and {device, directory} & {*later.plain}:
                    yield command, device, directory, tuple(inside)
                    break
                inside.append(later)


@rule("SCR004", Severity.ERROR, Effect.OUTAGE, "A DRBD device is mounted on a secondary",
      consequence="DRBD 8 refuses the mount. DRBD 9 promotes the node automatically, which hides the "
                  "mistake.",
      fix="run drbdadm primary RESOURCE before the mount, and drbdadm secondary RESOURCE after the umount",
      source="drbdadm(8)", errata=("E059",))
def mounted_secondary(cloud: Cloud) -> Hits:
    for script in scripts(cloud):
        primary: dict[str, bool] = {}
        for command in script.commands:
            if command.name == "drbdadm":
                for role in ("primary", "secondary"):
                    if role in command.plain:
                        primary |= dict.fromkeys(command.plain[command.plain.index(role) + 1:],
                                                 role == "primary")
            if command.name == "mount":
                parts = {part for word in command.plain for part in word.split("/")
                         if word.startswith("/dev/drbd")}
                for name in sorted(parts & primary.keys()):
                    if not primary[name]:
                        yield Hit(script.at(command), f"{name} was made secondary before it is mounted")


@rule("SCR005", Severity.WARNING, Effect.OUTAGE, "Files are left owned by root",
      consequence="The service starts on no node, because it cannot use its directory or cookie.",
      fix="run chown -R for the service's user before the umount, pass --user=mysql to mysql_install_db, "
          "and chmod 400 the cookie",
      source="ocf_heartbeat_mysql(7); Erlang's documentation, magic cookies",
      errata=("E060", "E062", "E081", "E158"))
def owned_by_root(cloud: Cloud) -> Hits:
    for script in scripts(cloud):
        owned = [command for command in script.commands if command.name in ("chown", "install", "setfacl")]
        for mount, _, directory, inside in _mounts(script):
            if inside and not any(directory in command.plain or directory in " ".join(command.words)
                                  for command in owned):
                yield Hit(script.at(mount), f"{directory} is filled, but its owner is never changed")
        for command in script.commands:
            if command.name in ("mysql_install_db", "mariadb-install-db") and not command.has("--user", "-u"):
                yield Hit(script.at(command), f"{command.name} without --user creates files owned by root")
            cookie = any(word.endswith(".erlang.cookie") for word in command.plain)
            if command.name in ("scp", "cp", "rsync") and cookie and not any(
                    "cookie" in " ".join(each.words) for each in owned):
                yield Hit(script.at(command),
                          "the Erlang cookie is copied, but its owner is never changed to rabbitmq")


@rule("SCR006", Severity.WARNING, Effect.SECURITY, "Code is downloaded from a moving branch",
      consequence="Anyone who can push to that branch can run code on every node, and nodes can get "
                  "different versions.",
      fix="install a package, or a release with a checksum",
      source="OpenStack security guide", errata=("E091",))
def moving_branch(cloud: Cloud) -> Hits:
    for script, command in commands(cloud, "wget", "curl"):
        for word in command.plain:
            if re.search(r"://[^/]*github[^/]*/.*/(?:master|main|HEAD|trunk)/", word):
                yield Hit(script.at(command),
                          f"{word.rpartition('/')[2]} is fetched from a moving branch, without a checksum")


@rule("SEC005", Severity.WARNING, Effect.SECURITY, "A public endpoint without TLS",
      consequence="Passwords and tokens of every user cross the network in clear text.",
      fix="use https for the public endpoint, with the certificate on the load balancer",
      source="OpenStack security guide, TLS", errata=("E088",))
def plain_endpoint(cloud: Cloud) -> Hits:
    for script, command in commands(cloud, "keystone", "openstack"):
        words = command.words
        public = [later for word, later in pairwise(words)
                  if word in ("--publicurl", "public")]
        makes = command.plain[:1] in (("endpoint-create",), ("endpoint",))
        if makes and any(url.startswith("http://") for url in public):
            yield Hit(script.at(command), "the public endpoint is plain http")


@rule("SEC006", Severity.ERROR, Effect.SECURITY, "A database account is open to every host",
      consequence="Anyone who reaches the port and knows or guesses one password controls every database.",
      fix="create users for localhost or the cluster's hosts with minimal privileges, and remove accounts "
          "with DROP USER",
      source="MariaDB Knowledge Base, GRANT", errata=("E139", "E141"))
def open_account(cloud: Cloud) -> Hits:
    for at, text in statements(cloud):
        if re.search(r"grant\s+all\b.{0,80}\bon\s+\*\.\*\s+to\s+\S{0,64}@['\"]?%", text, re.IGNORECASE):
            yield Hit(at, "all privileges on everything, from any host")
        direct = re.search(r"(?:delete\s+from|update)\s+mysql\.(?:user|db)\b", text, re.IGNORECASE)
        if direct and not re.search(r"flush\s+privileges", text, re.IGNORECASE):
            yield Hit(at, "accounts are changed in the table, which has no effect until FLUSH PRIVILEGES")


@rule("SCR007", Severity.WARNING, Effect.BLIND, "Statements that run on only one Galera node",
      consequence="The nodes differ: an account exists on one of them until a state transfer overwrites it.",
      fix="run it with replication on, or on every node before forming the cluster",
      source="Galera documentation, wsrep_on", errata=("E140",))
def one_member_only(cloud: Cloud) -> Hits:
    for at, text in statements(cloud):
        if re.search(r"set\s+(?:session\s+)?wsrep_on\s*=\s*(?:off|0)", text, re.IGNORECASE):
            yield Hit(at, "wsrep_on = OFF, so the following statements are not replicated")


@rule("SCR008", Severity.ERROR, Effect.OUTAGE, "A status check that changes the cluster",
      consequence="The node leaves the cluster and rejoins while clients are using it.",
      fix="run only SHOW STATUS LIKE 'wsrep%'",
      source="Galera documentation, wsrep_cluster_address", errata=("E151",))
def check_with_side_effects(cloud: Cloud) -> Hits:
    for at, text in statements(cloud):
        if re.search(r"set\s+global\s+wsrep_cluster_address", text, re.IGNORECASE):
            yield Hit(at, "SET GLOBAL wsrep_cluster_address disconnects the node")


_GALERA_PORTS = {"4567": "the group", "4568": "incremental transfers", "4444": "state transfers"}


@rule("GAL012", Severity.ERROR, Effect.PERSON, "The firewall blocks Galera's ports",
      consequence="A new or repaired node cannot get a state transfer, so it never joins.",
      fix="open 3306, 4567 (TCP and UDP), 4568 and 4444 between the nodes",
      source="Galera documentation, firewall settings", errata=("E143",))
def closed_ports(cloud: Cloud) -> Hits:
    opened: dict[str, tuple[Script, Command]] = {}
    for script, command in commands(cloud, "iptables", "firewall-cmd", "nft", "ufw"):
        for port in re.findall(r"\b[0-9]{4,5}\b", " ".join(command.words)):
            opened[port] = (script, command)
    missing = [port for port in _GALERA_PORTS if port not in opened]
    if "4567" in opened and missing:
        script, command = opened["4567"]
        yield Hit(script.at(command), "not opened: " + ", ".join(f"{port} ({_GALERA_PORTS[port]})"
                                                                 for port in missing))


@rule("GAL016", Severity.ERROR, Effect.OUTAGE, "Galera is started with an incomplete node list",
      consequence="No node can join while the listed one is down. An empty gcomm:// bootstraps a second "
                  "cluster.",
      fix="set wsrep_cluster_address = gcomm://ONE,TWO,THREE in every node's file",
      source="Galera documentation, wsrep_cluster_address", errata=("E146", "E147", "E149", "E150"))
def started_with_one(cloud: Cloud) -> Hits:
    behind = {server.address for balancer, proxy in balanced(cloud) if balancer.service(proxy) == "mysql"
              for server in proxy.servers}
    for at, _, members in galera_starts(cloud):
        if not members:
            yield Hit(at, "an empty gcomm:// bootstraps a new cluster every time this runs", Severity.WARNING,
                      "run galera_new_cluster once, by hand")
        if "$" in "".join(members):
            continue
        if len(members) == 1:
            yield Hit(at, f"{members[0]} is the only listed node")
        for member in members:
            if behind and member not in behind:
                yield Hit(at, f"{member} is a Galera node, but not a server in HAProxy")
