"""The transactions of the SQL probes. Each has its own tables in the drills' database.

The exchange and the transfer read with ``FOR UPDATE``. Without it, MariaDB's REPEATABLE READ loses updates
even on one healthy node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from pymysql.cursors import Cursor

ACCOUNTS, OPENING = 5, 100
_ENGINE = "ENGINE=InnoDB"


class Transaction(Protocol):
    """``op`` is its name in the history. ``tables`` are the suffixes of its tables."""

    @property
    def op(self) -> str: ...

    @property
    def tables(self) -> tuple[str, ...]: ...

    def create(self, cursor: Cursor, table: str) -> None:
        """Create the tables unless they exist."""
        ...

    def work(self, cursor: Cursor, table: str, value: str) -> str:
        """Run everything before COMMIT. Returns the probe's ``result``."""
        ...


class Insert:
    """Inserts a unique value, and returns the host name of the server."""

    op = "insert"
    tables = ("",)

    def create(self, cursor: Cursor, table: str) -> None:
        cursor.execute(f"CREATE TABLE IF NOT EXISTS {table} (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                       f"value VARCHAR(64) NOT NULL) {_ENGINE}")

    def work(self, cursor: Cursor, table: str, value: str) -> str:
        cursor.execute(f"INSERT INTO {table} (value) VALUES (%s) RETURNING @@hostname", (value,))  # noqa: S608
        return _first(cursor)


class Exchange:
    """Stores a unique value in a register, and returns the previous one."""

    op = "exchange"
    tables = ("_register",)

    def create(self, cursor: Cursor, table: str) -> None:
        cursor.execute(f"CREATE TABLE IF NOT EXISTS {table}_register (id BIGINT PRIMARY KEY, "
                       f"value VARCHAR(64) NOT NULL) {_ENGINE}")
        cursor.execute(f"INSERT IGNORE INTO {table}_register VALUES (1, '')")   # noqa: S608

    def work(self, cursor: Cursor, table: str, value: str) -> str:
        cursor.execute(f"SELECT value FROM {table}_register WHERE id = 1 FOR UPDATE")  # noqa: S608
        before = _first(cursor)
        cursor.execute(f"UPDATE {table}_register SET value = %s WHERE id = 1", (value,))  # noqa: S608
        return before


class Transfer:
    """Moves an amount between two accounts and records it in a ledger, atomically."""

    op = "transfer"
    tables = ("_ledger", "_accounts")

    def create(self, cursor: Cursor, table: str) -> None:
        cursor.execute(f"CREATE TABLE IF NOT EXISTS {table}_accounts (id BIGINT PRIMARY KEY, "
                       f"value BIGINT NOT NULL) {_ENGINE}")
        cursor.execute(f"CREATE TABLE IF NOT EXISTS {table}_ledger (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                       f"value VARCHAR(64) NOT NULL) {_ENGINE}")
        for number in range(1, ACCOUNTS + 1):
            cursor.execute(f"INSERT IGNORE INTO {table}_accounts VALUES (%s, %s)",  # noqa: S608
                           (number, OPENING))

    def work(self, cursor: Cursor, table: str, value: str) -> str:
        giver, taker, amount = transfer_of(value)
        cursor.execute(f"SELECT value FROM {table}_accounts WHERE id IN (%s, %s) ORDER BY id FOR UPDATE",  # noqa: S608
                       (giver, taker))
        change = f"UPDATE {table}_accounts SET value = value + %s WHERE id = %s"  # noqa: S608
        cursor.execute(change, (-amount, giver))
        cursor.execute(change, (amount, taker))
        cursor.execute(f"INSERT INTO {table}_ledger (value) VALUES (%s)", (value,))  # noqa: S608
        return ""


def transfer_of(value: str) -> tuple[int, int, int]:
    """The source account, destination account and amount, derived from a value such as ``3-17``."""
    number = int(value.rpartition("-")[2])
    giver = number % ACCOUNTS
    taker = (giver + 1 + number // ACCOUNTS % (ACCOUNTS - 1)) % ACCOUNTS
    return giver + 1, taker + 1, number % 7 + 1


def _first(cursor: Cursor) -> str:
    row = cursor.fetchone()
    return str(row[0]) if row else ""
