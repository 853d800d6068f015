"""TLS certificates for an arbitrator (corosync-qnetd) and its members.

A private CA signs both, and its key is discarded, so no certificate can be added later. Names and lifetime
follow ``corosync-qnetd-certutil``: qdevice expects ``Qnetd Server``, and qnetd the cluster's name.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

AUTHORITY, ARBITRATOR = "QNet CA", "Qnetd Server"
LIFETIME = timedelta(days=36500)
SKEW = timedelta(days=1)
_KEY_BITS = 3072


@dataclass(frozen=True, slots=True)
class QuorumCertificates:
    """Two PEM bundles, each with a private key, its certificate and the CA's certificate."""

    arbitrator: str
    member: str

    @property
    def lines(self) -> tuple[str, ...]:
        """The lines of both bundles, so that they can be masked in diffs."""
        return tuple(line for text in (self.arbitrator, self.member) for line in text.splitlines()
                     if line and not line.startswith("-"))

    def as_json(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text: str) -> Self:
        """Parse the output of ``as_json``. Raises ValueError, KeyError or TypeError for anything else."""
        found = json.loads(text)
        return cls(str(found["arbitrator"]), str(found["member"]))


def made_for(cluster: str) -> QuorumCertificates:
    """Create certificates for the named cluster."""
    from cryptography.hazmat.primitives import serialization  # imported late: it loads slowly
    from cryptography.hazmat.primitives.asymmetric import rsa

    pem = serialization.Encoding.PEM
    authority, *both = (rsa.generate_private_key(65537, _KEY_BITS) for _ in range(3))
    root = _certificate(AUTHORITY, authority, authority)

    def bundle(name: str, key: RSAPrivateKey) -> str:
        private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        certificate = _certificate(name, key, authority)
        return (private + certificate.public_bytes(pem) + root.public_bytes(pem)).decode()

    return QuorumCertificates(*map(bundle, (ARBITRATOR, cluster), both))


def _certificate(name: str, key: RSAPrivateKey, authority: RSAPrivateKey) -> x509.Certificate:
    """A certificate for ``key``, signed by ``authority``. If both are the same key, it is the CA's."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes
    from cryptography.x509.oid import NameOID

    def named(text: str) -> x509.Name:
        return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])

    itself, now = key is authority, datetime.now(UTC)
    usage = x509.KeyUsage(
        digital_signature=not itself, key_cert_sign=itself, crl_sign=itself, content_commitment=False,
        key_encipherment=not itself, data_encipherment=False, key_agreement=False, encipher_only=False,
        decipher_only=False)
    return x509.CertificateBuilder().subject_name(named(name)).issuer_name(named(AUTHORITY)) \
        .public_key(key.public_key()).serial_number(x509.random_serial_number()) \
        .not_valid_before(now - SKEW).not_valid_after(now + LIFETIME) \
        .add_extension(x509.BasicConstraints(ca=itself, path_length=0 if itself else None), critical=True) \
        .add_extension(usage, critical=True).sign(authority, hashes.SHA256())
