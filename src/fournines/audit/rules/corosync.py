"""Corosync: links, timers, authentication and obsolete settings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from ipaddress import IPv4Network, ip_address

from fournines.audit.change import Remove, new_value
from fournines.audit.cloud import Cloud, File
from fournines.audit.parsers import secret_file
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.corosync import CONSENSUS_FACTOR, DEFAULT_TOKEN_MS, Membership, memberships
from fournines.audit.systems.goal import detection_s
from fournines.audit.systems.haproxy import balancers
from fournines.audit.systems.pacemaker import moving
from fournines.audit.systems.services import databases_of, services
from fournines.audit.systems.versions import refused_since
from fournines.findings import Severity
from fournines.formats.corosync import Section

MANUAL = "corosync.conf(5)"


@rule("COR008", Severity.ERROR, Effect.OUTAGE, "consensus is too short",
      consequence="Under load the membership breaks up and forms again, and healthy nodes are fenced.",
      fix="remove consensus; it then defaults to 1.2 times token",
      source=f"{MANUAL}, consensus")
def short_consensus(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        entry = membership.entry("totem", "consensus")
        if entry is None or membership.consensus_ms >= _least_consensus_ms(membership):
            continue
        fatal = len(membership.nodes) > 1 and membership.consensus_ms <= membership.token_ms
        yield Hit(membership.file.at(entry.line),
                  f"consensus {membership.consensus_ms} ms is too short for an effective token of "
                  f"{membership.token_ms} ms", None if fatal else Severity.WARNING, change=Remove())


def _least_consensus_ms(membership: Membership) -> float:
    """Two nodes may use less than the usual factor. Below join, Corosync does not start."""
    pair = len(membership.nodes) == 2
    return membership.join_ms if pair else CONSENSUS_FACTOR * membership.token_ms


@rule("COR009", Severity.ERROR, Effect.OUTAGE, "corosync.conf differs between nodes",
      consequence="Nodes use different timeouts and count different votes. A node may be unable to join.",
      fix="generate the file for all nodes from one source, and raise config_version",
      source=MANUAL)
def not_the_same(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        first, other = _first_of_cluster(cloud, membership), dict(_settings(membership.document.sections, ""))
        expected = dict(_settings(first.document.sections, ""))
        for name in (*other, *(name for name in expected if name not in other)):
            value, line = other.get(name, ("not set", 0))
            theirs = expected.get(name, ("not set", 0))[0]
            if value != theirs:
                yield Hit(membership.file.at(line), f"{name} is {value}, and {theirs} on {first.file.node}",
                          Severity.INFO if name.startswith("logging") else None)


def _first_of_cluster(cloud: Cloud, membership: Membership) -> Membership:
    """The first corosync.conf with the same cluster name or a node in common."""
    def marks(each: Membership) -> set[str]:
        addresses = (node.last("ring0_addr") for node in each.nodes)
        return {each.value("totem", "cluster_name"), *(entry.value for entry in addresses if entry)}

    own = marks(membership)
    return next(other for other in memberships(cloud) if marks(other) & own)


def _settings(sections: Iterable[Section], above: str) -> Iterator[tuple[str, tuple[str, int]]]:
    """Yield (section.key, (value, line)), without the node's own network and the secret key."""
    counts: dict[str, int] = {}
    for section in sections:
        counts[section.name] = counts.get(section.name, 0) + 1
        name = f"{above}{section.name}" + (f"[{counts[section.name]}]" if counts[section.name] > 1 else "")
        for entry in section.entries:
            if entry.key not in ("bindnetaddr", "key"):
                yield f"{name}.{entry.key}", (entry.value, entry.line)
        yield from _settings(section.sections, f"{name}.")


@rule("COR017", Severity.ERROR, Effect.SECURITY, "The cluster key is in corosync.conf",
      consequence="The file is world-readable, and anyone with the key can join the cluster or evict nodes.",
      fix="remove it, run corosync-keygen, and copy /etc/corosync/authkey to all nodes with mode 0400",
      source=MANUAL)
