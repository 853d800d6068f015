"""Environment: a release that is installed from a lock of wheels, into a virtual environment of its own."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from importlib.resources import files
from typing import NamedTuple

from fournines.distros.distribution import Names
from fournines.errors import FourninesError

HOME = "/opt/fournines/openstack"
PART = "part:"
"""In a release's lists of packages, a name with this prefix is a key of ``Environment.parts``."""
INSTALLER = "installer"
"""The project that unpacks the wheels on a node."""


class NotLocked(FourninesError):
    """A part has been added since the lock was written."""


class Wheel(NamedTuple):
    """One file of a package index, or of the operator's."""

    name: str
    version: str
    sha256: str
    file: str = ""
    """Its path on the workstation, if it does not come from the index."""

    def __str__(self) -> str:
        return f"{self.name}=={self.version} --hash=sha256:{self.sha256}"


@dataclass(frozen=True, slots=True)
class Part:
    """What a node installs for one service or agent. In its texts, ``{root}`` stands for the environment's
    directory, and ``{site}`` for its site-packages. Existing users and directories are left as they are."""

    projects: Names
    """The projects in the lock that it runs. Their dependencies come with them."""
    user: str = ""
    """Its system user, whose home is in /var/lib."""
    user_options: Names = ()
    """Further options of useradd."""
    directories: Names = ()
    """Further directories of that user."""
    files: Mapping[str, str] = field(default_factory=dict)
    """Texts by path. Those in ``{root}/bin`` are programs."""
    commands: tuple[Names, ...] = ()
    """What root runs last. They must be safe to repeat, and keep files in /etc that the operator may edit."""
    extends: str = ""
    """For a plugin, which has no user: the service that loads it."""

    @property
    def service(self) -> str:
        """The service that runs its code."""
        return self.extends or self.user


@dataclass(frozen=True)
class Environment:
    """Another lock, pin or part gives another directory, so a running service never sees its code change.

    A service's files name a link of its own, see ``root_of``. So it restarts only if its own code differs."""

    release: str
    """Its lock is ``RELEASE/wheels.lock`` beside this module. scripts/openstack_lock writes it."""
    python: str
    """The version of the distribution's Python."""
    glibc: int
    """The minor version of the distribution's C library."""
    series: Mapping[str, str]
    """The versions that belong to the release, of the projects that upstream's constraints leave open."""
    parts: Mapping[str, Part]
    borrowed: Mapping[str, Names]
    """The projects that do not come from the index, each with the patterns of the distribution's files that
    are linked into the environment instead."""
    pins: tuple[Wheel, ...] = ()
    """The operator's replacements for wheels of the lock."""
    library_series: Mapping[str, str] = field(default_factory=dict)
    """The first numbers of the versions of those libraries whose fixes change more than the third number."""

    def series_of(self, library: str, version: str) -> str:
        """The first numbers that this version of a library shares with its bug-fix releases: ``17.3``."""
        return self.library_series.get(library, ".".join(version.split(".")[:2]))

    @cached_property
    def _lock(self) -> str:
        path = files(__package__).joinpath(self.release, "wheels.lock")
        return path.read_text(encoding="utf-8") if path.is_file() else ""   # missing until the script has run

    @cached_property
    def root(self) -> str:
        """Its directory on the nodes."""
        return f"{self.link}-{_digest(self._lock, self.parts, self.borrowed, sorted(map(str, self.pins)))}"

    def root_of(self, service: str) -> str:
        """A link whose name covers only the service's own wheels and parts. It never changes its target,
        which is the first directory on the node that had them."""
        return self.service_roots[service]

    @cached_property
    def service_roots(self) -> Mapping[str, str]:
        """``root_of`` for every service."""
        roots = {}
        for service in dict.fromkeys(part.service for part in self.parts.values()):
            names = self.parts_of(service)
            try:
                wheels = self.wheels(names)
            except NotLocked:   # the script that writes the lock must be able to import the release
                wheels = ()
            digest = _digest([wheel.sha256 for wheel in wheels], [self.parts[name] for name in names],
                             self.python, self.borrowed)
            roots[service] = f"{self.link}-{service}-{digest}"
        return roots

    def site_of(self, service: str) -> str:
        """The site-packages below ``root_of``."""
        return self.site.replace(self.root, self.root_of(service))

    @property
    def link(self) -> str:
        """A link to the directory of the release that was installed last, for commands and probes."""
        return f"{HOME}/{self.release}"

    @property
    def site(self) -> str:
        """Its site-packages."""
        return f"{self.root}/lib/python{self.python}/site-packages"

    @property
    def pip_options(self) -> Names:
        """They select the nodes' wheels, whatever machine pip runs on."""
        platforms = (*(f"manylinux_2_{minor}" for minor in range(self.glibc, 4, -1)), "manylinux2014")
        return ("--only-binary=:all:", "--implementation=cp", f"--python-version={self.python}",
                *(f"--platform={each}_x86_64" for each in platforms))

    @cached_property
    def locked(self) -> Mapping[str, tuple[Wheel, Names]]:
        """By project: its wheel in the lock, and the projects that it needs."""
        found = {}
        for line in self._lock.splitlines():
            requirement, _, needs = line.partition("# needs ")
            if not line.startswith("#"):
                pinned, _, sha256 = requirement.strip().partition(" --hash=sha256:")
                name, _, version = pinned.partition("==")
                found[name] = Wheel(name, version, sha256), tuple(needs.split())
        return found

    def parts_of(self, service: str) -> Names:
        """The parts whose code a service may run, on any node."""
        return tuple(name for name, part in self.parts.items() if part.service == service)

    def wheels(self, parts: Iterable[str]) -> tuple[Wheel, ...]:
        """Those that a node with these parts needs. Raises ``NotLocked``."""
        left, names = [INSTALLER, *(name for part in parts for name in self.parts[part].projects)], set()
        while left:
            if (name := left.pop()) not in names and name not in self.borrowed:
                if name not in self.locked:
                    raise NotLocked(f"the lock of release {self.release} has no project {name}",
                                    hint="write it again with scripts/openstack_lock")
                names.add(name)
                left += self.locked[name][1]
        return tuple(map(self.wheel, sorted(names)))

    def wheel(self, project: str) -> Wheel:
        """The project's pin, or else its wheel in the lock."""
        return next((pin for pin in self.pins if pin.name == project), self.locked[project][0])


def _digest(*inputs: object) -> str:
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:8]


def split(names: Iterable[str]) -> tuple[Names, Names]:
    """The distribution's packages in a list, and the environment's parts."""
    names = tuple(names)
    return (tuple(name for name in names if not name.startswith(PART)),
            tuple(name.removeprefix(PART) for name in names if name.startswith(PART)))
