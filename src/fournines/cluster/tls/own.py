"""Validate the operator's certificate files.

What depends on the date or on this machine's trust store is kept apart from the errors, so that an expired
certificate does not stop the commands that inspect and repair a cluster.
"""

from __future__ import annotations

import ssl
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from itertools import pairwise
from pathlib import Path

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, ExtensionOID

from fournines.bounded import read_text
from fournines.cluster.document import Problem
from fournines.cluster.tls import pem
from fournines.cluster.tls.settings import WARNING_DAYS, CertificateFiles
from fournines.cluster.topology import PUBLIC, Cluster
from fournines.findings import Finding, Severity

_MOST_CHAIN_BYTES = 15000   # a renewal goes through HAProxy's runtime API, whose buffer has 16 KiB
_LEAST_RSA_BITS = 2048
_MALFORMED = (ValueError, x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType,
              UnsupportedAlgorithm)


class _Unusable(Exception):
    def __init__(self, setting: str, what: str, instead: str) -> None:
        super().__init__(what)
        self.setting, self.what, self.instead = setting, what, instead


def errors(cluster: Cluster, directory: Path) -> Iterator[Problem]:
    """The first mistake in each certificate. ``directory`` is the cluster file's."""
    for name, files in cluster.tls.own.items():
        vip = cluster.public_vip if name == PUBLIC else cluster.service_vip
        assert vip is not None   # rules/tls.py has checked that
        try:
            chain = _certificates(directory, "certificate", files.certificate)
            _check_key(directory, files, chain)
            _check_purpose(files, chain[0], vip.host)
            _check_chain(directory, files, chain)
        except _Unusable as problem:
            yield Problem(("tls", name, problem.setting), problem.what, problem.instead)


def advice(cluster: Cluster, directory: Path) -> Iterator[Finding]:
    """Certificates that clients will refuse, now or soon. One that is not valid today is an error."""
    now = datetime.now(UTC)
    for name, files in cluster.tls.own.items():
        where, path = f"tls.{name}.certificate", files.certificate
        try:
            chain = _certificates(directory, "certificate", path)
            roots = _certificates(directory, "ca", files.ca) if files.ca else []
        except _Unusable as problem:   # it has changed since the cluster file was loaded
            yield Finding(Severity.ERROR, problem.what, problem.instead, where=where)
            continue
        begins = max(each.not_valid_before_utc for each in chain)
        ends = min(each.not_valid_after_utc for each in chain)
        if begins > now:
            yield Finding(Severity.ERROR, f"{path} is not valid before {begins:%Y-%m-%d %H:%M} UTC",
                          "wait until then, or check this machine's clock", where=where)
        if ends < now + timedelta(days=WARNING_DAYS):
            yield Finding(Severity.ERROR if ends < now else Severity.WARNING,
                          f"{path} {'expired' if ends < now else 'expires'} on {ends:%Y-%m-%d}",
                          "replace it with a renewed one, then run fournines apply", where=where)
        if not files.ca and not _ends_in(chain, _system_roots()):
            yield Finding(Severity.WARNING, f"{path} does not lead to a root that this machine trusts",
                          "append its intermediate certificates, or name the root with ca:", where=where)
        if not any(each.oid == ExtensionOID.AUTHORITY_KEY_IDENTIFIER for each in chain[0].extensions):
            yield Finding(Severity.WARNING, f"{path} has no authority key identifier, which Python 3.13 "
                          "requires", "issue it again with authorityKeyIdentifier=keyid", where=where)
        for issuer in dict.fromkeys((*chain[1:], *(root for root in roots if _ends_in(chain, [root])))):
            if lacking := _lacking_in_ca(issuer):
                yield Finding(Severity.WARNING, f"the CA {issuer.subject.rfc4514_string()} has no "
                              f"{' and no '.join(lacking)}, which Python 3.13 requires",
                              "issue its certificate again with that; it can keep its key", where=where)


def _lacking_in_ca(issuer: x509.Certificate) -> list[str]:
    """What OpenSSL's strict verification misses. ``openssl req -x509`` adds no keyUsage by default."""
    critical = {each.oid: each.critical for each in issuer.extensions}
    return [name for name, has in (
        ("critical basicConstraints", critical.get(ExtensionOID.BASIC_CONSTRAINTS)),
        ("keyUsage", ExtensionOID.KEY_USAGE in critical),
        ("subjectKeyIdentifier", ExtensionOID.SUBJECT_KEY_IDENTIFIER in critical)) if not has]


def _read(directory: Path, setting: str, path: str) -> str:
    try:
        return read_text(directory / path)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or "it is not PEM text"
        raise _Unusable(setting, f"cannot read {path}: {reason}",
                        "give the path of a PEM file, relative to the cluster file") from None


