"""What a cluster encrypts, and with which certificates."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import Self

WARNING_DAYS = 30
"""How long before a certificate expires ``check`` and ``verify`` warn."""


class Stage(IntEnum):
    """How far TLS is in use. A running cluster goes through each stage, so that no client is cut off."""

    OFF = 0
    ACCEPT = 1    # servers accept TLS and plain text; clients use plain text
    USE = 2       # clients use TLS; servers still accept both
    REQUIRE = 3   # servers refuse plain text


@dataclass(frozen=True, slots=True)
class CertificateFiles:
    """The operator's certificate for a VIP. Paths are relative to the cluster file."""

    certificate: str
    """The server's certificate, followed by its chain."""
    key: str
    ca: str = ""
    """The root, or empty if operating systems already trust it."""


@dataclass(frozen=True, slots=True)
class Tls:
    """The ``tls`` section. The default is ``tls: false``."""

    apis: Stage = Stage.OFF
    """The API endpoints and the console proxy, on the VIPs."""
    backends: Stage = Stage.OFF
    """Everything behind the VIPs."""
    own: Mapping[str, CertificateFiles] = field(default_factory=dict)
    """The operator's certificates for ``public`` and ``internal``. Others come from the cluster's CA."""
    former_keys: tuple[str, ...] = ()
    """The nodes whose chassis or QEMU still has a certificate from the cluster's CA, as earlier versions gave
    them. It keeps working during this stage of an apply, in which they get their own."""

    @property
    def scheme(self) -> str:
        """The scheme of the API endpoints."""
        return "https" if self.apis >= Stage.USE else "http"

    @property
    def login_scheme(self) -> str:
        """The scheme with which services log in. It changes a stage early, which restarts them: they read
        the trust store only at their start, and must know the CA before the catalog changes."""
        return "https" if self.apis else "http"

    def at(self, stage: Stage) -> Self:
        """The same settings, at most at ``stage``."""
        return replace(self, apis=min(self.apis, stage), backends=min(self.backends, stage))
