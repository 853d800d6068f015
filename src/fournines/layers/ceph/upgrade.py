"""Move a running cluster to the lock's tree: the monitors, the managers, the OSDs, and then their keys.

Each step reads from the nodes whether it is done, so any run continues an interrupted one. Sources: the
release notes of Tentacle, and Ceph's "Upgrading and Rotating CephX Keys".
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import All, Either, Fact, FirstKnown, Not, OnEvery, Predicate, Test
from fournines.blueprint.requests import Run, RunInUnit, Unit
from fournines.blueprint.steps import Gate, On, Step
from fournines.distros import ceph as release
from fournines.layers.ceph import health, keys, procedures, trees
from fournines.layers.ceph.procedures import COMMAND_S, MANAGERS, MONITORS, OSDS, RECOVERY_S, START_S, command
from fournines.layers.ceph.topology import Topology

_UNIT = "fournines-ceph-upgrade.service"
_NOOUT = Fact(health.CLUSTER, "flags", Test.HAS, "noout")
_OTHERS_BACK = "bring the other members back first (fournines status), then upgrade again"
# $1 is the tree to keep.
_PRUNE = (f'for each in {trees.PLACE}/[0-9]*; do [ "${{each##*/}}" = "$1" ] || rm -r "$each"; done; '
          f"rm -rf {trees.MANAGER_PATH}")


def _restarts(ceph: Topology, unit: str, name: str, why: str, commands: Mapping[str, tuple[str, ...]],
              done: Predicate) -> Work:
    """One node at a time, with the preconditions and gates of an apply. A command outlasts its connection."""
    service = next(each for each in procedures.services(ceph) if each.unit == unit)
    step = Step(name, On.ROLLING,
                {node: (RunInUnit(_UNIT, commands[node], timeout_s=RECOVERY_S),) for node in service.nodes},
                why, unless=done, only_if=service.others_ok, refusal=_OTHERS_BACK,
                until=replace(service.ready, holds=All((done, service.ready.holds))))
    return Work((step,))


def install(ceph: Topology, mirror: str) -> Work:
    """Nothing that runs is changed."""
    return Work((trees.install_step(ceph, mirror, trees.is_installed()),))


def daemons(ceph: Topology, kind: str) -> Work:
    """The nodes without such a daemon get the link too, in case their roles change."""
    unit = {"mon": MONITORS, "mgr": MANAGERS, "osd": OSDS}[kind]
    nodes, is_current = ceph.storage if unit == OSDS else ceph.monitors, trees.is_current(kind)
    command = ("sh", "-c", f"{trees.linking(kind)} && systemctl restart {unit}")
    others = Step(f"ceph: select the release for a later {kind}", On.EACH,
                  {node: (Run(("sh", "-c", trees.linking(kind))),) for node in ceph.servers
                   if node not in nodes}, "the node has none now", unless=is_current)
    return _restarts(ceph, unit, f"ceph: restart {unit} with release {release.lock().version}",
                     "the other members keep serving", dict.fromkeys(nodes, command), is_current,
                     ).then(Work((others,) if others.do else ()))


def may_stop(ceph: Topology, node: str, unless: Predicate) -> Work:
    """A step refuses at once if its first node's precondition fails, as it does after a recent restart."""
    return Work((wait_for(f"ceph: wait until the OSDs of {node} may stop", node,
                          Either((unless, health.MAY_STOP_OSDS)), RECOVERY_S,
                          why="the others must serve all data", meter=health.recovery(ceph.monitors)),))


def osds(ceph: Topology) -> Work:
    """A new manager cannot answer ``ok-to-stop`` for a while."""
    can_begin = Either((OnEvery(ceph.storage, trees.is_current("osd")),
                        Not(OnEvery(ceph.storage, health.OSDS_READY))))
    return may_stop(ceph, ceph.storage[0], can_begin).then(daemons(ceph, "osd"))


def noout(ceph: Topology, *, is_set: bool) -> Work:
    """The flag that keeps Ceph from rebuilding the data of an OSD that is slow to start."""
    verb = "set" if is_set else "unset"
    return Work((procedures.on_a_monitor(ceph, f"ceph: {verb} noout", "no data move while OSDs restart",
                                         _NOOUT if is_set else Not(_NOOUT),
                                         (command("osd", verb, "noout"),)),))