def _certificates(directory: Path, setting: str, path: str) -> list[x509.Certificate]:
    try:
        found = x509.load_pem_x509_certificates(pem.certificates(_read(directory, setting, path)).encode())
        for each in found:
            each.public_key(), each.extensions, each.subject   # they are parsed on first use
    except _MALFORMED:
        raise _Unusable(setting, f"{path} has no readable certificate",
                        "give a PEM file that begins with -----BEGIN CERTIFICATE-----") from None
    return found


def _check_key(directory: Path, files: CertificateFiles, chain: Sequence[x509.Certificate]) -> None:
    text = _read(directory, "key", files.key)
    if "ENCRYPTED" in text:
        raise _Unusable("key", f"{files.key} has a passphrase, and HAProxy must start unattended",
                        "remove it: openssl pkey -in OLD -out NEW")
    try:
        key = serialization.load_pem_private_key(pem.key(text).encode(), None)
    except (*_MALFORMED, TypeError):
        raise _Unusable("key", f"{files.key} has no readable private key",
                        "give a PEM file that begins with -----BEGIN PRIVATE KEY-----") from None
    matches = [each.public_key() == key.public_key() for each in chain]
    if not any(matches):
        raise _Unusable("key", f"{files.key} is not the key of {files.certificate}",
                        "give the key that the certificate was requested with")
    if not matches[0]:
        raise _Unusable("certificate", f"{files.certificate} does not begin with the server's certificate",
                        "put it first, and each issuer after the certificate that it signed")
    if isinstance(key, rsa.RSAPrivateKey) and key.key_size < _LEAST_RSA_BITS:
        raise _Unusable("key", f"{files.key} has {key.key_size} bits, which OpenSSL refuses",
                        f"use an RSA key of at least {_LEAST_RSA_BITS} bits, or an EC key")
    size = len(pem.key(text)) + sum(len(each.public_bytes(serialization.Encoding.PEM)) for each in chain)
    if size > _MOST_CHAIN_BYTES:
        raise _Unusable("certificate", f"{files.certificate} and its key have {size} bytes, and the limit is "
                        f"{_MOST_CHAIN_BYTES}", "keep only the server's certificate and its intermediates")


def _check_purpose(files: CertificateFiles, leaf: x509.Certificate, host: str) -> None:
    values = [each.value for each in leaf.extensions]
    alternative = [name for each in values if isinstance(each, x509.SubjectAlternativeName) for name in each]
    names = [name.value.lower() for name in alternative if isinstance(name, x509.DNSName)]
    addresses = [name.value for name in alternative if isinstance(name, x509.IPAddress)]
    try:
        covered, kind = ip_address(host) in addresses, "IP"
    except ValueError:
        covered, kind = bool({host.lower(), f"*.{host.lower().partition('.')[2]}"} & {*names}), "DNS"
    if not covered:
        has = ", ".join((*names, *map(str, addresses))) or "no subjectAltName"
        raise _Unusable("certificate", f"{files.certificate} does not cover {host}: it has {has}",
                        f"get a certificate with subjectAltName {kind}:{host}")
    if any(isinstance(each, x509.ExtendedKeyUsage) and ExtendedKeyUsageOID.SERVER_AUTH not in each
           for each in values):
        raise _Unusable("certificate", f"{files.certificate} is not for servers",
                        "get a certificate with extendedKeyUsage serverAuth")


def _check_chain(directory: Path, files: CertificateFiles, chain: Sequence[x509.Certificate]) -> None:
    for number, (each, issuer) in enumerate(pairwise(chain), 1):
        if not _is_signed_by(each, issuer):
            raise _Unusable("certificate", f"certificate {number} in {files.certificate} is not signed by "
                            "the next one", "put each issuer after the certificate that it signed")
    if files.ca and not _ends_in(chain, _certificates(directory, "ca", files.ca)):
        raise _Unusable("ca", f"{files.certificate} does not lead to a certificate in {files.ca}",
                        f"append the intermediate certificates to {files.certificate}, or correct ca")


def _ends_in(chain: Sequence[x509.Certificate], roots: Sequence[x509.Certificate]) -> bool:
    """Any link counts, because a chain may go on to a cross-signed root."""
    return any(_is_signed_by(each, root) for each in chain for root in roots)


def _is_signed_by(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False
    return True


def _system_roots() -> list[x509.Certificate]:
    context = ssl.create_default_context()
    described = zip(context.get_ca_certs(), context.get_ca_certs(binary_form=True), strict=True)
    # cryptography deprecates the serial number 0, which some old roots have.
    return [x509.load_der_x509_certificate(der) for facts, der in described
            if int(str(facts["serialNumber"]), 16) > 0]