def key_in_the_file(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        entry = membership.entry("totem", "key")
        if entry is not None:
            yield Hit(membership.file.at(entry.line), "totem.key holds the secret")


@rule("COR010", Severity.WARNING, Effect.OUTAGE, "Corosync has a single link",
      consequence="Unless that link is a bond across two switches, one failed switch or link splits the "
                  "cluster.",
      fix="use transport: knet, with ring0_addr and ring1_addr on separate networks",
      source=MANUAL, errata=("E026",))
def single_link(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if len(membership.nodes) == 1:
            continue
        if membership.transport in ("udp", "udpu"):
            interfaces = membership.sections("totem", "interface")
            if membership.links < 2 or membership.value("totem", "rrp_mode") in ("", "none"):
                yield Hit(membership.at("totem", "transport"), "Corosync uses only one ring")
            for interface in interfaces[1:]:
                yield Hit(membership.file.at(interface.line), "Corosync 3 refuses a second interface with "
                          f"transport {membership.transport}", _on_version_3(cloud, membership),
                          "use transport: knet with ring0_addr and ring1_addr")
            continue
        for node in membership.nodes:
            if node.last("ring0_addr") is not None and node.last("ring1_addr") is None:
                yield Hit(membership.file.at(node.line), "a node has only one Corosync link")


@rule("COR011", Severity.WARNING, Effect.OUTAGE, "Corosync links share a network",
      consequence="A traffic flood, a resync or one failed switch interrupts all links at once.",
      fix="put at least one link on a dedicated network and a separate switch",
      source=MANUAL, errata=("E027",))
def links_not_apart(cloud: Cloud) -> Hits:
    used = _client_addresses(cloud)
    for membership in memberships(cloud):
        for interface in membership.sections("totem", "interface"):
            entry = interface.last("bindnetaddr")
            network = _network(entry.value) if entry is not None else None
            shared = sorted(address for address in used if network and _inside(address, network))
            if entry is not None and shared:
                yield Hit(membership.file.at(entry.line),
                          f"Corosync shares the network of {shared[0]}, which clients use", Severity.INFO)
        for node in membership.nodes:
            first, second = node.last("ring0_addr"), node.last("ring1_addr")
            network = _network(first.value) if first is not None else None
            if second is not None and network is not None and _inside(second.value, network):
                yield Hit(membership.file.at(second.line), "both links of a node are in the same /24")


def _client_addresses(cloud: Cloud) -> set[str]:
    listened = {bind.address for balancer in balancers(cloud) for proxy in balancer.proxies
                for bind in proxy.binds}
    asked = {endpoint.host for service in services(cloud) for _, endpoint in databases_of(service)}
    return listened | asked | set(moving(cloud))


def _network(text: str) -> IPv4Network | None:
    """The /24 of an address: the usual network, since corosync.conf names no prefix length."""
    try:
        return IPv4Network(f"{text}/24", strict=False)
    except ValueError:
        return None


def _inside(address: str, network: IPv4Network) -> bool:
    try:
        return ip_address(address) in network
    except ValueError:
        return False


@rule("COR012", Severity.WARNING, Effect.SLOW, "The token timeout is too long or too short",
      consequence="No failover starts until the new membership forms. With a token below one second, a "
                  "briefly paused node is fenced.",
      fix="set token: 3000 and remove consensus, unless the platform's vendor requires more",
      source=f"{MANUAL}, token and consensus", errata=("E033",))
def detection_time(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        noticed_s, limit_s = (membership.token_ms + membership.consensus_ms) / 1000, detection_s(cloud)
        at, token = membership.at("totem", "token"), membership.entry("totem", "token")
        calm = new_value("token", token.value, str(DEFAULT_TOKEN_MS)) if token is not None else None
        if noticed_s > limit_s:
            yield Hit(at,
                      f"a failed node is detected after {noticed_s:g} s (token {membership.token_ms} ms and "
                      f"consensus {membership.consensus_ms} ms), which is over {limit_s:g} s", change=calm)
        elif membership.token_ms < 1000:
            yield Hit(at,
                      f"the token is {membership.token_ms} ms: a short pause of a node looks like a failure",
                      change=calm)
        count = membership.entry("totem", "token_retransmits_before_loss_const")
        if count is not None and count.value != "4":
            yield Hit(membership.file.at(count.line),
                      "more retransmits do not extend the timeout: they happen within token", Severity.INFO,
                      change=Remove())


@rule("COR013", Severity.WARNING, Effect.SECURITY, "Corosync traffic is not authenticated or encrypted",
      consequence="Any host on the network can send membership messages, and so join the cluster or evict "
                  "nodes.",
      fix="set crypto_hash: sha256 and crypto_cipher: aes256, with the same authkey on all nodes",
      source=MANUAL)
def no_crypto(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        secure = membership.value("totem", "secauth") in ("on", "yes", "1")
        hashed = membership.value("totem", "crypto_hash") not in ("", "none")
        if membership.sections("totem") and not secure and not hashed:
            yield Hit(membership.at("totem", "crypto_hash"), "totem has no crypto_hash")


@rule("COR014", Severity.ERROR, Effect.OUTAGE, "Crypto settings that Corosync refuses",
      consequence="Corosync exits at its next start, which may follow a failure.",
      fix="use transport: knet with both crypto_hash and crypto_cipher, and remove secauth",
      source="corosync -t of 3.1.7", errata=("E022",), versions="Corosync 3")
def crypto_refused(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        for key in ("secauth", "crypto_cipher", "crypto_hash"):
            value = membership.value("totem", key)
            if value not in ("", "off", "no", "0", "none") and membership.transport in ("udp", "udpu"):
                at = membership.at("totem", key)
                yield Hit(at, f"Corosync 3 refuses {key} with transport {membership.transport}",
                          _on_version_3(cloud, membership))
        if (membership.value("totem", "crypto_cipher") not in ("", "none")
                and membership.value("totem", "crypto_hash") in ("", "none")
                and membership.value("totem", "secauth") not in ("on", "yes")):
            yield Hit(membership.at("totem", "crypto_cipher"), "crypto_cipher without crypto_hash")


_GONE_KEYS = {("totem", "vsftype"): "was removed in 2.3.4", ("totem", "threads"): "is for Corosync 1",
              ("totem", "rrp_mode"): "was removed in 3.0, which needs knet for a second link"}
_GONE_SECTIONS = {"amf": "was removed in 2.0", "service": "is for Corosync 1: Pacemaker has its own unit",
                  "aisexec": "is for OpenAIS"}


@rule("COR015", Severity.INFO, Effect.BLIND, "Settings that current Corosync ignores",
      consequence="Corosync ignores them without a warning, so the redundancy or protection that they "
                  "suggest is missing.",
      fix="remove them; knet links replace rings",
      source="corosync's git history; corosync -t of 3.1.7",
      errata=("E021", "E023", "E024", "E028", "E029", "E030", "E032"), versions="Corosync 2 and 3")
def ignored_keys(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        for (section, key), why in _GONE_KEYS.items():
            if membership.entry(section, key) is not None:
                yield Hit(membership.at(section, key), f"{key} {why}", change=Remove())
        for name, why in _GONE_SECTIONS.items():
            if membership.sections(name):
                yield Hit(membership.at(name), f"the section {name} {why}", change=Remove(block=True))
        for logger in membership.sections("logging", "logger_subsys"):
            tags, subsystem = logger.last("tags"), logger.last("subsys")
            if tags is not None:
                yield Hit(membership.file.at(tags.line), "tags is obsolete", change=Remove())
            if subsystem is not None and subsystem.value == "AMF":
                yield Hit(membership.file.at(subsystem.line), "the subsystem AMF no longer exists")


@rule("COR016", Severity.ERROR, Effect.OUTAGE, "Node ids are missing or duplicated",
      consequence="Corosync refuses the file, or a node joins under a name that fencing does not know.",
      fix="give each node in nodelist a ring0_addr, a name and a unique nodeid other than 0",
      source=MANUAL, errata=("E019",), versions="Corosync 3")
def node_ids(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if not membership.nodes:
            yield Hit(membership.file.at(), "there is no nodelist, which Corosync 3 requires",
                      _on_version_3(cloud, membership))
        yield from _ids(membership)


def _on_version_3(cloud: Cloud, membership: Membership) -> Severity:
    """The severity of what Corosync 3 refuses. On Corosync 2 it only blocks the upgrade."""
    older = membership.transport in ("udp", "udpu")
    return refused_since(cloud, "corosync", membership.file.at(), "3.0",
                         Severity.INFO if older else Severity.ERROR)


def _ids(membership: Membership) -> Iterator[Hit]:
    seen: set[str] = set()
    for node in membership.nodes:
        nodeid = node.last("nodeid")
        if nodeid is None or nodeid.value == "0":
            yield Hit(membership.file.at(nodeid.line if nodeid else node.line), "a node has no nodeid",
                      None if membership.transport == "knet" else Severity.INFO)
        elif nodeid.value in seen:
            yield Hit(membership.file.at(nodeid.line), f"the nodeid {nodeid.value} is used twice")
        else:
            seen.add(nodeid.value)


@rule("COR020", Severity.INFO, Effect.BLIND, "Corosync logs to standard error",
      consequence="Its messages are lost, or appear twice in the journal.",
      fix="set to_stderr: no and to_syslog: yes",
      source=MANUAL, errata=("E031",))
def log_to_stderr(cloud: Cloud) -> Hits:
    for membership in memberships(cloud):
        if membership.value("logging", "to_stderr") in ("yes", "on", "1"):
            yield Hit(membership.at("logging", "to_stderr"), "logs go to standard error",
                      change=new_value("to_stderr", membership.value("logging", "to_stderr"), "no"))


PUBLISHED_KEYS = {
    "79271bd1cace632f998426d86453439325ed0139a85ab99ffc73dab4f7573fa8": "the Juju charm hacluster"}
"""SHA-256 of each authkey that is public -> what ships it as its default."""


@rule("COR050", Severity.ERROR, Effect.SECURITY, "The authkey is public, or differs between nodes",
      consequence="With a public key, any host on the network can join the cluster or evict its nodes. A "
                  "node with a different key cannot rejoin after Corosync restarts.",
      fix="create a key with corosync-keygen, copy it to all nodes and restart Corosync on them",
      source="corosync-keygen(8); charm-hacluster, option corosync_key")
def unsafe_authkey(cloud: Cloud) -> Hits:
    clusters = {each.file.node: _first_of_cluster(cloud, each).file.node for each in memberships(cloud)}
    first: dict[str, tuple[File, secret_file.Document]] = {}
    for file, key in cloud.documents(secret_file.Document):
        if file.kind != "authkey" or not key.length:
            continue
        if key.digest in PUBLISHED_KEYS:
            yield Hit(file.at(), f"the key is public: it is the default of {PUBLISHED_KEYS[key.digest]}")
        other, theirs = first.setdefault(clusters.get(file.node, file.node), (file, key))
        if theirs.digest != key.digest:
            yield Hit(file.at(), f"the key differs from that on {other.node}",
                      fix="copy the same authkey to all nodes")
