"""Galera: options of a standalone server that a cluster member must not have."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import Server, servers
from fournines.findings import Severity

CONFIGURING = "MariaDB documentation, configuring MariaDB Galera Cluster"


def _members(cloud: Cloud) -> list[Server]:
    return [server for server in servers(cloud) if server.members]


@rule("GAL105", Severity.WARNING, Effect.DATA, "A binary log filter on a cluster member",
      consequence="Rows of a filtered database are not sent to the other members, while its tables are: "
                  "after a failover they are missing.",
      fix="remove binlog_do_db and binlog_ignore_db; filter on the asynchronous replica instead",
      source=f"{CONFIGURING}, replication filters")
def filters(cloud: Cloud) -> Hits:
    for server in _members(cloud):
        for option in server.options:
            if option.name in ("binlog_do_db", "binlog_ignore_db") and option.value:
                which = "only " if option.name == "binlog_do_db" else "all but "
                yield Hit(option.at, f"{option.name} replicates {which}the databases it names")


@rule("GAL106", Severity.WARNING, Effect.PERSON, "The doublewrite buffer is off",
      consequence="A crash can leave torn pages, and the member does not start again. File systems that "
                  "write pages atomically, such as ZFS, are not affected.",
      fix="innodb_doublewrite = 1", source=f"{CONFIGURING}, mandatory options")
def no_doublewrite(cloud: Cloud) -> Hits:
    for server in _members(cloud):
        option = server.option("innodb_doublewrite", "skip_innodb_doublewrite")
        if option is None:
            continue
        if option.is_on if option.name.startswith("skip") else option.value.lower() in ("0", "off", "false"):
            yield Hit(option.at, "innodb_doublewrite is off")


@rule("GAL107", Severity.WARNING, Effect.BLIND, "A query log is written to a table",
      consequence="Galera does not support the general and slow query logs in tables.",
      fix="log_output = FILE", source="MariaDB documentation, known limitations of MariaDB Galera Cluster")
def log_to_table(cloud: Cloud) -> Hits:
    for server in _members(cloud):
        output = server.option("log_output")
        logs = (server.option("general_log"), server.option("slow_query_log", "log_slow_query"))
        if output is not None and "TABLE" in output.value.upper() and any(log and log.is_on for log in logs):
            yield Hit(output.at, f"log_output is {output.value}")
