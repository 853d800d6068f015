"""The files of the database layer: MariaDB's configuration, systemd units, node scripts, their settings."""

from __future__ import annotations

import json

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.timers.waits import health_poll_s
from fournines.cluster.topology import Node
from fournines.distros import Layout
from fournines.formats import ini, systemd
from fournines.layers.common import backends
from fournines.layers.common.daemon_unit import NETWORK, daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import CHECK_NICE, ENGINE_NICE
from fournines.layers.mariadb import encryption
from fournines.layers.mariadb.spec import DatabaseSpec

SQL_PORT, HEALTH_PORT = 3306, 9200
GROUP_PORT, IST_PORT = 4567, 4568
SOCKET = backends.SQL_SOCKET
DATADIR = "/var/lib/mysql"
SCRIPTS, PYTHON = "/usr/lib/fournines", "/usr/bin/python3"
SCRIPT_NAMES = ("sql_accounts.py", "galera_health.py", "galera_start.py", "galera_priority.py",
                "mysql_data.py")
HEALTH_ACCOUNT = backends.SQL_HEALTH_ACCOUNT
SST_ACCOUNT = "fournines-sst"
SST_SECRET = "database.sst"           # noqa: S105 - the secret's name

SETTINGS_FILE = "/etc/fournines/galera.json"
ACCOUNTS_SCRIPT, ACCOUNTS_SETTINGS = f"{SCRIPTS}/sql_accounts.py", "/etc/fournines/sql.json"
DATA_SCRIPT = f"{SCRIPTS}/mysql_data.py"
MARIADB_UNIT, HEALTH_UNIT, WATCHDOG_UNIT = ("mariadb.service", "fournines-galera-health.service",
                                            "fournines-galera-guard.service")
DROP_IN = f"/etc/systemd/system/{MARIADB_UNIT}.d/fournines.conf"
TOKEN = "/run/fournines/galera-bootstrap"  # noqa: S105 - a one-time permission, not a password


def server_file(layout: Layout) -> str:
    """Our options for the server. It is read after the package's files."""
    return f"{layout.mariadb_includes}/99-fournines.cnf"


def sst_file(layout: Layout) -> str:
    """The options of state transfers, with their password."""
    return f"{layout.mariadb_includes}/99-fournines-sst.cnf"


def files(site: Site, spec: DatabaseSpec, node: Node) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on one controller."""
    return (
        NodeFile(server_file(site.distribution.layout), ini.emit(server(site, spec, node)).encode()),
        state_transfer_file(site),
        NodeFile(SETTINGS_FILE, (json.dumps(settings(site, spec, node), indent=1) + "\n").encode()),
        NodeFile(ACCOUNTS_SETTINGS,
                 (json.dumps(accounts_settings(site.distribution.layout), indent=1) + "\n").encode()),
        NodeFile(DROP_IN, systemd.emit(drop_in(site)).encode()),
        _health_unit(site),
        _watchdog_unit(site),
        *encryption.files(site, node),
        *(script("mariadb", f"{SCRIPTS}/{name}") for name in SCRIPT_NAMES))


def server(site: Site, spec: DatabaseSpec, node: Node) -> ini.Document:
    """MariaDB's configuration. Clients use the management network, and Galera the replication network."""
    members = site.cluster.controllers
    redo_log_mib = sizes.REDO_LOG_MIB.of(site.cluster)
    return ini.my_cnf({"mysqld": {
        "bind_address": node.management,
        "skip_name_resolve": True,   # logins do not depend on DNS, and hosts are never blocked
        "max_connections": sizes.SQL_CONNECTIONS.of(site.cluster),
        "default_storage_engine": "InnoDB",
        "innodb_buffer_pool_size": f"{sizes.BUFFER_POOL_MIB.of(site.cluster)}M",
        **({"innodb_log_file_size": f"{redo_log_mib}M"} if redo_log_mib else {}),
        # Galera replicates rows, and its appliers insert in another order than the writer.
        "binlog_format": "ROW",
        "innodb_autoinc_lock_mode": 2,
        **isolation(site),
        # An acknowledged write is on this member's disk, so it survives a power loss of all members.
        "innodb_flush_log_at_trx_commit": 1,
        "sync_binlog": 1,
        "wsrep_on": True,
        "wsrep_provider": site.distribution.layout.galera_provider,
        "wsrep_cluster_name": site.cluster.name,
        "wsrep_cluster_address": "gcomm://" + ",".join(f"{each.replication}:{GROUP_PORT}"
                                                       for each in members),
        "wsrep_node_name": node.name,
        "wsrep_node_address": node.replication,
        "wsrep_provider_options": provider_options(site, node),
        "wsrep_slave_threads": spec.applier_threads,
        # Reads on a new writer see everything that was acknowledged by the old one.
        "wsrep_sync_wait": 1,
        "wsrep_sst_method": "mariabackup",
        # In file order, because the last member is most likely the writer. The final comma allows any.
        "wsrep_sst_donor": ",".join([each.name for each in members if each != node] + [""]),
        **encryption.server_options(site.cluster),
    }})


