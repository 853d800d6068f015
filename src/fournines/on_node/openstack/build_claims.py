"""Claims that say which process has a server's build, until a compute is sent it. Nova records none.

A claim is a row with a controller's name and a token. While the process works, it holds an abstract socket
that is named after the token. The kernel closes that socket when the process ends, so on its own controller,
a claim without a socket proves that the build is lost.
"""

from __future__ import annotations

import secrets
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any

TABLE = "fournines_build_claims"
"""In Nova's API database. The first conductor that gets a build creates it."""
_CREATE = (f"CREATE TABLE IF NOT EXISTS {TABLE} (instance_uuid CHAR(36) PRIMARY KEY,"
           " host VARCHAR(255) NOT NULL, token CHAR(32) NOT NULL) ENGINE=InnoDB")


def _address(token: str) -> str:
    return f"\0fournines-build-{token}"


def is_held(token: str) -> bool:
    """Whether a process on this node works under that token."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as client:
        try:
            client.connect(_address(token))
        except ConnectionRefusedError:
            return False
    return True


def _execute(statement: str, **values: str) -> list[Any]:
    """Run it in Nova's process, again if a failover interrupts it, and return its rows."""
    def attempt() -> list[Any]:
        with import_module("nova.db.api.api").get_engine().begin() as connection:
            result = connection.exec_driver_sql(statement, values)
            return list(result) if result.returns_rows else []

    retrying = import_module("oslo_db.api").wrap_db_retry(retry_on_disconnect=True, retry_on_deadlock=True)
    return list(retrying(attempt)())


def create_table() -> None:
    """Galera stops all writes for a schema change, even one that changes nothing."""
    if not _execute("SHOW TABLES LIKE %(table)s", table=TABLE):
        _execute(_CREATE)


def release(server: str) -> None:
    """The build is about to leave its process, so that the end of that process no longer proves anything."""
    _execute(f"DELETE FROM {TABLE} WHERE instance_uuid = %(server)s", server=server)


class Holder:
    """Makes claims for one job of this process."""

    def __init__(self) -> None:
        self.token = secrets.token_hex(16)
        self._names = {"host": import_module("oslo_config.cfg").CONF.host, "token": self.token}

    def claim(self, server: str) -> None:
        _execute(f"REPLACE INTO {TABLE} VALUES (%(server)s, %(host)s, %(token)s)", server=server,
                 **self._names)

    def take_over(self, server: str, lost_token: str) -> bool:
        """False if another process was first, or the claim has been released."""
        _execute(f"UPDATE {TABLE} SET host = %(host)s, token = %(token)s"
                 " WHERE instance_uuid = %(server)s AND token = %(lost)s",
                 server=server, lost=lost_token, **self._names)
        return bool(_execute(f"SELECT 1 FROM {TABLE} WHERE instance_uuid = %(server)s AND token = %(token)s",
                             server=server, token=self.token))

    def release_all(self) -> None:
        for (server,) in _execute(f"SELECT instance_uuid FROM {TABLE} WHERE token = %(token)s",
                                  token=self.token):
            _execute(f"DELETE FROM {TABLE} WHERE instance_uuid = %(server)s AND token = %(token)s",
                     server=server, token=self.token)


@contextmanager
def holding() -> Iterator[Holder]:
    """After an exception the claims stay, so the work watchdog finds them."""
    holder = Holder()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as held:
        held.bind(_address(holder.token))
        yield holder
        holder.release_all()
