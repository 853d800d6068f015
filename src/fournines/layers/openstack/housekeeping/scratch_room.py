"""Checks that the scratch file systems can be mounted, and that what they hold leaves the database room."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Answers, Fact, OnEvery, Test
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import scratch, settings
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.glance import upload_room

ROOM, LOOP_DEVICES = "api.largest safe scratch in GiB", "api.loop devices"
IS_APART = "api.conversions are apart from the database"
_SEPARATE = f"give {upload_room.DATABASE} a file system of its own"


def contribute(site: Site) -> Contribution:
    """The invariants are warnings, because the cluster works until tenants use the space."""
    spec = settings.spec_of(site.cluster).scratch
    converts = any(service.name == "cinder" and service.variant for service in chosen(site.cluster))
    if spec is None:
        return _unbounded(site) if converts else Contribution()
    if spec.in_memory:
        return Contribution()
    nodes, count = site.controllers, converts + ("glance" in settings.spec_of(site.cluster).services)
    return Contribution(
        probes=(Probe(ROOM, dict.fromkeys(nodes, upload_room.request(*[scratch.HOME] * count)),
                      upload_room.parse_room),
                Probe(LOOP_DEVICES, dict.fromkeys(nodes, Run(("ls", "/dev/loop-control"))), bool)),
        checks=(precondition("api: check for loop devices", nodes, Answers(LOOP_DEVICES),
                             why="the scratch file systems are in files",
                             refusal="run modprobe loop. In a container, write in_memory: true in scratch"),),
        invariants=(Invariant("full scratch file systems leave room for the database",
                              OnEvery(nodes, Fact(ROOM, "", Test.GE, spec.size_gib)),
                              f"lower size_gib under scratch of layer api, free some space, or {_SEPARATE}",
                              Severity.WARNING),))


def _is_apart(reply: JsonValue) -> bool:
    return upload_room.parse_room(reply) == settings.MOST_IMAGE_GIB


def _unbounded(site: Site) -> Contribution:
    own = [item for option in site.cluster.config if option.name == "image_conversion_dir"
           for item in option.value.items]
    request = upload_room.request(*(own or [scratch.directory(site.cluster, "cinder")]))
    return Contribution(
        probes=(Probe(IS_APART, dict.fromkeys(site.controllers, request), _is_apart),),
        invariants=(Invariant("Cinder's conversions cannot fill the database's file system",
                              OnEvery(site.controllers, Fact(IS_APART)),
                              f"write scratch: {{}} in layer api, or {_SEPARATE}", Severity.WARNING),))
