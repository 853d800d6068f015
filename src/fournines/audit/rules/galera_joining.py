"""Galera: settings with which a restarted member cannot rejoin."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.dependencies.checks import unmet
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import servers
from fournines.audit.systems.services import endpoint
from fournines.findings import Severity
from fournines.formats import ini

ISSUES = "github.com/mariadb-corporation/galera"


@rule("GAL101", Severity.ERROR, Effect.PERSON, "A state transfer method that does not exist",
      consequence="A member that needs a full state transfer aborts, and stays out of the cluster.",
      fix="name the method without the script's prefix: wsrep_sst_method = mariabackup",
      source="github.com/MariaDB/mariadb-docker, issue 166")
def unknown_method(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        method = server.option("wsrep_sst_method")
        if method is not None and method.value.startswith("wsrep_sst_"):
            yield Hit(method.at, f"the server would run wsrep_sst_{method.value}")


@rule("GAL102", Severity.ERROR, Effect.PERSON, "Members with IPv6 addresses listen on IPv4",
      consequence="Galera listens on 0.0.0.0 by default: the other members cannot connect.",
      fix="add gmcast.listen_addr=tcp://[::]:4567 to wsrep_provider_options",
      source="github.com/bitnami/bitnami-docker-mariadb-galera, issue 20")
def ipv4_listener(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        address = server.option("wsrep_cluster_address")
        if (address is not None and server.whole and server.members
                and all(":" in member for member in server.members)
                and "gmcast.listen_addr" not in (*server.provider_options, *_url_options(address.value))):
            yield Hit(address.at, "all members have IPv6 addresses, and gmcast.listen_addr is not set")


def _url_options(url: str) -> list[str]:
    return [pair.partition("=")[0] for pair in url.partition("?")[2].split("&")]


@rule("GAL103", Severity.WARNING, Effect.PERSON, "An IPv6 address without brackets",
      consequence="Its last group is read as a port: the member does not start, or cannot receive a state "
                  "transfer.",
      fix="write the address in brackets: [2001:db8::1]", source=f"{ISSUES}, issues 338 and 534")
def no_brackets(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        for name in ("wsrep_node_address", "wsrep_sst_receive_address"):
            option = server.option(name)
            if option is not None and option.value.count(":") > 1 and "[" not in option.value:
                yield Hit(option.at, f"{name} is {option.value}")


@rule("GAL104", Severity.ERROR, Effect.PERSON, "The donor is told to connect to a wildcard address",
      consequence="The donor connects to itself, and the incremental transfer to a returning member fails.",
      fix="set ist.recv_addr to the address at which other members reach this one; ist.recv_bind says where "
          "to listen", source=f"{ISSUES}, issues 105 and 417")
def wildcard_receiver(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        option = server.option("wsrep_provider_options")
        host = endpoint(server.provider_options.get("ist.recv_addr", "").rpartition("//")[2]).host
        if option is not None and host in ("0.0.0.0", "::"):  # noqa: S104  read, not bound
            yield Hit(option.at, f"ist.recv_addr is {host}")


@rule("GAL108", Severity.ERROR, Effect.DATA, "wsrep_new_cluster is kept in a file",
      consequence="At each start this member bootstraps instead of joining: it refuses to start, or creates "
                  "a second cluster.",
      fix="remove it; bootstrap once, with galera_new_cluster", source="mariadbd --help, wsrep-new-cluster")
def bootstrap_kept(cloud: Cloud) -> Hits:
    for server in servers(cloud):
        option = server.option("wsrep_new_cluster")
        if option is not None and option.is_on:
            yield Hit(option.at, "wsrep_new_cluster is on")


@rule("GAL109", Severity.WARNING, Effect.PERSON, "XtraBackup transfers the state of MariaDB",
      consequence="XtraBackup cannot read MariaDB's redo log. Current servers run mariabackup instead; where "
                  "that is not installed, no member can rejoin.",
      fix="install mariabackup on all members, and set wsrep_sst_method = mariabackup",
      source="github.com/MariaDB/server, pull request 1138", versions="MariaDB")
def xtrabackup(cloud: Cloud) -> Hits:
    mariadb = {file.node for file, document in cloud.documents(ini.Document)
               if any(section.name.startswith("mariadb") for section in document.sections)}
    for server in servers(cloud):
        method = server.option("wsrep_sst_method")
        if method is None or not method.value.startswith("xtrabackup") or server.is_percona:
            continue
        if server.node in mariadb:
            yield Hit(method.at, f"wsrep_sst_method is {method.value}")


@rule("GAL110", Severity.WARNING, Effect.PERSON, "systemd's start timeout is too short for a Galera member",
      consequence="If systemd stops a member before it is ready, each start begins again, and it never "
                  "rejoins. Nothing extends the timeout during the crash recovery in galera_recovery. "
                  "During a state transfer MariaDB extends it, but only since 10.1.35, 10.2.17, 10.3.8 and "
                  "10.4.12, and with systemd 236 or later.",
      fix="set TimeoutStartSec=infinity in a drop-in, or at least the 900 s of MariaDB's own unit",
      source=f"MariaDB, sql/wsrep_sst.cc, mariadb.service and MDEV-17571; {ISSUES}, issue 450")
def start_timeout(cloud: Cloud) -> Hits:
    return unmet(cloud, "GAL110")
