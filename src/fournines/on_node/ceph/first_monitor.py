"""The map and the key of a Ceph monitor that has no quorum to get them from.

Standard library only.
"""

from __future__ import annotations

from fournines.on_node.lib.commands import attempt, run

# By default only aes256k is allowed, which Debian's clients do not know.
CIPHERS = ("--auth-allowed-ciphers=aes,aes256k", "--auth-preferred-cipher=aes",
           "--auth-service-cipher=aes256k")


def create_map(path: str, fsid: str, name: str, addresses: str) -> None:
    """With this monitor as the only one."""
    usage = attempt("monmaptool", "--help").stdout
    run("monmaptool", "--create", "--fsid", fsid, "--addv", name, addresses,
         *(CIPHERS if "--auth-allowed-ciphers" in usage else ()), path)


def new_key() -> str:
    """As a section of a keyring."""
    return f'[mon.]\n\tkey = {run("ceph-authtool", "--gen-print-key").strip()}\n\tcaps mon = "allow *"\n'
