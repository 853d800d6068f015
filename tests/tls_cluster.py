"""The cloud example with a ``tls`` section, and certificates as an operator would have them."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

EXAMPLES = Path(__file__).parents[1] / "examples"
OWN = "{public: {certificate: cloud.pem, key: cloud.key, ca: root.pem}}"
Issued = tuple[ec.EllipticCurvePrivateKey, x509.Certificate]


def plain_text(text: str) -> str:
    """An example without TLS and the firewall."""
    return re.sub(r"(?m)^(tls|  firewall):.*\n", r"\1: false\n", text)


def cluster_file(folder: Path, tls: str | None, example: str = "cloud") -> Path:
    """A copy of an example. ``tls`` is the section's value, or None for no TLS."""
    text = re.sub(r"^tls:.*\n", "", (EXAMPLES / f"{example}.yaml").read_text(), flags=re.MULTILINE)
    file = folder / "cluster.yaml"
    file.write_text(f"{text}tls: {'false' if tls is None else tls}\n")
    return file


def issue(name: str, issuer: Issued | None = None, days: int = 365, *, key_usage: bool = True) -> Issued:
    """A CA if ``name`` has no dot, else a server's certificate for that name."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    signer, signed_by = (issuer[0], issuer[1].subject) if issuer else (key, subject)
    signs_certificates = x509.KeyUsage(*[False] * 5, True, *[False] * 3)
    purpose = ([x509.SubjectAlternativeName([x509.DNSName(name)])] if "." in name
               else [x509.BasicConstraints(ca=True, path_length=None), *[signs_certificates] * key_usage])
    builder = x509.CertificateBuilder(signed_by, subject, key.public_key(), x509.random_serial_number(),
                                      now - timedelta(days=30), now + timedelta(days=days))
    for each in (*purpose, x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()),
                 x509.SubjectKeyIdentifier.from_public_key(key.public_key())):
        builder = builder.add_extension(each, isinstance(each, x509.BasicConstraints))
    return key, builder.sign(signer, hashes.SHA256())


def certificates_pem(*chain: Issued) -> str:
    return "".join(each[1].public_bytes(serialization.Encoding.PEM).decode() for each in chain)


def key_pem(issued: Issued, passphrase: bytes = b"") -> str:
    encryption = (serialization.BestAvailableEncryption(passphrase) if passphrase
                  else serialization.NoEncryption())
    return issued[0].private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8,
                                   encryption).decode()


def write_own(folder: Path, name: str = "cloud.example.org", days: int = 365,
              organization: str = "") -> tuple[Issued, ...]:
    """The files that ``OWN`` names. Returns the server's certificate, the intermediate and the root."""
    suffix = f",O={organization}" if organization else ""
    root = issue(f"Root{suffix}")
    middle = issue(f"Intermediate{suffix}", root)
    leaf = issue(name, middle, days)
    (folder / "cloud.pem").write_text(certificates_pem(leaf, middle))
    (folder / "cloud.key").write_text(key_pem(leaf))
    (folder / "root.pem").write_text(certificates_pem(root))
    return leaf, middle, root


def write_site_files(folder: Path) -> None:
    """What examples/sites/production.yaml names: a certificate, and the client files of a Ceph cluster."""
    for name in ("certs", "ceph"):
        (folder / name).mkdir()
    write_own(folder / "certs")
    (folder / "ceph/ceph.conf").write_text("[global]\nmon_host = 10.10.0.201 10.10.0.202 10.10.0.203\n")
    for user in ("glance", "cinder", "cinder-backup", "nova"):
        (folder / f"ceph/ceph.client.{user}.keyring").write_text(f"[client.{user}]\nkey = {user}-key\n")
