"""Galera, with MariaDB."""

from .outage import GITHUB, Outage

ISSUES = f"{GITHUB}/mariadb-corporation/galera/issues"
CONFIGURING = "https://mariadb.com/kb/en/configuring-mariadb-galera-cluster/+r/76925"
LIMITATIONS = "https://mariadb.com/kb/en/2930/"
IPV6 = "[fd00::1],[fd00::2],[fd00::3]"
LISTEN = 'wsrep_provider_options = "gmcast.listen_addr=tcp://[::]:4567"\n'


def member(more="", members="10.0.0.1,10.0.0.2,10.0.0.3", method="mariabackup", on="wsrep_on = ON\n"):
    return {"my.cnf": f"[mariadb]\n{on}wsrep_provider = /usr/lib/galera/libgalera_smm.so\n"
                      f"wsrep_cluster_address = gcomm://{members}\nwsrep_sst_method = {method}\n"
                      f"binlog_format = ROW\ninnodb_autoinc_lock_mode = 2\n{more}"}


OUTAGES = (
    Outage("empty-gcomm", "GAL003", "A restarted member founds a second cluster",
           f"{GITHUB}/CaptTofu/ansible-galera/issues/5", member(members="<<||10.0.0.1,10.0.0.2,10.0.0.3>>")),
    Outage("two-members", "GAL001", "After a network split neither member has quorum",
           f"{GITHUB}/ClusterLabs/resource-agents/pull/1569",
           member(members="10.0.0.1,10.0.0.2<<||,10.0.0.3>>")),
    Outage("bootstrap-left-on", "GAL108", "The first member bootstraps at every start, and cannot rejoin",
           f"{GITHUB}/bitnami/bitnami-docker-mariadb-galera/issues/52", member("<<wsrep-new-cluster\n||>>")),
    Outage("sst-method-is-script-name", "GAL101",
           "The joiner runs wsrep_sst_wsrep_sst_..., which does not exist",
           f"{GITHUB}/MariaDB/mariadb-docker/issues/166", member(method="<<wsrep_sst_||>>mariabackup")),
    Outage("xtrabackup-with-mariadb", "GAL109",
           "XtraBackup cannot read MariaDB's redo log: no member can join",
           f"{GITHUB}/MariaDB/server/pull/1138", member(method="<<xtrabackup-v2||mariabackup>>")),
    Outage("ipv6-without-listen-address", "GAL102", "Members with IPv6 addresses listen on IPv4 only",
           f"{GITHUB}/bitnami/bitnami-docker-mariadb-galera/issues/20", member(f"<<||{LISTEN}>>", IPV6)),
    Outage("ipv6-without-brackets", "GAL103",
           "The last group of the address is read as a port", f"{ISSUES}/338",
           member(f"{LISTEN}wsrep_node_address = <<fd00::c0b0||[fd00::c0b0]>>\n",
                  "[fd00::c0b0],[fd00::2],[fd00::3]")),
    Outage("ist-to-wildcard", "GAL104",
           "The donor sends the incremental transfer to 0.0.0.0", f"{ISSUES}/105",
           member('wsrep_provider_options = "ist.<<recv_addr||recv_bind>>=0.0.0.0"\n')),
    Outage("replication-filter", "GAL105", "A filter keeps rows from the other members", CONFIGURING,
           member("<<binlog_ignore_db = nova\n||>>")),
    Outage("doublewrite-off", "GAL106", "A crash leaves torn pages", CONFIGURING,
           member("innodb_doublewrite = <<0||1>>\n")),
    Outage("wsrep-on-missing", "GAL002", "The server runs alone", CONFIGURING,
           member(on="<<||wsrep_on = ON\n>>")),
    Outage("myisam-by-default", "GAL005", "Writes to new tables are not replicated", LIMITATIONS,
           member("default_storage_engine = <<MyISAM||InnoDB>>\n")),
    Outage("query-log-to-table", "GAL107", "Galera does not support query logs in tables", LIMITATIONS,
           member("slow_query_log = ON\nlog_output = <<TABLE||FILE>>\n")),
)
