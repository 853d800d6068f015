"""The Ed25519 key that signs a cluster's archives.

It is derived from the operator's identity, because after a disaster the only secret store is the one in the
archive, which a forger would write too. Each cluster has its own key, since its controllers hold it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from fournines.cluster.identity import Identity

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey


def key_of(identity: Identity, cluster: str) -> Ed25519PrivateKey:
    """The derivation is part of the archive format."""
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey  # slow to import

    return Ed25519PrivateKey.from_private_bytes(identity.derived(f"backup of {cluster}"))


def pem_of(identity: Identity, cluster: str) -> str:
    """The key for openssl(1) on the controllers."""
    from cryptography.hazmat.primitives import serialization as formats

    return key_of(identity, cluster).private_bytes(formats.Encoding.PEM, formats.PrivateFormat.PKCS8,
                                                   formats.NoEncryption()).decode()


def is_valid(signature: bytes, sums: bytes, identity: Identity, cluster: str) -> bool:
    """Whether the operator or a controller of that cluster has signed these checksums."""
    from cryptography.exceptions import InvalidSignature

    try:
        key_of(identity, cluster).public_key().verify(signature, sums)
    except InvalidSignature:
        return False
    return True
