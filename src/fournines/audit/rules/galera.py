"""Galera: membership, quorum and consistency."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from fournines.audit.change import Below, Swap, new_value
from fournines.audit.cloud import Cloud
from fournines.audit.parsers import proxysql
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import Option, Server, duration_s, servers
from fournines.audit.systems.haproxy import balanced
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.services import are_addresses, endpoint
from fournines.findings import Place, Severity

OPTIONS = "Galera documentation, mysql-wsrep-options"
PARAMETERS = "Galera documentation, galera-parameters"


def _clustered(cloud: Cloud) -> tuple[Server, ...]:
    return tuple(server for server in servers(cloud) if server.clustered)


def _started_by_pacemaker(cloud: Cloud) -> bool:
    """The galera resource agent passes wsrep_cluster_address on the command line."""
    return any(any(cluster.of_type("galera")) for cluster in clusters(cloud))


def _at(server: Server, *names: str) -> Place:
    option = server.option(*names)
    return option.at if option is not None else server.at


@rule("GAL001", Severity.WARNING, Effect.OUTAGE, "Galera has fewer than three nodes, or an even number",
      consequence="If one of two nodes fails, or the cluster splits evenly, no side has quorum and the "
                  "database stops.",
      fix="use three nodes, or two and an arbitrator (garbd) on a third machine",
      source="Galera documentation, two-node clusters", errata=("E146",))
def votes(cloud: Cloud) -> Hits:
    for server in _clustered(cloud):
        count = len({*server.members, *_unlisted_self(server)})
        if count and (count < 3 or count % 2 == 0):
            yield Hit(_at(server, "wsrep_cluster_address"), f"the cluster has {count} "
                      f"node{'s' * (count > 1)}, unless it has an arbitrator or nodes that are not listed",
                      Severity.INFO if count > 3 else None)


def _unlisted_self(server: Server) -> tuple[str, ...]:
    """The node's own address if wsrep_cluster_address lists only the others."""
    own = server.option("wsrep_node_address")
    host = endpoint(own.value).host if own is not None else ""
    unlisted = server.members and are_addresses((host, *server.members)) and host not in server.members
    return (host,) if unlisted else ()


@rule("GAL002", Severity.ERROR, Effect.DATA, "Replication is disabled",
      consequence="The server runs standalone, so its writes reach no other node.",
      fix="set wsrep_on = ON (MariaDB) and wsrep_provider in a group that the server reads",
      source=f"{OPTIONS}; MariaDB's defaults are OFF and none", errata=("E137",))
def not_replicating(cloud: Cloud) -> Hits:
    for server in _clustered(cloud):
        on, provider = server.option("wsrep_on"), server.option("wsrep_provider")
        if on is not None and not on.is_on:   # without nodes, it is probably the package's default
            yield Hit(on.at, f"wsrep_on is {on.value}", None if server.members else Severity.INFO,
                      "set wsrep_on = ON")
        elif on is None and server.whole and not server.is_percona:
            yield Hit(server.at, "wsrep_on is not set, and MariaDB 10.1 and later default to OFF",
                      Severity.WARNING, "on MariaDB, set wsrep_on = ON")
        if (provider is not None
            and provider.value.lower() in ("", "none")) or (provider is None and server.whole):
            yield Hit(provider.at if provider else server.at,
                      f"wsrep_provider is {'none' if provider else 'not set'}",
                      None if server.members and provider else Severity.WARNING if server.members
                      else Severity.INFO, "set wsrep_provider to the path of libgalera_smm.so")


@rule("GAL003", Severity.ERROR, Effect.DATA, "An empty gcomm:// is left in a file",
      consequence="At its next start this node bootstraps a second cluster, and both accept writes.",
      fix="list all nodes in wsrep_cluster_address, and bootstrap once with galera_new_cluster",
      source=f"{OPTIONS}, wsrep_cluster_address", errata=("E150",))
def empty_address(cloud: Cloud) -> Hits:
    for server in () if _started_by_pacemaker(cloud) else servers(cloud):
        option = server.option("wsrep_cluster_address")
        if option is not None and option.value.startswith("gcomm:") and not server.members:
            yield Hit(option.at, "wsrep_cluster_address lists no node")


@rule("GAL004", Severity.ERROR, Effect.PERSON, "Nodes disagree on the cluster's members or name",
      consequence="A node cannot rejoin while its only listed peer is down, or cannot join at all.",
      fix="use the same complete wsrep_cluster_address and wsrep_cluster_name on every node",
      source=OPTIONS, errata=("E147", "E149"))
