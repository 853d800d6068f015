"""The options, policies and certificates that ``check`` would refuse.

``check`` examines them only in a file whose addresses and disks are complete, and an imported file often has
TODO there. A password in an option must be left out even then.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from fournines.cluster.config.combinations import combination_errors
from fournines.cluster.config.names import name_warnings, structure_errors
from fournines.cluster.config.policies import read_policies
from fournines.cluster.config.rules import config_errors
from fournines.cluster.config.types import value_warnings
from fournines.cluster.config.values import parse_value
from fournines.cluster.document import Problem
from fournines.cluster.notation import Wrong
from fournines.cluster.tls import own
from fournines.cluster.tls.settings import CertificateFiles, Tls
from fournines.cluster.topology import Cluster, Node, Recovery, ServiceOption, Vip
from fournines.distros import distros_with
from fournines.inventory.deployment import ipv4
from fournines.inventory.writer import Key, Outline
from fournines.layers.openstack.spec import ApiSpec


def refused_settings(outline: Outline, directory: Path) -> list[Problem]:
    """Their problems, and values that the service would refuse. ``directory`` is the cluster file's."""
    settings = outline.settings
    problems: list[Problem] = []
    nodes = tuple(Node(node["name"], {}, roles=tuple(node["roles"]),
                       config=tuple(_options(node, ("nodes", index), problems)))
                  for index, node in enumerate(settings["nodes"]))
    vips = {name: Vip(name, address, "", vip.get("fqdn", "")) for name, vip in settings["vips"].items()
            if (address := ipv4(vip["address"]))}
    certificates = {name: CertificateFiles(files["certificate"], files["key"], files.get("ca", ""))
                    for name, files in settings["tls"].items() if vips.keys() == settings["vips"].keys()}
    release = str(settings["release"])
    cluster = Cluster(settings["cluster"], release, distros_with(release)[0].name, Recovery(0), {}, vips,
                      nodes,
                      {"api": ApiSpec(tuple(settings["layers"]["api"]["services"]), notifications=True),
                       "loadbalancer": None}, tls=Tls(own=certificates),
                      config=tuple(_options(settings, (), problems)))
    return [*problems, *config_errors(cluster), *value_warnings(cluster), *structure_errors(cluster),
            *combination_errors(cluster), *name_warnings(cluster), *own.errors(cluster, directory),
            *read_policies(cluster, settings.get("policies", {}), directory)[1]]


def _options(owner: Mapping[str, Any], above: Key, problems: list[Problem]) -> Iterator[ServiceOption]:
    for service, sections in owner.get("config", {}).items():
        for section, options in sections.items():
            for name, value in options.items():
                try:
                    yield ServiceOption(service, section, name, parse_value(value))
                except Wrong as wrong:
                    problems.append(Problem((*above, "config", service, section, name),
                                            f"{name} {wrong.what}",
                                            wrong.instead))
