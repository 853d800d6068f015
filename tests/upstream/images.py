"""Builds and caches the sandbox's files for each locked release. As a program, it does so ahead of the tests.

The lower layer is a lab image with few packages: the nodes' Debian, and the lock's wheels, installed as on a
node. The upper layer has the databases, made by the migrations that ``apply`` runs.
"""

from __future__ import annotations

import hashlib
import json
import sys
from dataclasses import replace
from pathlib import Path
from platform import freedesktop_os_release

from fournines.distros import PLATFORMS, Platform
from fournines.engine.environment import wheels
from fournines.lab.events import Event
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.recipe import Recipe, recipe_for
from fournines.lab.requirements import findings
from fournines.layers.openstack.services import SERVICES, masakari, neutron
from upstream.sandbox import PASSWORD, started

LOCKED = {each.release.name: each for each in PLATFORMS if each.release.environment}
_PACKAGES = ("mariadb-server", "ovn-central", "python3", "python3-certifi", "python3-jsonpath-rw",
             "python3-ldap", "python3-libvirt", "python3-openvswitch", "python3-pymysql",
             "python3-simplegeneric", "uwsgi-plugin-python3")
_PARTS = ("aodh", "barbican", "ceilometer", "cinder", "designate", "glance", "heat", "keystone", "masakari",
          "neutron", "nova", "octavia", "placement", "swift-proxy")
_SERVICES = tuple(service for service in SERVICES if service.name in _PARTS and service.databases)
_MIGRATIONS = tuple(run for service in _SERVICES for each in service.databases for run in each.migrate)


def obstacle() -> str:
    """Why this machine cannot build or run a sandbox, or an empty string. It needs what a lab needs."""
    if sys.platform != "linux" or freedesktop_os_release().get("ID") != "debian":
        return "this is not Debian"
    return "; ".join(finding.summary for finding in findings())


def layers_of(platform: Platform) -> tuple[Path, Path]:
    """The two layers, the upper one first. They are built unless they are cached."""
    cache = wheels.cache().with_name("upstream-tests") / platform.release.name
    recipe = _recipe(platform)
    software = builder.root_of(builder.ensure(cache / "software", recipe, _say))
    inputs = json.dumps([recipe.key, _configuration(), _accounts(), [run.argv for run in _MIGRATIONS]])
    name = hashlib.sha256(inputs.encode()).hexdigest()[:16]
    databases = builder.cached(cache / "databases" / name,
                               lambda directory: _migrate(platform, software, directory), _say)
    return builder.root_of(databases), software


def _recipe(platform: Platform) -> Recipe:
    distro, environment = platform.distro, platform.release.environment
    assert environment
    return replace(recipe_for(distro, archives(distro.codename)), packages=_PACKAGES, unwanted=(), files=(),
                   environment=environment.root, parts=(*_PARTS, "gnocchi"))   # its schema needs Ceph


def _configuration() -> dict[str, str]:
    """By path: the least with which each service finds its databases. Its messages stay in its process."""
    files = {neutron.ML2: ""}
    for service in _SERVICES:
        sections = {"DEFAULT": f"transport_url = fake://{service.name}:{PASSWORD}@127.0.0.1:5672/"}
        for database in service.databases:
            if not database.owner:
                url = f"mysql+pymysql://{database.name}:{PASSWORD}@127.0.0.1:3306/{database.name}"
                sections[database.section] = f"connection = {url}?charset=utf8"
        files[service.config] = "".join(f"[{name}]\n{line}\n" for name, line in sections.items())
    files[masakari.CONFIG] += "[taskflow]\nconnection =\n"
    files["/etc/masakari/masakari-manage.conf"] = files[masakari.CONFIG]
    return files


def _accounts() -> list[str]:
    statements = []
    for account in (database.account for service in _SERVICES for database in service.databases):
        statements += [f"CREATE DATABASE {account.database} CHARACTER SET utf8mb3",
                       f"GRANT ALL ON {account.database}.* TO {account.user} IDENTIFIED BY '{PASSWORD}'"]
    return statements


def _migrate(platform: Platform, software: Path, directory: Path) -> None:
    with started(platform.release, (software,), keep=builder.root_of(directory)) as sandbox:
        for path, text in _configuration().items():
            sandbox.write(path, text)
        for statement in _accounts():
            sandbox.sql(statement)
        for run in _MIGRATIONS:
            _say(Event(platform.release.name, " ".join(run.argv)[:60]))
            sandbox.run(*run.argv, user=run.user)
        sandbox.run("mariadb-admin", "shutdown")   # it returns when the server has removed its PID file


def _say(event: Event) -> None:
    if not event.detail:
        print(f"upstream tests: {event.about}: {event.message}", file=sys.stderr)


if __name__ == "__main__":
    if not obstacle():
        for locked in LOCKED.values():
            layers_of(locked)
