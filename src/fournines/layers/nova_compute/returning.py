"""The steps on a compute that returns from its repair. It may have kept running while it was cut off."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.check import Described
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Fact, Not, OnAny, Predicate
from fournines.blueprint.requests import JsonValue, Run, Unit
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import health
from fournines.layers.nova_compute.restore import domains

PROBE = "compute.rbd_users"
_STOP_S, _START_S = 300.0, 600.0
_DESTROY = ("for domain in $(virsh list --uuid); do "
            "if virsh dumpxml $domain | grep -q \"protocol='rbd'\"; then virsh destroy $domain; fi; done")


def has_no_rbd_user(node: str) -> Predicate:
    """No QEMU on the node has a disk in Ceph open."""
    return OnAny((node,), Described(Fact(PROBE, desired=0), "no QEMU uses Ceph", "a QEMU still uses Ceph"))


def end_rbd_users(node: str, admitted: Predicate) -> Work:
    """nova-compute stops too, so that it neither starts a server nor records one as stopped by its owner."""
    def count(reply: JsonValue) -> int:
        with replies.or_unreadable("not a list of domains"):
            found = domains.parse(node, replies.stdout(reply))
        return sum(domain.runs and domain.uses_rbd for domain in found)

    requests = (Unit("stop", health.NOVA_UNIT, _STOP_S), Run(("sh", "-c", _DESTROY), timeout_s=_STOP_S))
    step = Step("compute: stop nova-compute and every QEMU that uses Ceph", On.EACH, {node: requests},
                "they have lost their disks, and an evacuated one must not get them back", unless=admitted,
                only_if=Not(admitted), until=Gate(has_no_rbd_user(node), _STOP_S),
                refusal="Ceph's monitors must answer; see fournines status")
    listing = Run(domains.COMMAND, stdin=domains.source(), timeout_s=60.0)
    return Work((step,), (Probe(PROBE, {node: listing}, count),))


def start_nova(site: Site, node: str, is_cleaned_up: Predicate) -> Work:
    """At its start it removes its copies of the evacuated servers, and starts the others that ran."""
    ready = All((Fact(health.NOVA), is_cleaned_up, health.hypervisor_up(site)))
    return Work((Step("compute: restart nova-compute", On.EACH,
                      {node: (Unit("restart", health.NOVA_UNIT, _STOP_S),)},
                      "it then removes its copies of the evacuated servers", unless=ready,
                      until=Gate(ready, _START_S)),))
