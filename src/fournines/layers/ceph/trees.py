"""Which release a node's daemons and tools run. Debian's own Ceph is no longer maintained.

A tree is a directory with the unpacked packages of ``distros.ceph``. Each kind of daemon has a link to one,
and sees that tree's /usr instead of the node's. Without the link it runs Debian's packages, which also bring
the units and the clients. ``apply`` makes links only on a node without Ceph data, and ``upgrade`` moves them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import (
    All,
    Either,
    Evaluation,
    Fact,
    Not,
    OnAny,
    OnEvery,
    Predicate,
    Test,
)
from fournines.blueprint.requests import Run, SendPackages, WriteFile
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.blueprint.steps import On, Step
from fournines.distros import ceph as release
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.formats.document import notice
from fournines.layers.ceph.existing_data import DATA, HAS_STORE
from fournines.layers.ceph.topology import Topology

TREES, PLACE = "ceph.trees", "/opt/fournines/ceph"
KINDS = ("mon", "mgr", "osd")   # in the order of an upgrade
INSTALL, SELECT = "ceph: install the daemons' release", "ceph: select the release for new nodes"
MANAGER_PATH = "/usr/lib/fournines/ceph-mgr"
_BCRYPT = WriteFile(f"{MANAGER_PATH}/bcrypt.py",
                    b"# Hides bcrypt from Debian's ceph-mgr. Every module imports it, and PyO3 refuses to\n"
                    b"# load it in a subinterpreter. fournines upgrade removes this file.\n")
_INCOMING = "/var/cache/fournines/ceph"
_INSTALL_S = 1800.0

# Prints KIND VALUE for each find. $1 is PLACE, and $2 the path of the empty bcrypt.
_LIST = rf"""
echo "machine $(uname -m)"
[ ! -e "$2" ] || echo "bcrypt $2"
for each in "$1"/[0-9]*; do [ ! -d "$each/usr" ] || echo "tree ${{each##*/}}"; done
for kind in {' '.join(KINDS)}; do [ ! -d "$1/$kind/usr" ] || echo "$kind $(readlink "$1/$kind")"; done
"""
_TOOLS = {"mon": ("ceph-mon", "ceph-monstore-tool", "monmaptool"),
          "osd": ("ceph-bluestore-tool", "ceph-objectstore-tool", "ceph-osd")}
_SHARED_TOOLS = ("ceph-authtool", "ceph-kvstore-tool")
_IN_TREE = """exec unshare --mount sh -c 'mount --no-mtab --bind "$0" /usr && exec "$@"' {link}/usr {stock}"""
# It is plain Python, and needs the node's own LVM, systemd and mounts. It finds the other tools by PATH.
_VOLUME = ("""exec /usr/bin/python3 -c 'import sys; sys.path.insert(0, "{link}/usr/lib/python3/"""
           """dist-packages"); from ceph_volume.main import Volume; Volume()'""")


@dataclass(frozen=True, slots=True)
class Trees:
    """What one node has."""

    machine: str = release.MACHINE
    installed: tuple[str, ...] = ()
    links: Mapping[str, str] = field(default_factory=dict)
    """The tree of each kind of daemon that has one."""
    hides_bcrypt: bool = False

    @property
    def in_use(self) -> dict[str, str]:
        """For every kind of daemon."""
        return {kind: self.links.get(kind, "Debian's packages") for kind in KINDS}

    @property
    def majors(self) -> tuple[int, ...]:
        """The major releases of the links."""
        return tuple(sorted({release.version_of(tree)[0] for tree in self.links.values()}))


@replies.text
def _parse(printed: str) -> Trees:
    rows = [line.partition(" ")[::2] for line in printed.splitlines()]
    if "machine" not in (found := dict(rows)):
        raise Unreadable("not a list of Ceph's releases")
    return Trees(found["machine"], tuple(name for kind, name in rows if kind == "tree"),
                 {kind: found[kind] for kind in KINDS if kind in found}, "bcrypt" in found)


def probe(nodes: Iterable[str], place: str = PLACE) -> Probe:
    """Its value is a ``Trees``."""
    return Probe(TREES, dict.fromkeys(nodes, Run(("sh", "-c", _LIST, "sh", place, _BCRYPT.path))), _parse)


def link(kind: str) -> str:
    """The path of a kind of daemon's link."""
    return f"{PLACE}/{kind}"


def linking(*kinds: str) -> str:
    """A shell command that points these links at the lock's tree."""
    return " && ".join((*(f"ln -sfn {release.lock().tree} {link(kind)}" for kind in kinds), f"sync {PLACE}"))


def is_current(*kinds: str) -> Predicate:
    """These links point at the lock's tree."""
    return All(tuple(Fact(TREES, f"in_use.{kind}", desired=release.lock().tree) for kind in kinds))


def _has_link(kind: str) -> Fact:
    return Fact(TREES, "links", Test.HAS, kind)


