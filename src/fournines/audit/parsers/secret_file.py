"""Files that hold one secret (Erlang cookie, Fernet keys, Corosync authkey). Only a digest is kept."""

from __future__ import annotations

from dataclasses import dataclass
from hashlib import sha256

from fournines.formats.document import Complain, refuse


@dataclass(frozen=True, slots=True)
class Document:
    """``length`` is in characters, without surrounding whitespace."""

    digest: str
    length: int


def parse(text: str, complain: Complain = refuse) -> Document:
    """Digest a text secret. Any text is valid."""
    secret = text.strip()
    return Document(sha256(secret.encode(errors="surrogatepass")).hexdigest(), len(secret))


def of_bytes(content: bytes) -> Document:
    """Digest a binary secret exactly as ``sha256sum`` does."""
    return Document(sha256(content).hexdigest(), len(content))
