"""An sshd of a layer, on its own port and for one user. The operator's own sshd and keys are not touched."""

from __future__ import annotations

import hashlib
from functools import lru_cache

from fournines.formats import systemd
from fournines.formats.document import notice
from fournines.layers.common.site import Site


def text(*lines: str) -> bytes:
    """A file of OpenSSH."""
    return (notice() + "".join(f"{line}\n" for line in lines)).encode()


@lru_cache(maxsize=32)
def key_pair(secret: str, purpose: str, *, ecdsa: bool = False) -> tuple[bytes, str]:
    """A private key that is derived from a secret, and its public key.

    PKCS #8, because OpenSSH's own format differs at each export. In it, Debian 12's OpenSSH reads ECDSA but
    not Ed25519."""
    from cryptography.hazmat.primitives import serialization as formats  # slow to import
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519

    seed = hashlib.sha256(f"{purpose}:{secret}".encode()).digest()
    key: ec.EllipticCurvePrivateKey | ed25519.Ed25519PrivateKey
    if ecdsa:
        number = int.from_bytes(seed, "big") >> 1 | 1   # not 0, and below the curve's order
        key = ec.derive_private_key(number, ec.SECP256R1())
    else:
        key = ed25519.Ed25519PrivateKey.from_private_bytes(seed)
    return (key.private_bytes(formats.Encoding.PEM, formats.PrivateFormat.PKCS8, formats.NoEncryption()),
            key.public_key().public_bytes(formats.Encoding.OpenSSH, formats.PublicFormat.OpenSSH).decode())


def unit(site: Site, description: str, config: str) -> bytes:
    """Its unit file."""
    return systemd.emit(systemd.document({
        "Unit": {"Description": description, "After": "network-online.target",
                 "Wants": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"Type": "notify", "ExecStart": systemd.command(("/usr/sbin/sshd", "-D", "-f", config)),
                    "RuntimeDirectory": "sshd", "RuntimeDirectoryPreserve": True,
                    "KillMode": "process",   # a restart leaves running transfers alone
                    "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay")},
        "Install": {"WantedBy": "multi-user.target"},
    })).encode()