def files(ceph: Topology, node: str) -> Iterator[NodeFile]:
    """They belong to no service: they change nothing without a link, and must precede a first start."""
    for kind in (each for each in KINDS if node in (ceph.osds if each == "osd" else ceph.monitors)):
        unit = systemd.document({"Unit": {"RequiresMountsFor": PLACE},
                                 "Service": {"BindReadOnlyPaths": f"-{link(kind)}/usr:/usr"}})
        yield NodeFile(f"/etc/systemd/system/ceph-{kind}@.service.d/tree.conf", systemd.emit(unit).encode())
    yield from _tools(ceph, node)


def _tools(ceph: Topology, node: str) -> Iterator[NodeFile]:
    """Scripts that come before Debian's tools in PATH, and run those of the daemons' release."""
    def wrapper(kind: str, stock: str, command: str = _IN_TREE) -> NodeFile:
        text = (f'#!/bin/sh\n{notice()}[ -L {link(kind)} ] || exec {stock} "$@"\n'
                f'{command.format(link=link(kind), stock=stock)} "$@"\n')
        return NodeFile(stock.replace("/usr/", "/usr/local/"), text.encode(), 0o755)

    if node in ceph.monitors:
        yield from (wrapper("mon", f"/usr/bin/{name}") for name in _TOOLS["mon"])
    if node in ceph.osds:
        yield from (wrapper("osd", f"/usr/bin/{name}") for name in _TOOLS["osd"])
        yield wrapper("osd", "/usr/sbin/ceph-volume", _VOLUME)
    # They follow the node's last daemon to be upgraded, which must be able to read the keys that they make.
    yield from (wrapper("osd" if node in ceph.osds else "mgr", f"/usr/bin/{name}") for name in _SHARED_TOOLS)


def installation(mirrors: Iterable[str] = ()) -> tuple[SendPackages, Run]:
    """What installs the lock's tree on a node, or in a lab's image. Debian's own mirror comes last."""
    lock = release.lock()
    incoming, sources = f"{_INCOMING}/{lock.tree}", (*filter(None, mirrors), release.MIRROR)
    return (SendPackages(incoming, lock.packages, tuple(dict.fromkeys(each.rstrip("/") for each in sources))),
            Run(("sh", "-s", f"{PLACE}/{lock.tree}", incoming), timeout_s=_INSTALL_S,
                stdin=source("ceph", "install_tree.sh")))


def is_installed() -> Fact:
    """The node has the lock's tree."""
    return Fact(TREES, "installed", Test.HAS, release.lock().tree)


def install_step(ceph: Topology, mirror: str, unless: Predicate, needs: tuple[str, ...] = ()) -> Step:
    """``mirror`` is the site's, or empty."""
    return Step(INSTALL, On.EACH, dict.fromkeys(ceph.servers, installation((mirror,))),
                f"Ceph {release.lock().version} gets its own directory; whatever runs now keeps its code",
                unless=unless, needs=needs)


@dataclass(frozen=True, slots=True)
class GetsLinks:
    """The node is new to Ceph, and the cluster is new too or its monitors have left Debian's packages."""

    ceph: Topology

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        servers, has_data = self.ceph.servers, Fact(DATA, "has_daemon")
        is_new = All((Not(has_data), Not(All(tuple(map(_has_link, KINDS)))),
                      Fact(TREES, "machine", desired=release.MACHINE)))
        if (own := is_new.evaluate(snapshot, node)).truth is False:   # the other nodes do not matter then
            return own
        return All((is_new, OnEvery(self.ceph.monitors, Either((Not(HAS_STORE), _has_link("mon")))),
                    Either((OnAny(servers, _has_link("mon")), OnEvery(servers, Not(has_data)))))
                   ).evaluate(snapshot, node)

    def __str__(self) -> str:
        return "the node has no Ceph data, and no monitor runs Debian's packages"


def steps(ceph: Topology, mirror: str, after: str) -> tuple[Step, ...]:
    """Give a new or reinstalled node the major release that the cluster runs."""
    gets_links = GetsLinks(ceph)
    same_major = OnEvery(ceph.monitors, Fact(TREES, "majors", Test.IN, ((), (release.MAJOR,))))
    return (
        install_step(ceph, mirror, Either((Not(gets_links), is_installed())), (after,)),
        Step(SELECT, On.EACH, dict.fromkeys(ceph.servers, (Run(("sh", "-c", linking(*KINDS))),)),
             f"the cluster runs Ceph {release.MAJOR}, or is new", unless=Not(gets_links),
             only_if=All((gets_links, is_installed(), same_major)), needs=(INSTALL,),
             refusal="use the version of Fournines that last upgraded Ceph, or a later one"),
        Step("ceph: hide bcrypt from Debian's manager", On.EACH, dict.fromkeys(ceph.monitors, (_BCRYPT,)),
             "the cluster still runs Debian's packages, in which no module of the manager loads with it",
             unless=Either((Fact(TREES, "hides_bcrypt"), _has_link("mgr"), gets_links)), needs=(SELECT,)))


def invariant(ceph: Topology) -> Invariant:
    """A warning, because only ``upgrade`` changes the release."""
    return Invariant(f"Ceph's daemons run release {release.lock().version}",
                     OnEvery(ceph.servers, is_current(*KINDS)),
                     "run fournines upgrade; fournines advisories lists what that fixes", Severity.WARNING)
