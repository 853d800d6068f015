#!/usr/bin/python3
"""Count the values in Heat's database that need a former key, or encrypt them with the present one.

    heat_key.py count|encrypt

The environment has the present key as HEAT_KEY, the others as a JSON list in HEAT_OTHER_KEYS, and the
database's URL as OS_DATABASE__CONNECTION. It prints what it found as JSON. ``encrypt`` is one transaction,
and leaves a value alone if no key decrypts it. It runs with the release's Python, and is not installed.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable
from typing import Any

sys.path.append("/usr/lib/python3/dist-packages")   # a release of Debian packages runs it with python3 -S
import sqlalchemy
from heat.common import crypt, exception

# What Heat writes. Its older methods have no signature, so they cannot tell a wrong key from the right one.
METHOD = "cryptography_decrypt_v1"
MOST_NAMED = 5


class Keys:
    """Moves values to the present key, and counts the others."""

    def __init__(self, present: str, others: list[str]) -> None:
        self.present, self.others = present, others
        self.former = 0
        self.unreadable = 0

    def renewed(self, method: object, token: Any) -> Any:
        """The token for the present key. It is the same one if that key or none decrypts it."""
        if method == METHOD and isinstance(token, str):
            for key in (self.present, *self.others):
                try:
                    value = crypt.cryptography_decrypt_v1(token, key)
                except exception.InvalidEncryptionKey:
                    continue
                if key == self.present:
                    return token
                self.former += 1
                return crypt.encrypt(value, self.present)[1]
        self.unreadable += 1
        return token

    def renew_pairs(self, values: Any, names: Any) -> None:
        """Heat stores each as a list of the method and the token. A tenant can list any name."""
        for name in names:
            pair = values.get(name) if isinstance(name, str) else None
            if isinstance(pair, list) and len(pair) == 2:
                pair[1] = self.renewed(*pair)


def plain(keys: Keys, text: str, method: str) -> str:
    """A column that is one token."""
    return str(keys.renewed(method, text))


def properties(keys: Keys, text: str, method: str) -> str:
    """A JSON object whose values are all encrypted."""
    found = json.loads(text) or {}
    keys.renew_pairs(found, list(found))
    return json.dumps(found)


def environment(keys: Keys, text: str, method: str) -> str:
    """A template's environment, which lists its encrypted parameters."""
    found = json.loads(text)
    keys.renew_pairs(found.get("parameters") or {}, found.get("encrypted_param_names") or ())
    return json.dumps(found)


# The table, its column, the column with the method if there is one, which rows are encrypted, and the format.
COLUMNS: tuple[tuple[str, str, str, str, Callable[[Keys, str, str], str]], ...] = (
    ("user_creds", "trust_id", "decrypt_method", "decrypt_method IS NOT NULL", plain),
    ("user_creds", "password", "decrypt_method", "decrypt_method IS NOT NULL", plain),
    ("resource_data", "value", "decrypt_method", "redact AND decrypt_method IS NOT NULL", plain),
    ("resource_properties_data", "data", "NULL", "encrypted", properties),
    ("resource", "properties_data", "NULL", "properties_data_encrypted", properties),
    ("raw_template", "environment", "NULL", "INSTR(environment, '_decrypt')", environment),
)


def go_through(connection: Any, keys: Keys, *, writes: bool) -> list[str]:
    """Returns the rows with a value that no key decrypts."""
    unreadable = []
    for table, column, method_column, encrypted, renew in COLUMNS:
        select = (f"SELECT id, `{column}`, {method_column} FROM `{table}` "  # noqa: S608 - only our own names
                  f"WHERE `{column}` IS NOT NULL AND {encrypted}{' FOR UPDATE' if writes else ''}")
        update = sqlalchemy.text(f"UPDATE `{table}` SET `{column}` = :text WHERE id = :id")  # noqa: S608
        for row_id, text, method in connection.execute(sqlalchemy.text(select)).fetchall():
            former_before, unreadable_before = keys.former, keys.unreadable
            renewed = renew(keys, text, method)
            if writes and keys.former > former_before:
                connection.execute(update, {"text": renewed, "id": row_id})
            if keys.unreadable > unreadable_before:
                unreadable.append(f"{table} {row_id}")
    return unreadable


def main() -> None:
    writes = {"count": False, "encrypt": True}[sys.argv[1]]
    keys = Keys(os.environ["HEAT_KEY"], json.loads(os.environ["HEAT_OTHER_KEYS"]))
    engine = sqlalchemy.create_engine(os.environ["OS_DATABASE__CONNECTION"], hide_parameters=True)
    with engine.begin() as connection:
        rows = go_through(connection, keys, writes=writes)
    print(json.dumps({"former": keys.former, "unreadable": keys.unreadable, "rows": rows[:MOST_NAMED]}))


if __name__ == "__main__":
    main()
