"""Shut a compute's guests down with it, and start them again.

libvirt-guests does the first. nova-compute stops before it, so Nova's records still say that the guests run.
It therefore starts them when it starts, one after the other.
"""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import replies
from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, Not
from fournines.blueprint.requests import JsonValue, ReadFile, RemoveFile, Run, Unit, UnitFacts
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Gate, Meter, On, Remaining, Step, files_of, start_of
from fournines.cluster.topology import COMPUTE
from fournines.formats import environment, systemd
from fournines.layers.common.layer import Site
from fournines.layers.common.retired_units import parse_running
from fournines.layers.nova_compute import health
from fournines.layers.nova_compute.restore import domains

UNIT = "libvirt-guests.service"
RECORD = "/var/lib/fournines/guests-to-start"
DOMAINS, RECORDED = "compute.domains", "compute.guests_to_start"
SHUTDOWN_S = 300
_UNIT_STARTS, _NOVA_LEFT = "compute.libvirt_guests", "compute.nova_may_run"
_ALL_AT_ONCE = 10_000   # otherwise guests that ignore the power button would use up the others' time
_STOP_S, _START_S = 900.0, 600.0
# What a guest's disks and ports need stops after it.
_NEEDS = ("network-online.target remote-fs.target libvirtd.service fournines-ovn-chassis.service "
          "ovn-controller.service iscsid.service open-iscsi.service multipathd.service ceph.target")
_WRITE_RECORD = 'virsh list --uuid --state-running >"$0.new" && sync "$0.new" && mv "$0.new" "$0"'
_FOR_EACH = 'for guest in $(virsh list --uuid $1); do virsh "$0" "$guest"; done'


def contribution(site: Site, nodes: tuple[str, ...]) -> Contribution:
    """The unit is no ``Service``, because a restart would shut the guests down. It reads its file then."""
    settings = environment.document({"ON_BOOT": "ignore", "ON_SHUTDOWN": "shutdown",
                                     "SHUTDOWN_TIMEOUT": SHUTDOWN_S, "PARALLEL_SHUTDOWN": _ALL_AT_ONCE})
    layout = site.distribution.layout
    order = systemd.document({"Unit": {"After": f"{_NEEDS} {layout.openvswitch_unit}"}})
    files = (NodeFile(f"{layout.environment_files}/libvirt-guests", environment.emit(settings).encode()),
             NodeFile(f"/etc/systemd/system/{UNIT}.d/fournines.conf", systemd.emit(order).encode()))
    starting = (Unit("enable", UNIT), Unit("daemon-reload"), Unit("start", UNIT))
    step = Step(f"compute: enable {UNIT}", On.EACH, dict.fromkeys(nodes, starting),
                "it shuts the guests down when the node powers off", unless=Fact(_UNIT_STARTS),
                needs=(files_of("compute"), start_of("compute", health.LIBVIRT_UNIT)))
    return Contribution(files=dict.fromkeys(nodes, files), steps=(step,), probes=(
        Probe(_UNIT_STARTS, dict.fromkeys(nodes, UnitFacts((UNIT,))), _is_armed),))


def _is_armed(reply: JsonValue) -> bool:
    unit = replies.unit(reply)
    return unit.active == "active" and unit.enabled == "enabled"


def probes(nodes: Iterable[str]) -> tuple[Probe, Probe]:
    """``DOMAINS``, and ``RECORDED``: the IDs of the guests that ran at the shutdown, or False."""
    names = tuple(nodes)
    listing = Run(domains.COMMAND, stdin=domains.source(), timeout_s=60.0)
    return (Probe(DOMAINS, dict.fromkeys(names, listing), _parse_domains),
            Probe(RECORDED, dict.fromkeys(names, ReadFile(RECORD)), _parse_record))


def _parse_domains(reply: JsonValue) -> tuple[domains.Domain, ...]:
    with replies.or_unreadable("not a list of domains"):
        return domains.parse("", replies.stdout(reply))


@replies.file
def _parse_record(content: bytes | None) -> frozenset[str] | bool:
    return content is not None and frozenset(content.decode().split())