def members_differ(cloud: Cloud) -> Hits:
    members = _clustered(cloud)
    for server in members:
        on, own = server.option("wsrep_on"), server.option("wsrep_node_address")
        if (server.option("wsrep_cluster_address") is None and server.whole and (on is None or on.is_on)
                and not _started_by_pacemaker(cloud)):
            yield Hit(server.at, "wsrep_cluster_address is not set", Severity.WARNING)
        if own is not None and _unlisted_self(server):
            yield Hit(own.at, "this node's wsrep_node_address is not in wsrep_cluster_address", Severity.INFO)
        yield from _differences(server, members)
    counts = {len(server.members) for server in members if server.members}
    for balancer, proxy in balanced(cloud):
        if balancer.service(proxy) == "mysql" and counts and len(proxy.servers) > max(counts):
            yield Hit(proxy.at, f"{proxy.name} has {len(proxy.servers)} servers, but wsrep_cluster_address "
                                f"lists {max(counts)} nodes", Severity.WARNING)


def _differences(server: Server, members: tuple[Server, ...]) -> Hits:
    """Compare a server with the first one of its cluster. The files may be of several clusters."""
    def listed(each: Server) -> set[str]:
        return {*each.members, *_unlisted_self(each)}

    first = next((other for other in members if listed(other) & listed(server)), server)
    if listed(server) != listed(first):
        yield Hit(_at(server, "wsrep_cluster_address"), f"it lists other nodes than on {first.node}",
                  Severity.WARNING)
    ours, theirs = server.option("wsrep_cluster_name"), first.option("wsrep_cluster_name")
    if ours is not None and theirs is not None and ours.value != theirs.value:
        yield Hit(ours.at, f"wsrep_cluster_name differs from that on {first.node}",
                  fix="use the same wsrep_cluster_name on all nodes")


@rule("GAL005", Severity.ERROR, Effect.DATA, "An option that Galera requires is wrong",
      consequence="Writes are not replicated or conflict, so rows differ between nodes and inserts deadlock.",
      fix="set binlog_format = ROW, innodb_autoinc_lock_mode = 2 and default_storage_engine = InnoDB",
      source="Galera documentation, configuring the database server")
def mandatory_options(cloud: Cloud) -> Hits:
    for server in _clustered(cloud):
        for name, desired in (("binlog_format", "row"), ("innodb_autoinc_lock_mode", "2"),
                              ("default_storage_engine", "innodb")):
            option = server.option(name)
            if option is not None and option.value.lower() != desired:
                yield Hit(option.at, f"{name} is {option.value}", fix=f"set {name} = {desired}",
                          change=new_value(name, option.value, desired))
        if server.option("innodb_autoinc_lock_mode") is None and server.whole and not server.is_percona:
            yield Hit(server.at, "innodb_autoinc_lock_mode is not set, and MariaDB defaults to 1",
                      Severity.WARNING, "set innodb_autoinc_lock_mode = 2",
                      change=Below(("innodb_autoinc_lock_mode = 2",)))


@rule("GAL010", Severity.INFO, Effect.DATA, "No node flushes commits to disk",
      consequence="If all nodes lose power at once, the last second of commits is lost.",
      fix="set innodb_flush_log_at_trx_commit = 1 on at least one node, or give the nodes independent power",
      source="MariaDB Knowledge Base, innodb_flush_log_at_trx_commit; OpenStack HA guide, database")
def relaxed_everywhere(cloud: Cloud) -> Hits:
    members = tuple(_clustered(cloud))
    options = [server.option("innodb_flush_log_at_trx_commit") for server in members]
    relaxed = [option for option in options if option is not None and option.value in ("0", "2")]
    if relaxed and len(relaxed) == len(members):
        yield Hit(relaxed[0].at,
                  f"innodb_flush_log_at_trx_commit is {relaxed[0].value} on every audited node")


@rule("GAL006", Severity.ERROR, Effect.DATA, "Quorum protection is disabled",
      consequence="Both sides of a partition accept writes, and one side's writes are lost when they rejoin.",
      fix="remove it; bootstrap only by hand, with SET GLOBAL wsrep_provider_options='pc.bootstrap=YES'",
      source=PARAMETERS)
