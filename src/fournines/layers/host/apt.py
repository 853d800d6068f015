"""The files that make apt use a site's mirror and proxy."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.cluster.topology import Cluster
from fournines.distros import Distribution
from fournines.formats.document import notice
from fournines.layers.common.leftovers import withdraw
from fournines.layers.host.spec import HostSpec

# Debian's installer writes the first, and its cloud images have the second.
SOURCES_LIST, SOURCES = "/etc/apt/sources.list", "/etc/apt/sources.list.d/debian.sources"
PROXY = "/etc/apt/apt.conf.d/90fournines-proxy"
_SECURITY = "http://security.debian.org/debian-security"


def files(spec: HostSpec, distro: Distribution) -> tuple[NodeFile, ...]:
    """Nothing without a mirror or a proxy. Other files in sources.list.d stay in use."""
    return (*_sources(spec, distro.codename), *_proxy(spec))


def leftovers(cluster: Cluster) -> Work:
    """Without a mirror the nodes get their former sources back, and without a proxy they use none."""
    spec, nodes = cluster.spec(HostSpec) or HostSpec(), tuple(node.name for node in cluster.nodes)
    sources = () if spec.mirror else (SOURCES, SOURCES_LIST)
    return sum((withdraw("host", path, nodes, replaces=True) for path in sources),
               Work() if spec.proxy else withdraw("host", PROXY, nodes))


def _sources(spec: HostSpec, codename: str) -> Iterator[NodeFile]:
    """There is no Signed-By, so a mirror with its own key works once that is in trusted.gpg.d."""
    if not spec.mirror:
        return
    archives = ((spec.mirror, f"{codename} {codename}-updates"),
                (spec.security_mirror or _SECURITY, f"{codename}-security"))
    stanzas = (f"Types: deb\nURIs: {url}\nSuites: {suites}\nComponents: {' '.join(spec.mirror_components)}\n"
               for url, suites in archives)
    yield NodeFile(SOURCES, (notice() + "\n".join(stanzas)).encode())
    yield NodeFile(SOURCES_LIST, f"{notice()}# Debian's archives are in {SOURCES}.\n".encode())


def _proxy(spec: HostSpec) -> Iterator[NodeFile]:
    if not spec.proxy:
        return
    settings = {"": spec.proxy, **{f"::{host}": "DIRECT" for host in spec.no_proxy}}
    lines = (f'Acquire::{scheme}::Proxy{host} "{value}";\n'
             for scheme in ("http", "https") for host, value in settings.items())
    yield NodeFile(PROXY, (notice("//") + "".join(lines)).encode())