def running(snapshot: Snapshot, node: str) -> list[domains.Domain]:
    """The node's guests that run or are paused."""
    found = snapshot.value(node, DOMAINS)
    return [each for each in found if each.runs] if isinstance(found, tuple) else []


def not_started(snapshot: Snapshot, node: str) -> list[domains.Domain]:
    """The node's guests that ran at the shutdown, and are off."""
    found, recorded = snapshot.value(node, DOMAINS), snapshot.value(node, RECORDED)
    if not isinstance(found, tuple) or not isinstance(recorded, frozenset):
        return []
    return [each for each in found if each.uuid in recorded and not each.runs]


def _count_running(found: tuple[domains.Domain, ...], _node: str) -> str:
    count = sum(each.runs for each in found)
    return f"guests that run: {count}" if count else ""


_NONE_RUNS = Check(DOMAINS, tuple, "no guest runs", _count_running)
_NO_RECORD = Fact(RECORDED, desired=False)


def _nova_left(node: str) -> Probe:
    return Probe(_NOVA_LEFT, {node: UnitFacts((health.NOVA_UNIT,))}, parse_running)


def shut_down(site: Site, node: str) -> Work:
    """nova-compute is disabled, so that no guest starts before its disks are back."""
    if not site.cluster.node(node).has(COMPUTE):
        return Work()
    stopping = (Unit("disable", health.NOVA_UNIT), Unit("daemon-reload"),
                Unit("stop", health.NOVA_UNIT, _STOP_S))
    stop_nova = Step("compute: stop and disable nova-compute", On.EACH, {node: stopping},
                     "Nova would record the guests as stopped", unless=Fact(_NOVA_LEFT, desired=()))
    record = Step("compute: list the running guests", On.EACH,
                  {node: (Run(("sh", "-c", _WRITE_RECORD, RECORD)),)}, "start checks that they run again",
                  unless=Not(_NO_RECORD), needs=(stop_nova.name,))
    asking = (Run(("sh", "-c", _FOR_EACH, "resume", "--state-paused"), timeout_s=_STOP_S),
              Unit("start", UNIT), Unit("stop", UNIT, _STOP_S))
    ask = Step("compute: shut the guests down", On.EACH, {node: asking},
               f"they get the power button, and {SHUTDOWN_S} s", unless=_NONE_RUNS, needs=(record.name,))
    return Work((stop_nova, record, ask), (*probes((node,)), _nova_left(node)))


def power_off(nodes: tuple[str, ...]) -> Work:
    """End the guests that have ignored the power button."""
    destroy = Run(("sh", "-c", _FOR_EACH, "destroy", ""), timeout_s=_STOP_S, check=False)
    return Work((Step("compute: power off the other guests", On.EACH, dict.fromkeys(nodes, (destroy,)),
                      "their disks are about to go away", unless=_NONE_RUNS, until=Gate(_NONE_RUNS, 60.0)),),
                probes(nodes))


def _left(snapshot: Snapshot, node: str) -> Remaining | None:
    found = snapshot.value(node, DOMAINS)
    if not isinstance(found, tuple):
        return None
    count = sum(not each.runs for each in found)
    return Remaining(count, f"guests that are off: {count:,}")


def start(site: Site, node: str) -> Work:
    """nova-compute sends its first heartbeat once it has started the guests."""
    if not site.cluster.node(node).has(COMPUTE):
        return Work()
    listing, _ = probes((node,))
    ready = All((Fact(health.NOVA), health.hypervisor_up(site)))
    starting = (Unit("start", UNIT), Unit("enable", health.NOVA_UNIT), Unit("daemon-reload"),
                Unit("start", health.NOVA_UNIT, _START_S))
    return Work((Step("compute: start nova-compute", On.EACH, {node: starting},
                      "it starts the guests that ran", until=Gate(ready, _START_S, Meter(listing, _left))),),
                (listing,))


def forget(nodes: tuple[str, ...]) -> Work:
    """Once ``not_started`` has been reported."""
    return Work((Step("compute: remove the list of guests", On.EACH,
                      dict.fromkeys(nodes, (RemoveFile(RECORD),)), "they have been started",
                      unless=_NO_RECORD),), probes(nodes))
