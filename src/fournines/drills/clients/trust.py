"""Which servers the clients trust."""

from __future__ import annotations

import os
import ssl
from functools import cache

from fournines.drills.model.settings import KeystoneSettings


@cache   # loading the system's roots takes tens of milliseconds
def context(roots: str) -> ssl.SSLContext:
    """A context that verifies servers against the system's roots and ``roots``, which is PEM or empty."""
    made = ssl.create_default_context()
    if roots:
        made.load_verify_locations(cadata=roots)
    return made


def of_account(keystone: KeystoneSettings) -> ssl.SSLContext:
    """The context for a cloud's APIs. Raises OSError for a certificate or a key that cannot be used."""
    if not keystone.insecure and not keystone.certificate_file:
        return context(keystone.ca)
    return _special(keystone.ca, keystone.insecure, keystone.certificate_file, keystone.key_file)


@cache
def _special(roots: str, insecure: bool, certificate_file: str, key_file: str) -> ssl.SSLContext:
    made = context.__wrapped__(roots)
    if insecure:
        made.check_hostname, made.verify_mode = False, ssl.CERT_NONE
    if certificate_file:
        made.load_cert_chain(certificate_file, key_file or None, password=lambda: b"")   # never a prompt
    return made


@cache
def identified(roots: str, identity: str) -> ssl.SSLContext:
    """A context that verifies servers against ``roots`` and presents ``identity``, a certificate and its key.

    OpenSSL wants a path, so the key goes into a file that exists only in this process's memory."""
    made = ssl.create_default_context(cadata=roots)
    with os.fdopen(os.memfd_create("identity"), "w", encoding="ascii") as file:
        file.write(identity)
        file.flush()
        made.load_cert_chain(f"/proc/self/fd/{file.fileno()}")
    return made
