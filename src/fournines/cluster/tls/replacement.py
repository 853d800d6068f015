"""The stages of replacing a CA. The CA's one value in the secret store tells the stage.

Its first key and certificate sign, and all of its certificates are trusted.
"""

from __future__ import annotations

from enum import StrEnum

from fournines.cluster.tls import pem

_SUCCESSOR = "This CA has replaced another.\n"


class Stage(StrEnum):
    """A stage begins only when every program on every node has loaded the one before."""

    TRUST = "trust"       # both CAs are trusted, and the old one signs
    REISSUE = "reissue"   # both are trusted, and the new one signs; the old key is gone


def stage(stored: str) -> Stage | None:
    """None while there is one CA."""
    if len(pem.each_certificate(stored)) < 2:
        return None
    return Stage.TRUST if len(pem.each_key(stored)) > 1 else Stage.REISSUE


def is_first(stored: str) -> bool:
    """Whether the cluster has never had another CA."""
    return _SUCCESSOR not in stored and stage(stored) is None


def switched(stored: str) -> str:
    """From the stage TRUST to the stage REISSUE."""
    old, new = pem.each_certificate(stored)
    return pem.each_key(stored)[1] + new + old


def only_signer(stored: str) -> str:
    """The CA that signs, without any other. It ends a replacement."""
    return _SUCCESSOR + pem.each_key(stored)[0] + pem.each_certificate(stored)[0]
