"""The operator's age identity, which decrypts the secret stores. It is created once and never replaced.

This is the only module that uses pyrage.
"""

from __future__ import annotations

import hashlib
import io
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO

import pyrage  # type: ignore[import-untyped]

from fournines.bounded import read_limited
from fournines.durable import make_private_directory, write_durably
from fournines.errors import SecretsError
from fournines.limits import AGE_HEADER_BYTES, TEXT_BYTES, size

VARIABLE = "FOURNINES_IDENTITY"
_HEADER_END = re.compile(rb"\n--- [A-Za-z0-9+/]{43}\n")


class WrongIdentity(Exception):
    """The content was encrypted for another identity."""


class Damaged(Exception):
    """The content is truncated or corrupt, or is not an age file."""


@dataclass(frozen=True, slots=True)
class IdentityFile:
    """The identity's path. A file that the operator named is never created, because the name may be a typo.
    """

    path: Path
    may_create: bool = True


def identity_file(environment: Mapping[str, str], home: Path) -> IdentityFile:
    """The file that ``$FOURNINES_IDENTITY`` names, else ``~/.config/fournines/identity.txt``."""
    named = environment.get(VARIABLE, "")
    if named:
        return IdentityFile(Path(named), may_create=False)
    return IdentityFile(home / ".config" / "fournines" / "identity.txt")


class _Rejoined:
    """A stream whose first bytes have been read already. It may be a pipe, which cannot seek."""

    def __init__(self, head: bytes, rest: IO[bytes]) -> None:
        self._head, self._rest = io.BytesIO(head), rest

    def read(self, count: int) -> bytes:
        return self._head.read(count) or self._rest.read(count)


class Identity:
    """An age X25519 key pair that encrypts for itself."""

    def __init__(self, text: str) -> None:
        self._pair = pyrage.x25519.Identity.from_str(text)

    def encrypt(self, plain: bytes) -> bytes:
        """Encrypt to this identity, in the format of age(1)."""
        sealed: bytes = pyrage.encrypt(plain, [self._pair.to_public()])
        return sealed

    def decrypt(self, sealed: bytes) -> bytes:
        """Decrypt. Raises ``WrongIdentity`` or ``Damaged``."""
        try:
            plain: bytes = pyrage.decrypt(sealed, [self._pair])
        except pyrage.DecryptError as error:
            raise (WrongIdentity if "No matching keys" in str(error) else Damaged)(str(error)) from error
        return plain

    @property
    def recipient(self) -> str:
        """The public key, ``age1...``."""
        return str(self._pair.to_public())

    def derived(self, purpose: str) -> bytes:
        """32 secret bytes that only this identity gives for the purpose. They do not reveal it."""
        return hashlib.sha256(f"{purpose}:{self._pair}".encode(errors="backslashreplace")).digest()

    def encrypt_stream(self, plain: IO[bytes], sealed: IO[bytes]) -> None:
        """Like ``encrypt``, in constant memory. Raises ``OSError``."""
        try:
            pyrage.encrypt_io(plain, sealed, [self._pair.to_public()])
        except pyrage.EncryptError as error:
            raise OSError(str(error)) from error

    def decrypt_stream(self, sealed: IO[bytes], plain: IO[bytes]) -> None:
        """Like ``decrypt``, in constant memory. It writes only blocks that it has authenticated."""
        head = sealed.read(AGE_HEADER_BYTES)
        if len(head) == AGE_HEADER_BYTES and not _HEADER_END.search(head):   # age would read on in memory
            raise Damaged(f"there is no header of age in its first {size(AGE_HEADER_BYTES)}")
        try:
            pyrage.decrypt_io(_Rejoined(head, sealed), plain, [self._pair])
        except pyrage.DecryptError as error:
            raise (WrongIdentity if "No matching keys" in str(error) else Damaged)(str(error)) from error
        except OSError as error:
            if error.errno is not None:
                raise
            raise Damaged(str(error)) from error   # how pyrage reports a bad block


def read_identity(path: Path) -> Identity:
    """Read an identity file in the format of age-keygen(1). Only its owner may have access.

    Raises ``SecretsError``. The message never contains the identity."""
    try:
        mode = path.stat().st_mode & 0o777
        text = read_limited(path, TEXT_BYTES).decode(errors="replace")
    except OSError as error:
        raise SecretsError(f"the identity {path} cannot be read: {error.strerror}",
                           hint=f"name your identity file in ${VARIABLE}, or restore it") from error
    if mode & 0o077:
        raise SecretsError(f"the identity {path} can be read by others (mode {mode:04o})",
                           hint=f"chmod 600 {path}; if it may have been read, change the secrets")
    lines = [line.strip() for line in text.splitlines() if line.strip() and not line.startswith("#")]
    try:
        return Identity(lines[0] if lines else "")
    except pyrage.IdentityError:
        raise SecretsError(f"{path} is not an age identity",
                           hint="it must contain a line AGE-SECRET-KEY-1..., as written by "
                                "age-keygen") from None


def create_identity(path: Path) -> Identity:
    """A new identity in ``path``, mode 0600. Raises ``SecretsError``."""
    pair = pyrage.x25519.Identity.generate()
    text = ("# Opens the secret stores of your Fournines clusters. Keep a copy in a safe place.\n"
            f"# public key: {pair.to_public()}\n{pair}\n")
    try:
        make_private_directory(path.parent)
        write_durably(path, text.encode())
    except OSError as error:
        raise SecretsError(f"the identity {path} cannot be written: {error.strerror}",
                           hint=f"free disk space, or name another file in ${VARIABLE}") from error
    return Identity(str(pair))