def quorum_off(cloud: Cloud) -> Hits:
    for server in _clustered(cloud):
        at, options = _at(server, "wsrep_provider_options"), server.provider_options
        for name in ("pc.ignore_sb", "pc.ignore_quorum", "pc.bootstrap"):
            if options.get(name, "").lower() in ("true", "yes", "on", "1"):
                yield Hit(at, f"{name} is on", change=Swap(
                    rf"\b{re.escape(name)}(\s*=\s*){re.escape(options[name])}\b", rf"{name}\1false"))
        if options.get("pc.recovery", "").lower() in ("false", "no", "off", "0"):
            yield Hit(at,
                      "pc.recovery is off: the cluster does not restart by itself after all nodes lose power",
                      Severity.INFO,
                      "leave it on, unless another tool bootstraps the node with the newest data")


@rule("GAL007", Severity.WARNING, Effect.SLOW, "The state transfer blocks its donor or cannot work",
      consequence="A returning node takes a second node out of service, or fails to join.",
      fix="set wsrep_sst_method = mariabackup, with a dedicated local account in wsrep_sst_auth",
      source="Galera documentation, state snapshot transfers", errata=("E138",))
def state_transfer(cloud: Cloud) -> Hits:
    first: tuple[Server, Option] | None = None
    for server in _clustered(cloud):
        method, auth = server.option("wsrep_sst_method"), server.option("wsrep_sst_auth")
        auth = auth or next((option for option in server.stray if option.name == "wsrep_sst_auth"), None)
        if method is not None:
            first = first or (server, method)
            if method.value != first[1].value:
                yield Hit(method.at, f"wsrep_sst_method is {method.value}, and {first[1].value} on "
                                     f"{first[0].node}", fix="use the same method on all nodes")
            if method.value in ("rsync", "mysqldump"):
                yield Hit(method.at, f"{method.value} blocks the donor during a state transfer",
                          Severity.INFO)
            if method.value == "mysqldump" and auth is None and server.whole:
                yield Hit(method.at, "mysqldump needs wsrep_sst_auth", fix="set wsrep_sst_auth")
        elif auth is not None and server.whole and not server.is_percona:
            yield Hit(auth.at, "wsrep_sst_auth is set, but the default method, rsync, does not use it",
                      Severity.INFO)
        if auth is not None and auth.value.partition(":")[0].strip("\"'") == "root":
            yield Hit(auth.at, "the state transfer logs in as root", Severity.INFO,
                      "create an account that is only for state transfers")
        donor = server.option("wsrep_sst_donor")
        if donor is not None and donor.value and "," not in donor.value:
            yield Hit(donor.at,
                      "wsrep_sst_donor allows only one donor, so no node can join while it is down",
                      fix="end the list with a comma to allow other donors")


_EVS_DEFAULTS_S = {"evs.suspect_timeout": 5.0, "evs.inactive_timeout": 15.0, "evs.keepalive_period": 1.0,
                   "evs.inactive_check_period": 0.5}


@rule("GAL009", Severity.ERROR, Effect.OUTAGE, "EVS timers are out of range or differ between nodes",
      consequence="Galera refuses to start with a timer out of range. Nodes with different timers evict "
                  "each other.",
      fix="keep suspect_timeout >= 3 x keepalive_period and >= 2 x inactive_check_period, and "
          "keepalive_period <= install_timeout <= inactive_timeout",
      source="gcomm's startup check, tested with Galera 26.4.23; the defaults violate the table in the "
             "manual")
def group_timers(cloud: Cloud) -> Hits:
    members = _clustered(cloud)
    for server in members:
        at, options = _at(server, "wsrep_provider_options"), server.provider_options
        timers = {name: seconds for name in (*_EVS_DEFAULTS_S, "evs.install_timeout")
                  if (seconds := duration_s(options.get(name, ""))) is not None}
        for name, why, severity in _contradictions(timers) if timers else ():
            yield Hit(at, f"{name} {why}", severity)
        for name in timers:
            if options.get(name) != members[0].provider_options.get(name):
                yield Hit(at, f"{name} differs from that on {members[0].node}", Severity.WARNING,
                          "use the same timers on all nodes")


