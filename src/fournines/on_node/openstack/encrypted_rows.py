#!/usr/bin/python3
"""Count the values in a database that one Fernet key does not decrypt, and print the result as JSON.

    encrypted_rows.py QUERY     the query selects each row's ID and its Fernet token

The environment has the key as FERNET_KEY, and the database's URL as OS_DATABASE__CONNECTION. It runs with the
release's Python, and is not installed.
"""

from __future__ import annotations

import json
import os
import sys

sys.path.append("/usr/lib/python3/dist-packages")   # a release of Debian packages runs it with python3 -S
import sqlalchemy
from cryptography.fernet import Fernet, InvalidToken

MOST_NAMED = 5


def undecryptable(url: str, query: str, key: Fernet) -> list[str]:
    """The IDs of the rows."""
    found = []
    with sqlalchemy.create_engine(url).connect() as connection:
        for row_id, token in connection.execute(sqlalchemy.text(query)):
            try:
                key.decrypt(token.encode())
            except InvalidToken:
                found.append(row_id)
    return found


if __name__ == "__main__":
    ids = undecryptable(os.environ["OS_DATABASE__CONNECTION"], sys.argv[1], Fernet(os.environ["FERNET_KEY"]))
    print(json.dumps({"count": len(ids), "ids": ids[:MOST_NAMED]}))
