"""The databases in a backup: one SQL dump from one transaction, which a newer MariaDB can load."""

from __future__ import annotations

import zlib
from collections.abc import Iterable

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.datasets import Dataset, pipeline
from fournines.cluster.topology import Cluster
from fournines.layers.mariadb.artifacts import DATADIR, SOCKET

# Accounts are in mysql. They come from the secret store, so a restore works after a rotation.
_SYSTEM = ("mysql", "sys", "performance_schema", "information_schema", "lost+found", "#mysql50#lost+found")
_CONNECTION = ("--no-defaults", f"--socket={SOCKET}", "--user=root", "--max-allowed-packet=1G",
               "--default-character-set=utf8mb4")
CLIENT = ("mariadb", *_CONNECTION, "--batch", "--raw", "--skip-column-names")
"""Runs the SQL on its standard input, and prints each row as a line."""
DATASET = "databases.sql.gz"
_DUMP = (
    "mariadb-dump", *_CONNECTION, "--all-databases", *(f"--ignore-database={name}" for name in _SYSTEM),
    "--single-transaction", "--quick", "--hex-blob", "--routines", "--events", "--add-drop-database",
    # Galera supports no table locks, and limits the size of a transaction.
    "--skip-add-locks", "--skip-disable-keys", "--skip-no-autocommit")
_CHUNK_BYTES, _END_BYTES = 1 << 20, 200
_ONE_TABLE = ("SELECT CONCAT('it has the table ', table_schema, '.', table_name) "   # noqa: S608 - constants
              f"FROM information_schema.tables WHERE table_schema NOT IN {_SYSTEM!r} LIMIT 1")


def _query(sql: str) -> tuple[str, ...]:
    return (*CLIENT, f"--execute={sql}")


def is_complete(pieces: Iterable[bytes]) -> bool:
    """Whether the dump ends with the comment that mariadb-dump writes last."""
    unpacking, end = zlib.decompressobj(wbits=31), b""
    try:
        for piece in pieces:
            rest = piece
            while rest:
                end = (end + unpacking.decompress(rest, _CHUNK_BYTES))[-_END_BYTES:]
                rest = unpacking.unconsumed_tail
        end += unpacking.flush()
    except zlib.error:
        return False
    return unpacking.eof and end.rstrip().rpartition(b"\n")[2].startswith(b"-- Dump completed")


def datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """The writer starts on the last controller, so the first is preferred."""
    return (Dataset(
        DATASET, "the databases", tuple(node.name for node in cluster.controllers),
        # A Galera member refuses to read a table unless it is in the Primary Component.
        ready=_query("SELECT COUNT(*) FROM mysql.db"),
        dump=pipeline('"$@" | nice gzip --fast', *_DUMP),
        load=pipeline('gzip --decompress | "$@"', "mariadb", *_CONNECTION, "--binary-mode"),
        traces=(DATADIR, "-maxdepth", "1", "-type", "d", "!", "-name", ".*",
                *(word for name in _SYSTEM for word in ("!", "-name", name))),
        empty=pipeline('found=$("$@"); echo "$found" >&2; [ -z "$found" ]', *_query(_ONE_TABLE)),
        is_complete=is_complete, active_passive=cluster.pattern("database") == "active-passive"),)
