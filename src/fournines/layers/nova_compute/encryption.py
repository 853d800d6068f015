"""TLS for what QEMU sends itself: a migrating instance's memory, and its VNC console.

libvirt's own connection between computes runs over SSH; see ``migration``.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import Run, Unit
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step, restart_of
from fournines.cluster.topology import Node
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import health

_CONSOLES = "compute: turn on TLS for consoles"
_CONSOLE_TLS = "compute.console_tls"
_QEMU_CONFIG = "/etc/libvirt/qemu.conf"
# The rest of qemu.conf is the operator's.
_SET = ('sed -i -E "/^\\s*vnc_tls(_x509_verify)?\\s*=/d" "$0" && '
        'printf "\\nvnc_tls = 1\\nvnc_tls_x509_verify = 1\\n" >> "$0"')
_IS_SET = 'grep -qx "vnc_tls = 1" "$0" && grep -qx "vnc_tls_x509_verify = 1" "$0"'
# It fails for an instance that was started before TLS, or has just stopped.
_RELOAD_CONSOLES = ('domains=$(virsh --connect=qemu:///system list --uuid) || exit; for each in $domains; do '
                    'virsh --connect=qemu:///system domdisplay-reload "$each" || :; done')
_READY_S = 120.0


def _identity(site: Site, end: str) -> tls.Identity:
    """With the names that QEMU expects. It admits other QEMUs, and the controllers' console proxies."""
    return tls.Identity(tls.QEMU_DIRECTORY, owner=site.distribution.layout.qemu_user,
                        certificate_name=f"{end}-cert.pem", key_name=f"{end}-key.pem", ca_name="ca-cert.pem",
                        issuer=tls.QEMU_AUTHORITY, also_trusts=(tls.QEMU_AUTHORITY,))


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Every compute has its certificates one stage before any compute migrates with them. One with a former
    key keeps that until the other computes and the proxies trust QEMU's CA."""
    if not site.cluster.tls.backends:
        return ()
    if node.name in site.cluster.tls.former_keys:
        return (_identity(site, "server").ca_file(site),)
    return tuple(dict.fromkeys(item for end in ("server", "client")
                               for item in _identity(site, end).files(site, node)))


def _reload(site: Site, nodes: tuple[str, ...]) -> tls.Reload:
    """QEMU reads the files for each migration, but for its console only when it starts."""
    request = Run(("sh", "-c", _RELOAD_CONSOLES), timeout_s=600.0)
    nodes = tuple(name for name in nodes if name not in site.cluster.tls.former_keys)
    return tls.Reload("compute", "qemu", _identity(site, "server"), nodes, dict.fromkeys(nodes, (request,)),
                      needs=(_CONSOLES,))


def steps(site: Site, nodes: tuple[str, ...], unit: str) -> tuple[Step, ...]:
    """``unit`` is libvirtd's. Restarting it leaves running instances alone."""
    if not backends.uses_tls(site.cluster):
        return ()
    requests = (Run(("sh", "-c", _SET, _QEMU_CONFIG)), Unit("restart", unit))
    return (Step(_CONSOLES, On.ROLLING, dict.fromkeys(nodes, requests),
                 why="VNC has no password here; instances get TLS when they next start or migrate",
                 unless=Fact(_CONSOLE_TLS), until=Gate(health.LIBVIRT_ANSWERS, _READY_S),
                 needs=(restart_of("compute", unit),)),
            _reload(site, nodes).step(site))


def probes(site: Site, nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """What the steps need to know."""
    if not backends.uses_tls(site.cluster):
        return ()
    is_set = Run(("sh", "-c", _IS_SET, _QEMU_CONFIG), check=False)
    return (Probe(_CONSOLE_TLS, dict.fromkeys(nodes, is_set), replies.succeeded),
            _reload(site, nodes).probe())
