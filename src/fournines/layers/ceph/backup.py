"""A built-in Ceph in a backup: only its users. A restore rebuilds the monitors from the OSDs."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from functools import partial

from fournines.blueprint import replies
from fournines.blueprint.contribution import Exchange
from fournines.blueprint.datasets import ONE_LOAD, Dataset, pipeline
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run, Unit, WriteFile
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import Cluster
from fournines.layers.ceph import artifacts, procedures, topology, users
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.ceph.topology import Topology
from fournines.layers.common.layer import Site

DATASET = "ceph-users.keyring"
HAS_OSDS = "ceph.has osds"
REBUILD = "/usr/lib/fournines/ceph_rebuild.py"
RESTORED_USERS = "/var/lib/fournines/ceph-restored.keyring"
# Ceph may not be installed yet. Which cluster the OSDs belong to is checked once it is.
_FIND_OSDS = 'for path; do blkid --probe --match-tag TYPE --output value "$path"; done; true'
# Any disk may be one, because names change at boot. LVM keeps its tags as text.
_FIND_VOLUMES = ('for path in $(blkid --cache-file /dev/null --match-token TYPE=LVM2_member --output device)'
                 '; do head -c 1M "$path" | grep -qaF ceph.type=block && echo LVM2_member; done; true')


def datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """Nothing for an external cluster."""
    if (cluster.spec(CephSpec) or CephSpec()).external:
        return ()
    monitors = topology.monitors(cluster)
    ours = frozenset(user.entity for user in (users.ADMIN, *users.imported(requests.rbd_clients)))
    return (Dataset(
        DATASET, "Ceph's users", monitors,
        ready=("ceph", "--connect-timeout=20", "fsid"), dump=("ceph", "auth", "export"),
        load=pipeline('umask 077; cat >"$1"', RESTORED_USERS),
        traces=("/var/lib/ceph/mon", "-name", "store.db"), before=(procedures.BOOTSTRAP,),
        edit=partial(added_by_operator, ours), changes_rarely=True),)


def added_by_operator(ours: Collection[str], keyring: bytes) -> bytes:
    """The clients whose keys are not in the secret store. Each OSD has its own key."""
    sections = re.findall(r"^(\[(client\.[^\]\n]+)\]\n(?:\t.*\n)*)", keyring.decode(), re.MULTILINE)
    return "".join(text for text, entity in sections if entity not in ours).encode()


def built_in(site: Site) -> Topology | None:
    """None if the cluster has no Ceph, or an external one."""
    spec = site.cluster.spec(CephSpec)
    if spec is None or spec.external:
        return None
    return topology.topology(site.cluster, spec, site.secret(topology.FSID_SECRET))


def _paths(ceph: Topology, node: str) -> tuple[str, ...]:
    return (artifacts.OSD_FILE,) if ceph.spec.file_bytes_of(node) else ceph.spec.devices_of(node)


def osd_probe(ceph: Topology) -> Probe:
    """Whether a storage node's file, or any of its disks, looks like an OSD."""
    def parse(reply: JsonValue) -> bool:
        kinds = replies.words(reply)
        return "LVM2_member" in kinds or "ceph_bluestore" in kinds

    return Probe(HAS_OSDS, {node: Run(("sh", "-c", _FIND_VOLUMES) if ceph.spec.devices_of(node)
                                      else ("sh", "-c", _FIND_OSDS, "sh", artifacts.OSD_FILE))
                            for node in ceph.storage}, parse)


def before_rebuild(ceph: Topology, holders: Sequence[str]) -> Work:
    """Install the script, and stop the OSDs on nodes that kept running."""
    return Work((
        Step("ceph: install the script that rebuilds the monitor", On.EACH,
             dict.fromkeys((ceph.monitors[0], *holders), (WriteFile.of(script("ceph", REBUILD)),)),
             why="it runs Ceph's own tools in the documented order"),
        Step("ceph: stop the OSDs", On.EACH,
             dict.fromkeys(holders, (Unit("stop", procedures.OSDS), Unit("stop", "ceph-osd@*.service"))),
             why="only a stopped OSD can be read, and none can serve without monitors")))


def rebuild_commands(site: Site, ceph: Topology, holders: Sequence[str]) -> list[tuple[str, tuple[str, ...]]]:
    """Nodes and their commands, in order. Each reads the store from the one before."""
    first = ceph.monitors[0]
    addresses = artifacts.monitor_addresses(site.cluster.node(first), ceph.spec.public_network)
    run = (*ONE_LOAD, *NODE_PYTHON, REBUILD)
    return [*((node, (*run, "collect", ceph.fsid, *_paths(ceph, node))) for node in holders),
            (first, (*run, "monitor", ceph.fsid, first, addresses, artifacts.BOOTSTRAP_KEYRING))]


def after_restore(site: Site) -> Work:
    """Import the users that the dataset's load has left on the first monitor."""
    ceph = built_in(site)
    if ceph is None:
        return Work()
    run = Run(pipeline('[ ! -s "$1" ] || ceph auth import -i "$1"; rm -f "$1"', RESTORED_USERS),
              timeout_s=procedures.COMMAND_S)
    return Work((Step("ceph: import the users of the backup", On.FIRST, {ceph.monitors[0]: (run,)},
                      why="the secret store has only the keys of the users that Fournines creates"),))
