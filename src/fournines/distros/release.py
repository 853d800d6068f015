"""Release: one release of OpenStack, as it is installed on a node."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TypeAlias

from fournines.distros.distribution import Names, Patch
from fournines.distros.environment import Environment, Wheel

_SYSTEM_PROGRAMS = "/usr/bin"

Options: TypeAlias = Mapping[tuple[str, str], str]
"""Values by section and name."""


@dataclass(frozen=True, slots=True)
class Release:
    """Layers read it as ``site.release``. services.py adds what concerns one service."""

    name: str
    """The value of ``release`` in a cluster file: ``2025.1``."""
    options: str
    """The list in options.json against which ``config`` is checked: ``Epoxy``."""
    oslo_messaging: tuple[int, int]
    """The version of oslo.messaging."""
    services: Mapping[str, Names] = field(default_factory=dict)
    """The supported services, each with the packages to install for it. A variant is ``service.layer``."""
    packages: Mapping[str, Names] = field(default_factory=dict)
    """The packages to install for its other parts, such as the agents of a compute."""
    wsgi: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """For each WSGI application, the options with which uWSGI loads it."""
    paths: Mapping[str, str] = field(default_factory=dict)
    """The data files that services need, and the programs that are not in ``programs``."""
    programs: str = _SYSTEM_PROGRAMS
    """The directory of its programs."""
    python: tuple[str, ...] = ("python3", "-I", "-S")
    """The interpreter of node scripts that need its Python packages. They look in the system's last."""
    aliases: Names = ()
    """Other accepted names."""
    upgrades_from: Mapping[str, Names] = field(default_factory=dict)
    """For each earlier release, the services whose databases it can migrate in one run."""
    unsupported_layers: Mapping[str, str] = field(default_factory=dict)
    """Layers that a cluster file may not name, each with the reason."""
    successors: Mapping[str, str] = field(default_factory=dict)
    """The layer to use instead of an unsupported one, if there is one."""
    backend_tls: bool = True
    """Whether TLS can go beyond the API endpoints."""
    purges: bool = True
    """Whether a timer purges deleted rows."""
    patches: frozenset[Patch] = frozenset()
    environment: Environment | None = None
    """How it is installed, unless the distribution packages it. The lists of packages name its parts."""
    pinned: Callable[[tuple[Wheel, ...]], Release] | None = None
    """With ``environment``: the release with these wheels in place of the lock's."""
    settings: Mapping[str, Options] = field(default_factory=dict)
    """By configuration file, the options that it needs besides those of the layers."""
    renamed: Options = field(default_factory=dict)
    """The new names of options that the layers write in the files of ``settings``. Empty if one is gone."""
    rootwrap: Mapping[str, str] = field(default_factory=dict)
    """With ``environment``: the configuration files whose daemons use rootwrap, each with its project."""
    default_policies: str = ""
    """The pattern of the files in which its packages spell out the default policies."""
    later_revisions: Names = ()
    """The Alembic revisions that an upgrade which was rolled back leaves. This release works with them."""

    company_logins: bool = False
    """Whether Keystone is offered with LDAP domains and OpenID Connect."""
    sets_bfd: bool = False
    """Whether Neutron has options for the BFD sessions between OVN's chassis."""
    cannot_return: Names = ()
    """The services with ``can_return`` that write, in this release, what the one before cannot read."""
    broken_checks: Names = ()
    """The services whose ``upgrade check`` crashes whatever the configuration. An upgrade leaves it out."""
    further_auth_methods: Names = ()
    """What follows application_credential in the default of Keystone's ``[auth] methods``."""
    compute_variables: Names = ()
    """NAME=VALUE, for the environment of nova-compute."""
    own_logs: Names = ()
    """With ``environment``: the services that do not use oslo.log. Fournines leaves their logs alone."""

    @property
    def projects(self) -> Names:
        """The names of its services, without their variants."""
        return tuple(dict.fromkeys(key.partition(".")[0] for key in self.services))

    def unit_settings_of(self, service: str) -> Mapping[str, str]:
        """For the section Service of its units, so that a daemon finds the helpers of its own version."""
        search_path = f"{self._programs_of(service)}:/usr/sbin:/usr/bin"
        return {"ExecSearchPath": search_path} if self.environment else {}

    def program(self, name: str) -> str:
        """The path of one of its programs, such as ``nova-conductor``. Its name begins with its service."""
        return self.paths.get(name, f"{self._programs_of(name.partition('-')[0])}/{name}")

    def _programs_of(self, service: str) -> str:
        if self.environment is None:
            return self.programs
        return f"{self.environment.service_roots.get(service, self.environment.link)}/bin"

    def command(self, program: str, *arguments: str) -> tuple[str, ...]:
        """A manage command, or a script that runs some. It finds this release's programs by their names."""
        programs = f"{self.environment.link}/bin" if self.environment else self.programs
        search = ("/usr/bin/env", f"PATH={programs}:/usr/sbin:/usr/bin")
        return (*(() if self.programs == _SYSTEM_PROGRAMS else search), self.paths.get(program, program),
                *arguments)
