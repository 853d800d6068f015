#!/usr/bin/python3
"""Create and report SQL accounts. Runs as root over the UNIX socket.

    sql_accounts.py system   create the cluster's own accounts; runs after every start of mariadbd
    sql_accounts.py apply    create the accounts listed as JSON on standard input
    sql_accounts.py drop     drop the users named as further arguments, and end their sessions on this server
    sql_accounts.py facts    print a JSON object: each account's digest, and whether Galera's SST login works

Installed as /usr/lib/fournines/sql_accounts.py. Needs Debian's python3-pymysql.
"""

from __future__ import annotations

import hashlib
import json
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, Protocol

from fournines.on_node.lib import polling

SETTINGS = "/etc/fournines/sql.json"
READY_WITHIN_S = 60.0
# What mariabackup needs to stream a state transfer (mariadb-backup 10.11, check_all_privileges).
SST_PRIVILEGES = "RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR"
WHOLE_DATABASE = ("Select", "Insert", "Update", "Delete", "Create", "Drop", "Alter", "Index", "References")


class Cursor(Protocol):
    """What is used of a database cursor."""

    def execute(self, query: str, args: tuple[str, ...] = ...) -> object: ...

    def fetchall(self) -> Iterable[tuple[object, ...]]: ...


class Account(NamedTuple):
    """An account that owns a database. ``host`` is its allowed source, in MariaDB's notation."""

    user: str
    host: str
    password: str
    database: str

    @property
    def digest(self) -> str:
        """What ``facts`` reports for the account when it is correct."""
        return digest([(self.host, native_hash(self.password), self.database)])


def native_hash(password: str) -> str:
    """The stored form of a password (mysql_native_password): the server need never see the password."""
    return "*" + hashlib.sha1(hashlib.sha1(password.encode()).digest()).hexdigest().upper()  # noqa: S324 - the format


def digest(rows: Iterable[tuple[str, str, str]]) -> str:
    """A digest of (host, stored password, database) rows, which reveals no password hash."""
    return hashlib.sha256(json.dumps(sorted(rows)).encode()).hexdigest()[:16]


def identifier(name: str) -> str:
    """Quoted for SQL."""
    return "`" + name.replace("`", "``") + "`"


def statements(account: Account) -> list[tuple[str, tuple[str, ...]]]:
    """Idempotent SQL for the account and its database. In a GRANT, an underscore is a wildcard and must be
    escaped."""
    who = (account.user, account.host)
    granted = identifier(account.database.replace("_", "\\_"))
    stored = native_hash(account.password)
    return [
        # OpenStack's migrations are written for three-byte UTF-8; their indexes are measured in it.
        (f"CREATE DATABASE IF NOT EXISTS {identifier(account.database)} CHARACTER SET utf8mb3", ()),
        ("CREATE USER IF NOT EXISTS %s@%s IDENTIFIED BY PASSWORD %s", (*who, stored)),
        ("ALTER USER %s@%s IDENTIFIED BY PASSWORD %s", (*who, stored)),
        (f"GRANT ALL PRIVILEGES ON {granted}.* TO %s@%s", who),
    ]


def apply(cursor: Cursor, accounts: Iterable[Account]) -> None:
    """Create what is missing. Galera runs even a needless CREATE DATABASE under an exclusive lock, which
    aborts the transactions in that database."""
    cursor.execute("SHOW DATABASES")
    databases = {str(row[0]) for row in cursor.fetchall()}
    for account in accounts:
        create, *grant = statements(account)
        for statement, values in grant if account.database in databases else (create, *grant):
            cursor.execute(statement, values)


def drop(cursor: Cursor, users: Iterable[str]) -> None:
    """Drop the users, and end their sessions, which would otherwise keep their privileges."""
    for user in users:
        cursor.execute("SELECT Host FROM mysql.global_priv WHERE User = %s", (user,))
        for (host,) in list(cursor.fetchall()):
            cursor.execute("DROP USER IF EXISTS %s@%s", (user, str(host)))
        cursor.execute("KILL CONNECTION USER %s", (user,))


def facts(cursor: Cursor) -> dict[str, str]:
    """By user, a digest of its password hashes and of the databases that it fully owns."""
    owns = " AND ".join(f"d.{privilege}_priv = 'Y'" for privilege in WHOLE_DATABASE)
    cursor.execute(
        "SELECT g.User, g.Host, JSON_VALUE(g.Priv, '$.authentication_string'), "  # noqa: S608 - all of it is ours
        "REPLACE(d.Db, '\\\\_', '_') "
        f"FROM mysql.global_priv g JOIN mysql.db d ON d.User = g.User AND d.Host = g.Host AND {owns} "
        "JOIN information_schema.schemata s ON s.schema_name = REPLACE(d.Db, '\\\\_', '_')")
    found: dict[str, list[tuple[str, str, str]]] = {}
    for user, host, stored, database in cursor.fetchall():
        found.setdefault(str(user), []).append((str(host), str(stored), str(database)))
    return {user: digest(rows) for user, rows in found.items()}