def require_release(ceph: Topology) -> Work:
    """Only once every daemon reports the new version."""
    version, done = release.lock().version, Fact(health.CLUSTER, "osd_release", desired=release.NAME)
    runs = wait_for(f"ceph: wait until every daemon reports release {version}", ceph.monitors[0],
                    Fact(health.CLUSTER, "versions", desired=(version,)), START_S,
                    why="`ceph versions` lists them")
    return Work((runs,)).then(Work((
        procedures.on_a_monitor(ceph, f"ceph: admit only OSDs of {release.NAME}", "that enables its features",
                                done, (command("osd", "require-osd-release", release.NAME),)),
        procedures.accept_clients(ceph))))


def monitor_and_manager_keys(ceph: Topology, former: Sequence[str]) -> Work:
    """Replace those whose labels are in ``former``. A monitor outside the quorum would miss the new key."""
    is_new = keys.are_gone(keys.of_kind(former, "mon").values())
    rotate = replace(procedures.on_a_monitor(
        ceph, "ceph: replace the monitors' key", f"the new one has the type {keys.STRONG}", is_new,
        (Run(("ceph", "auth", "rotate", "mon.", f"--key-type={keys.STRONG}", "-o", "/dev/null"),
             timeout_s=COMMAND_S),)),
        only_if=OnEvery(ceph.monitors, health.IN_QUORUM), refusal=_OTHERS_BACK)
    work = Work((rotate,)).then(_restarts(
        ceph, MONITORS, "ceph: restart the monitors with their new key", "the other members keep serving",
        {node: keys.renewal("mon", node) for node in ceph.monitors}, All((is_new, keys.MONITOR_HAS_KEY))))
    return work.then(_restarts(
        ceph, MANAGERS, "ceph: replace the managers' keys", f"the new ones have the type {keys.STRONG}",
        {node: keys.renewal("mgr", node) for node in ceph.monitors},
        keys.manager_has_none_of(keys.of_kind(former, "mgr").values())))


def osd_keys(ceph: Topology, node: str, working: Sequence[str], former: Sequence[str]) -> Work:
    """``working`` has the numbers of the node's OSDs. The monitors get the keys last: until then, another run
    makes new ones, and afterwards it only starts the OSDs."""
    due = {number: label for number, label in keys.of_kind(former, "osd").items() if number in working}
    are_new = keys.are_gone(due.values())
    done = FirstKnown(ceph.monitors, are_new)
    start = Step(f"ceph: start the OSDs of {node}", On.EACH,
                 {node: tuple(Unit("start", unit, START_S) for unit in _units(working))},
                 "they have their new keys", unless=All((done, health.OSDS_READY)),
                 until=Gate(health.OSDS_READY, RECOVERY_S, health.recovery(ceph.monitors)))
    if not due:
        return Work((start,))
    store, register = keys.for_osds(due)
    stop = Step(f"ceph: stop the OSDs of {node} and replace their keys", On.EACH,
                {node: (Run(("systemctl", "stop", *_units(due)), timeout_s=START_S), store)},
                f"the new ones have the type {keys.STRONG}", unless=done,
                only_if=All((Not(done), health.MAY_STOP_OSDS)), refusal=_OTHERS_BACK)
    admit = procedures.on_a_monitor(ceph, f"ceph: register the keys of the OSDs of {node}",
                                    "the former ones are then refused", are_new, (register,), stop.name)
    return may_stop(ceph, node, done).then(Work((stop, admit))).then(Work((start,)))


def _units(numbers: Iterable[str]) -> list[str]:
    return [f"ceph-osd@{number}.service" for number in numbers]


def finish(ceph: Topology) -> Work:
    """The keys of the earlier tickets are left to expire, as upstream advises."""
    tickets = procedures.on_a_monitor(
        ceph, f"ceph: issue service tickets of the type {keys.STRONG}", "a client can forge those of aes",
        keys.STRONG_TICKETS, (command("mon", "set", "auth_service_cipher", keys.STRONG),))
    prune = Step("ceph: remove what the former release needed", On.EACH,
                 dict.fromkeys(ceph.servers, (Run(("sh", "-ec", _PRUNE, "sh", release.lock().tree),
                                                  timeout_s=START_S),)),
                 "no daemon uses it", only_if=trees.is_current(*trees.KINDS), needs=(tickets.name,),
                 unless=All((Fact(trees.TREES, "installed", desired=(release.lock().tree,)),
                             Fact(trees.TREES, "hides_bcrypt", desired=False))))
    return Work((tickets, prune))