def provider_options(site: Site, node: Node) -> str:
    """``wsrep_provider_options``. ``pc.recovery`` is off, because galera_start.py alone decides how a cluster
    restarts. Restoring the last view would start members that should wait."""
    def seconds(name: str) -> str:
        return f"PT{site.timers.seconds(f'galera.{name}'):g}S"

    options = {
        "gmcast.listen_addr": f"tcp://{node.replication}:{GROUP_PORT}",
        "gmcast.peer_timeout": seconds("peer_timeout"),
        "ist.recv_addr": f"{node.replication}:{IST_PORT}",
        "evs.suspect_timeout": seconds("suspect_timeout"),
        "evs.inactive_timeout": seconds("inactive_timeout"),
        "evs.inactive_check_period": seconds("inactive_check_period"),
        "evs.keepalive_period": seconds("keepalive_period"),
        "evs.join_retrans_period": seconds("join_retrans_period"),
        "evs.install_timeout": seconds("install_timeout"),
        "gcache.size": f"{sizes.GCACHE_MIB.of(site.cluster)}M",
        "pc.recovery": "no",
        # Real-time priority, like Corosync, so that a busy member is not evicted. galera_priority.py removes
        # it where the host refuses it.
        "gcomm.thread_prio": "rr:1",
        **encryption.provider_options(site.cluster),
    }
    return ";".join(f"{name}={value}" for name, value in options.items())


def state_transfer(site: Site) -> ini.Document:
    """The options of state transfers."""
    return ini.my_cnf({"mysqld": {"wsrep_sst_auth": sst_auth(site)}})


def sst_auth(site: Site) -> str:
    """The login that mariabackup uses on a donor."""
    return f"{SST_ACCOUNT}:{site.secret(SST_SECRET)}"


def state_transfer_file(site: Site) -> NodeFile:
    """Only root and mysql may read it."""
    return NodeFile(sst_file(site.distribution.layout), ini.emit(state_transfer(site)).encode(), mode=0o640,
                    group="mysql", secret=True)


def settings(site: Site, spec: DatabaseSpec, node: Node) -> dict[str, object]:
    """The node scripts' settings. Each script's ``Settings`` class describes its keys."""
    frozen_s, inactive_s = (site.timers.seconds(f"galera.{name}_timeout") for name in ("suspect", "inactive"))
    return {
        "node": node.name,
        "address": str(node.management),
        "port": HEALTH_PORT,
        "socket": SOCKET,
        "datadir": DATADIR,
        "account": HEALTH_ACCOUNT,
        "members": {each.name: str(each.management) for each in site.cluster.controllers},
        "health": {"poll_s": round(health_poll_s(site.timers), 3), "frozen_s": frozen_s,
                   "stale_after_s": site.timers.seconds("galera.silence"),
                   "serve_as_donor": spec.serve_as_donor},
        "start": {"ask_timeout_s": 2.0, "ask_every_s": 1.0,
                  # Longer than any view change, so that a component that is re-forming is not restarted.
                  "guard_patience_s": 2 * inactive_s},
    }


def accounts_settings(layout: Layout | None = None) -> dict[str, str]:
    """The settings of sql_accounts.py."""
    return {"socket": SOCKET, "account": HEALTH_ACCOUNT, "sst_file": sst_file(layout or Layout())}


def drop_in(site: Site) -> systemd.Document:
    """mariadb.service starts as galera_start.py decides, with no start timeout and no restart limit."""
    before = ["network-online.target", HEALTH_UNIT]
    start, accounts = f"{SCRIPTS}/galera_start.py", ACCOUNTS_SCRIPT
    return systemd.document({
        "Unit": {"Wants": before, "After": before, "StartLimitIntervalSec": 0},
        "Service": {
            "EnvironmentFile": [f"-/run/fournines/galera/{name}.env" for name in ("start", "options")],
            # + runs it as root: the unit itself runs as mysql.
            "ExecStartPre": ["+" + systemd.command([PYTHON, start, "start"]),
                             "+" + systemd.command([PYTHON, f"{SCRIPTS}/galera_priority.py"])],
            # The empty value removes Debian's, which upgrades system tables in the background at every start,
            # outside replication. On a member that had just joined, it deadlocked with replicated DDL, and
            # flow control then stopped all writes.
            "ExecStartPost": ["", "-+" + systemd.command([PYTHON, accounts, "system"]),
                              "-+" + systemd.command([PYTHON, start, "done"])],
            "ExecStopPost": "-+" + systemd.command([PYTHON, start, "done"]),
            # Members wait for each other, and a state transfer can take any time.
            "TimeoutStartSec": "infinity",
            "Restart": "on-failure",
            "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "Nice": ENGINE_NICE,
            # The highest real-time priority that the user mysql may request, for gcomm.thread_prio.
            "LimitRTPRIO": 1,
        }})


def _health_unit(site: Site) -> NodeFile:
    """It has priority on a busy CPU: a late answer is a false alarm that moves every client."""
    return daemon_unit(site, HEALTH_UNIT, "Health of this Galera member over HTTP",
                       (PYTHON, f"{SCRIPTS}/galera_health.py"), after=NETWORK,
                       further={"User": HEALTH_ACCOUNT, "Nice": CHECK_NICE, "PrivateTmp": True})


def _watchdog_unit(site: Site) -> NodeFile:
    """It runs as root, to restart a member that runs without quorum while the others wait for it."""
    return daemon_unit(site, WATCHDOG_UNIT, "Return of this Galera member after the loss of quorum",
                       (PYTHON, f"{SCRIPTS}/galera_start.py", "watch"), after=HEALTH_UNIT)


def isolation(site: Site) -> dict[str, bool]:
    """Turns off snapshot isolation, which is on by default since 11.6.2. It rolls back concurrent updates of
    a row with error 1020, which oslo.db does not retry (Launchpad bug 2116186)."""
    return {"innodb_snapshot_isolation": False} if site.distribution.mariadb >= (11, 6) else {}
