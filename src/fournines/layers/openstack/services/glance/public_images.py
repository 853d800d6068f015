"""The public images of the cluster file. ``node/public_image.py`` creates one on a controller."""

from __future__ import annotations

import json
from urllib.parse import urlsplit

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import All, Answers, Fact, FirstKnown, Test
from fournines.blueprint.requests import JsonValue, Request, Run, SendFile
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step, restart_of
from fournines.cluster.topology import Node
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import active_passive, cloud, procedures, settings
from fournines.layers.openstack.service import Registry
from fournines.layers.openstack.services.glance import SERVICE as GLANCE
from fournines.layers.openstack.specs.offerings import Image, property_text

PROBE = "api.public images"
_DIRECTORY = "/var/lib/fournines/image"
_LIST = Registry(PROBE, "/v2/images?visibility=public&limit=1000", "images", ("name",))
_NOT_TEXT = ("min_disk", "min_ram", "protected")
_CREATED_S, _SEEN_S = 4 * 3600.0, 120.0


def parse_names(reply: JsonValue) -> tuple[str, ...]:
    """The names of the public images."""
    return tuple(sorted(name for name, in cloud.rows(reply) if name))


def _requests(site: Site, node: Node, name: str, image: Image) -> tuple[Request, ...]:
    cluster = site.cluster
    host = cluster.specs.host
    is_direct = urlsplit(image.url).hostname in host.no_proxy
    properties = {key: value if key in _NOT_TEXT else property_text(value)
                  for key, value in image.properties.items()}
    arguments = {
        "login": cloud.login(site, node), "url": f"{GLANCE.member_url(site, node)}/v2/images",
        "directory": _DIRECTORY, "source": image.url, "checksum": image.checksum, "format": image.format,
        "proxy": "" if is_direct else host.proxy,
        # Ceph clones only raw images.
        "image": {**properties, "name": name, "container_format": "bare",
                  "disk_format": "raw" if "ceph" in cluster.layers else image.format}}
    return (Run(("rm", "-rf", _DIRECTORY), timeout_s=_SEEN_S), Run(("mkdir", "-p", "-m700", _DIRECTORY)),
            *((SendFile(image.path, _DIRECTORY),) if image.path else ()),
            *run_once("openstack", "public_image.py", stdin=json.dumps(arguments),
                      timeout_s=_CREATED_S))


def contribute(site: Site) -> Contribution:
    """The steps run alone, because they share a directory and a restart would cut an upload. No other step
    needs them, so a wrong URL holds up nothing."""
    images, nodes = settings.spec_of(site.cluster).images, site.cluster.controllers
    if not images:
        return Contribution()
    glance = active_passive.resource(GLANCE) if settings.is_active_passive(site.cluster) else GLANCE.unit
    exists = {name: FirstKnown(site.controllers, Fact(PROBE, test=Test.HAS, desired=name)) for name in images}
    return Contribution(
        probes=(Probe(PROBE, {node.name: cloud.list_request(site, node, GLANCE, _LIST) for node in nodes},
                      parse_names, costly=True),),
        steps=tuple(Step(f"api: create the image {name}", On.FIRST,
                         {node.name: _requests(site, node, name, image) for node in nodes},
                         "tenants boot instances from it", unless=exists[name], only_if=Answers(PROBE),
                         refusal="Glance must respond on that node", until=Gate(exists[name], _SEEN_S),
                         needs=(procedures.RECORD, restart_of("api", glance)), alone=True, trailing=True)
                    for name, image in images.items()),
        invariants=(Invariant("Glance has the images of the cluster file", All(tuple(exists.values())),
                              "run fournines apply", Severity.WARNING),))