def system_statements(stored: Mapping[str, str], health: str, sst: tuple[str, str]) -> list[
        tuple[str, tuple[str, ...]]]:
    """SQL for the missing system accounts. The health account comes last, because other members join as soon
    as the endpoint responds, and then need the SST account."""
    user, password = sst
    desired = native_hash(password)
    needed: list[tuple[str, tuple[str, ...]]] = []
    if stored.get(user) != desired:
        needed = [("CREATE USER IF NOT EXISTS %s@'localhost' IDENTIFIED BY PASSWORD %s", (user, desired)),
                  ("ALTER USER %s@'localhost' IDENTIFIED BY PASSWORD %s", (user, desired)),
                  (f"GRANT {SST_PRIVILEGES} ON *.* TO %s@'localhost'", (user,))]
    if health not in stored:
        needed.append(("CREATE USER IF NOT EXISTS %s@'localhost' IDENTIFIED VIA unix_socket", (health,)))
    return needed


def sst_login(path: str) -> tuple[str, str]:
    """User and password of the state transfer, from the configuration file that mariadbd reads."""
    content = Path(path).read_text(encoding="utf-8")
    found = re.search(r"^wsrep_sst_auth\s*=\s*\"?([^:\"\s]+):([^\"\s]+)", content, re.MULTILINE)
    if not found:
        raise SystemExit(f"{path}: no wsrep_sst_auth")
    return found[1], found[2]


# I/O


def connect(socket: str, user: str = "root", password: str = "") -> Cursor:
    """A cursor on a new connection. It accepts no statement until the member is ready."""
    import pymysql

    return pymysql.connect(unix_socket=socket, user=user, password=password, autocommit=None,
                           connect_timeout=5, read_timeout=30).cursor()


def tried_sst_login(socket: str, path: str) -> str:
    """``ok``, or why the account of the state transfer cannot log in."""
    import pymysql

    try:
        connect(socket, *sst_login(path))
    except (OSError, pymysql.MySQLError, SystemExit) as error:
        return str(error)
    return "ok"


def wait_until_ready(cursor: Cursor, within_s: float) -> None:
    """A member that has just joined accepts connections shortly before it accepts statements."""
    cursor.execute("SET SESSION wsrep_sync_wait = 0, autocommit = ON")
    for _ in polling.attempts(within_s, 0.2):
        cursor.execute("SHOW GLOBAL STATUS LIKE 'wsrep\\_ready'")
        ready = dict((str(name), str(value)) for name, value in cursor.fetchall()).get("wsrep_ready", "")
        if ready == "ON":
            return
    raise SystemExit(f"wsrep_ready is {ready or 'unknown'} after {within_s:g} s: nothing was done")


def main(arguments: Sequence[str]) -> None:
    """``system``, ``apply``, ``drop`` or ``facts``."""
    settings = json.loads(Path(SETTINGS).read_text(encoding="utf-8"))
    socket, sst_file = settings["socket"], settings.get("sst_file", "")
    cursor = connect(socket)
    if sst_file:
        wait_until_ready(cursor, READY_WITHIN_S if arguments == ["system"] else 0.0)
    match arguments:
        case ["system"]:
            cursor.execute("SELECT User, JSON_VALUE(Priv, '$.authentication_string') FROM mysql.global_priv "
                           "WHERE Host = 'localhost'")
            stored = {str(user): str(password) for user, password in cursor.fetchall()}
            for statement, values in system_statements(stored, settings["account"], sst_login(sst_file)):
                cursor.execute(statement, values)
        case ["apply"]:
            apply(cursor, (Account(**desired) for desired in json.load(sys.stdin)["accounts"]))
        case ["drop", *users]:
            drop(cursor, users)
        case ["facts"]:
            print(json.dumps({"accounts": facts(cursor),
                              "sst": tried_sst_login(socket, sst_file) if sst_file else ""}))
        case _:
            raise SystemExit("usage: system | apply | drop USER... | facts")


if __name__ == "__main__":
    # It runs with python3 -S, which halves its start-up time in every plan, so Debian's path is added.
    sys.path.append("/usr/lib/python3/dist-packages")
    # PyMySQL would import it for a login method that MariaDB lacks, which doubles the start-up time.
    sys.modules["cryptography"] = None  # type: ignore[assignment]
    import pymysql

    try:
        main(sys.argv[1:])
    except pymysql.MySQLError as error:
        sys.exit(f"MariaDB: {error}")
