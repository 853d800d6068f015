"""How a program of the layer runs: its unit, its settings and its certificate."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.formats import systemd
from fournines.formats.document import notice
from fournines.layers.common import tls
from fournines.layers.common.daemon_unit import NETWORK
from fournines.layers.common.layer import Site

DIRECTORY = "/etc/fournines/monitoring"
IDENTITY = tls.Identity(DIRECTORY, issuer=tls.METRICS_AUTHORITY, also_trusts=(tls.METRICS_AUTHORITY,))
"""Its own CA signs it, so that no program here holds a key to the back ends."""


def has_tls(site: Site) -> bool:
    """Whether the layer's connections between nodes use it."""
    return bool(site.cluster.tls.backends)


def scheme(site: Site) -> str:
    """Of the layer's URLs."""
    return "https" if has_tls(site) else "http"


def credential(program: str, name: str) -> str:
    """Where systemd gives the program its copy of a file in ``DIRECTORY``."""
    return f"/run/credentials/{program}.service/{name}"


def client_tls(program: str = "") -> dict[str, str]:
    """The ``tls_config`` of a program, or of a tool that root runs."""
    names = {"ca_file": IDENTITY.ca_name, "cert_file": IDENTITY.certificate_name,
             "key_file": IDENTITY.key_name}
    return {key: credential(program, name) if program else f"{DIRECTORY}/{name}"
            for key, name in names.items()}


def server_tls(site: Site, program: str, *, only_controllers: bool) -> dict[str, object]:
    """The ``tls_server_config`` of a program."""
    own = client_tls(program)
    clients = {"client_auth_type": "RequireAndVerifyClientCert", "client_ca_file": own["ca_file"],
               "client_allowed_sans": list(site.controllers)} if only_controllers else {}
    return {"cert_file": own["cert_file"], "key_file": own["key_file"], **clients}


def as_yaml(data: object) -> bytes:
    """JSON is YAML, and keeps every text a text."""
    return f"{notice()}{json.dumps(data, indent=1, ensure_ascii=False)}\n".encode()


@dataclass(frozen=True, slots=True)
class Daemon:
    """A program of Debian's, whose unit is replaced. All of Debian's run as one user, who is in the group
    libvirt on a compute, and listen on every address."""

    program: str
    arguments: Sequence[str]
    settings: Mapping[str, bytes] = field(default_factory=dict)
    """Its files, by name."""
    is_secret: bool = False
    """They are."""
    has_identity: bool = False
    service: Mapping[str, systemd.Value] = field(default_factory=dict)
    """Further settings of its unit."""

    @property
    def unit(self) -> str:
        """The unit's name."""
        return f"{self.program}.service"

    def files(self, site: Site, node: Node) -> tuple[NodeFile, ...]:
        """All that it reads. A change of any restarts it."""
        read = [NodeFile(f"{DIRECTORY}/{name}", content, 0o600 if self.is_secret else 0o644,
                         secret=self.is_secret) for name, content in self.settings.items()]
        if self.has_identity and has_tls(site):
            read += IDENTITY.files(site, node)
        unit = systemd.document({
            "Unit": {"Description": f"{self.program} (written by Fournines)", "After": NETWORK,
                     "Wants": NETWORK, "StartLimitIntervalSec": 0},
            "Service": {"ExecStart": systemd.command((f"/usr/bin/{self.program}", *self.arguments)),
                        "DynamicUser": True, "User": self.program.replace("prometheus", "metrics"),
                        "LoadCredential": [f"{file.path.rpartition('/')[2]}:{file.path}" for file in read],
                        "CapabilityBoundingSet": "", "Restart": "always", "RestartSec": 5, **self.service},
            "Install": {"WantedBy": "multi-user.target"}})
        return (NodeFile(f"/etc/systemd/system/{self.unit}", systemd.emit(unit).encode()), *read)
