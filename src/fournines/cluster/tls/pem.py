"""Take PEM text apart without loading a cryptography library."""

from __future__ import annotations

import re

_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
_KEY = re.compile(r"-----BEGIN ((?:RSA |EC )?PRIVATE KEY)-----[^-]+-----END \1-----")


def certificates(text: str) -> str:
    """The certificates in ``text``, and never a key."""
    return _blocks(_CERTIFICATE, text)


def key(text: str) -> str:
    """The unencrypted private key in ``text``."""
    return _blocks(_KEY, text)


def each_certificate(text: str) -> list[str]:
    """The certificates in ``text``, in its order."""
    return [f"{block[0]}\n" for block in _CERTIFICATE.finditer(text)]


def each_key(text: str) -> list[str]:
    """The unencrypted private keys in ``text``, in its order."""
    return [f"{block[0]}\n" for block in _KEY.finditer(text)]


def _blocks(pattern: re.Pattern[str], text: str) -> str:
    if "-----BEGIN" not in text:   # the placeholder that `render` shows instead of a secret
        return f"{text}\n"
    return "".join(f"{block[0]}\n" for block in pattern.finditer(text))