def _contradictions(given: Mapping[str, float]) -> Iterator[tuple[str, str, Severity | None]]:
    """Yield (timer, what is wrong with it, a severity that overrides the rule's)."""
    held = {**_EVS_DEFAULTS_S, **given}
    held.setdefault("evs.install_timeout", held["evs.inactive_timeout"] / 2)
    for shorter, parts, longer in (("keepalive_period", 3, "suspect_timeout"),
                                   ("inactive_check_period", 2, "suspect_timeout"),
                                   ("keepalive_period", 1, "install_timeout"),
                                   ("install_timeout", 1, "inactive_timeout"),
                                   ("suspect_timeout", 1, "inactive_timeout")):
        limit_s = held[f"evs.{longer}"]
        if held[f"evs.{shorter}"] * parts > limit_s * 1.000001:
            share = {1: "", 2: "half of ", 3: "a third of "}[parts]
            yield (f"evs.{shorter}", f"({_told(shorter, given, held)}) is longer than {share}evs.{longer} "
                                     f"({_told(longer, given, held)})",
                   # the setting then has no effect
                   Severity.WARNING if shorter == "suspect_timeout" else None)


def _told(name: str, given: Mapping[str, float], held: Mapping[str, float]) -> str:
    return f"{held[f'evs.{name}']:g} s" + ("" if f"evs.{name}" in given else " by default")


@rule("GAL011", Severity.WARNING, Effect.BLIND, "Reads can be stale",
      consequence="After a failover, or when reads are spread over nodes, a service does not see its own "
                  "writes.",
      fix="set wsrep_dirty_reads = OFF, and wsrep_sync_wait = 1 if reads go to other nodes",
      source=f"{OPTIONS}, wsrep_sync_wait")
def stale_reads(cloud: Cloud) -> Hits:
    for server in _clustered(cloud):
        dirty, causal = server.option("wsrep_dirty_reads"), server.option("wsrep_causal_reads")
        if dirty is not None and dirty.is_on:
            yield Hit(dirty.at, "wsrep_dirty_reads lets a node without quorum answer reads")
        if causal is not None:
            yield Hit(causal.at, "wsrep_causal_reads was removed in MariaDB 11.3", Severity.INFO,
                      "replace it with wsrep_sync_wait")


@rule("GAL015", Severity.INFO, Effect.OUTAGE, "An option that MySQL 8 refuses",
      consequence="After an upgrade or a change of distribution, the server does not start.",
      fix="remove it before moving to MySQL 8 or later",
      source="MySQL 8.0 release notes, removed variables", errata=("E142",),
      versions="removed in MySQL 8.0; MariaDB still has the query cache")
def removed_options(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        for option in server.options:
            if option.name.startswith("query_cache_") or option.name == "innodb_locks_unsafe_for_binlog":
                yield Hit(option.at, f"{option.name} is unknown to MySQL 8")


@rule("GAL050", Severity.WARNING, Effect.BLIND, "wsrep_provider_options is set more than once",
      consequence="The last line replaces the earlier ones and is not merged with them. Their timers, "
                  "weights and TLS settings silently fall back to the defaults.",
      fix="put all options on one line, separated by semicolons", source=f"{OPTIONS}, wsrep_provider_options")
def provider_options_replaced(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        given = [option for option in server.options if option.name == "wsrep_provider_options"]
        earlier = (pair.partition("=")[0].strip() for each in given[:-1] for pair in each.value.split(";"))
        lost = [name for name in dict.fromkeys(earlier) if name and name not in server.provider_options]
        if lost:
            yield Hit(given[-1].at, "this wsrep_provider_options replaces an earlier one, so these are lost: "
                                    f"{', '.join(lost)}")


@rule("GAL051", Severity.WARNING, Effect.OUTAGE, "ProxySQL ignores the state of Galera nodes",
      consequence="A node that is a donor or has lost quorum still answers pings, so it keeps getting "
                  "queries. With several writers, concurrent transactions deadlock.",
      fix="define mysql_galera_hostgroups with max_writers = 1",
      source="ProxySQL documentation, Galera configuration", versions="ProxySQL 2 and later")
def proxysql_without_galera(cloud: Cloud) -> Hits:
    members = {member for server in servers(cloud) for member in server.members}
    for file, document in cloud.documents(proxysql.Document):
        behind = [entry for name in ("address", "hostname")
                  for entry in document.column("mysql_servers", name) if entry.value in members]
        watched = any(entry.key.startswith(("mysql_galera_hostgroups.", "scheduler."))
                      for entry in document.entries)
        if behind and not watched:
            yield Hit(file.at(behind[0].line), "ProxySQL balances Galera nodes without Galera hostgroups")
        for entry in document.column("mysql_galera_hostgroups", "max_writers"):
            if entry.value not in ("0", "1"):
                yield Hit(file.at(entry.line), f"max_writers is {entry.value}", fix="set max_writers = 1")
