"""The Keystone records that the services need: the administrator, service users and the catalog.

``node/identity_records.py`` creates them from one node. The description of the service project holds a digest
of the last applied records, so a plan detects a changed password without reading it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping, Sequence

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.predicate import All, Fact, Not, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run
from fournines.cluster.rotation import Login, Stage
from fournines.cluster.topology import Node
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import AgentUser, ApiService, Domain
from fournines.layers.openstack.services import barbican, chosen
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE

SCRIPT = "/usr/lib/fournines/identity_records.py"
FACTS = "api.records"
ADMIN, ADMIN_PROJECT, ADMIN_SECRET = "admin", "admin", "api.admin"
OWN_USER, OWN_SECRET = oslo.OWN_USER, "api.fournines"
"""The user with which Fournines reads and changes the cloud. It has the role admin in ``ADMIN_PROJECT``."""
DRILL_USER, DRILL_PROJECT, DRILL_SECRET = oslo.DRILL_USER, "drills", "api.drills"
"""The unprivileged user of drills, ``verify`` and synthetic checks."""
INTERFACES = ("admin", "internal", "public")
# With Keystone's [security_compliance], anyone could otherwise lock a service out by sending wrong passwords.
_EXEMPTIONS = ("ignore_change_password_upon_first_use", "ignore_lockout_failure_attempts",
               "ignore_password_expiry", "ignore_user_inactivity")

SECRETS = tuple(SecretNeed(name, SecretKind.PASSWORD) for name in (ADMIN_SECRET, DRILL_SECRET, OWN_SECRET))


def own_login(site: Site) -> Login:
    """Fournines's user. A rotation changes its name too."""
    return site.login(OWN_USER, OWN_SECRET)


def privileged_login(site: Site) -> dict[str, JsonValue]:
    """How a script gets the role admin: as ``own``, or as the administrator if Keystone refuses that.

    A cluster of an earlier version has no such user before its next apply, and its scripts ignore ``own``."""
    own = own_login(site)
    return {"user": ADMIN, "project": ADMIN_PROJECT, "password": site.secret(ADMIN_SECRET),
            "own": {"user": own.user, "password": own.password}}


def facts_request(site: Site) -> Run:
    """Query the records and schemas. The script reads the services' configuration, so no secret is sent."""
    databases = (":".join((database.package or service.user, database.revisions, service.config,
                           database.section, database.name))
                 for service in chosen(site.cluster) for database in service.databases)
    return Run((*site.release.python, SCRIPT, "facts", *databases), timeout_s=15.0)


def bootstrap_request(site: Site, node: Node, *, administrator: bool = False) -> Run:
    """``keystone-manage bootstrap``, which idempotently creates Keystone's endpoints, and Fournines's user or
    the administrator. It resets that user's password.

    It needs only the node's own database member, not a running Keystone. The password is in the environment.
    """
    spec = settings.spec_of(site.cluster)
    login = Login(ADMIN, site.secret(ADMIN_SECRET)) if administrator else own_login(site)
    argv = ("keystone-manage", "bootstrap", "--bootstrap-username", login.user,
            "--bootstrap-project-name", ADMIN_PROJECT, "--bootstrap-region-id", spec.region,
            *(word for interface in INTERFACES
              for word in (f"--bootstrap-{interface}-url", KEYSTONE.url(site, interface))))
    secrets = {"OS_BOOTSTRAP_PASSWORD": login.password,
               **settings.own_database(site, KEYSTONE.sql_account, node)}
    if not administrator:   # the user gets its exemptions only after its first login
        secrets["OS_SECURITY_COMPLIANCE__CHANGE_PASSWORD_UPON_FIRST_USE"] = "false"  # noqa: S105
    return Run(site.release.command(*argv), env=secrets, user="keystone", timeout_s=300.0)


def apply_request(site: Site, node: Node) -> Run:
    """Create all other records through this node's Keystone."""
    own = own_login(site)
    desired = {**_desired(site), "mark": mark(site), "url": f"{KEYSTONE.member_url(site, node)}/v3",
               "admin": {"user": own.user, "project": ADMIN_PROJECT, "password": own.password},
               "successors": _successors(site), "retired": _retired(site)}
    return Run((*NODE_PYTHON, SCRIPT, "apply"), stdin=json.dumps(desired), timeout_s=300.0)


def check_urls(site: Site, node: Node) -> dict[str, str]:
    """The URL of each service's synthetic check on this node."""
    return {service.name: f"{service.member_url(site, node)}{service.synthetic_path}"
            for service in chosen(site.cluster) if service.synthetic_path}


def headers(site: Site) -> dict[str, dict[str, str]]:
    """The extra HTTP headers of those requests, for the services that need any."""
    return {service.name: dict(service.headers) for service in chosen(site.cluster) if service.headers}


def mark(site: Site, *, former: bool = False, hardened: bool = True) -> str:
    """The service project's description when all records exist. The digest reveals no password."""
    desired = _desired(site, former, hardened and not former)
    digest = hashlib.sha256(json.dumps(desired, sort_keys=True).encode()).hexdigest()[:16]
    return f"Accounts of the services, made by Fournines ({digest})"


def bootstrapped(site: Site) -> Predicate:
    """Keystone's endpoints point to the VIP. The bootstrap also creates the region, which must exist before
    other services' endpoints."""
    return All(_endpoints(site, KEYSTONE))


def complete(site: Site, *, former: bool = False, hardened: bool = True) -> Predicate:
    """All other records were applied with the current settings, and still exist. With ``former``, by a
    version in which Fournines had no user of its own. Without ``hardened``, by one that gave the users no
    exemptions, and the computes no users of their own."""
    users = dict.fromkeys(user["name"] for user in _users(site, former, hardened and not former))
    return All((Fact(FACTS, "mark", desired=mark(site, former=former, hardened=hardened)),
                *(Fact(FACTS, "users", Test.HAS, user) for user in users),
                *(Not(Fact(FACTS, "users", Test.HAS, user)) for user in _retired(site)),
                *(Fact(FACTS, "users", Test.HAS, f"{domain.administrator}@{domain.name}")
                  for domain in _domains(site)),
                *(fact for service in _catalog(site) for fact in _endpoints(site, service))))


def _catalog(site: Site) -> list[ApiService]:
    """Without Keystone's entry, which the bootstrap creates."""
    return [entry for service in chosen(site.cluster) if service.name != KEYSTONE.name
            for entry in service.catalog()]


def _domains(site: Site) -> list[Domain]:
    return [service.domain for service in chosen(site.cluster) if service.domain]


def _endpoints(site: Site, service: ApiService) -> tuple[Fact, ...]:
    if service.endpoint is None:
        return ()
    kind, region = service.endpoint.type, settings.spec_of(site.cluster).region
    return tuple(Fact(FACTS, "endpoints", Test.HAS, f"{kind} {each} {region} {service.url(site, each)}")
                 for each in INTERFACES)


def _desired(site: Site, former: bool = False, hardened: bool = True) -> Mapping[str, JsonValue]:
    users = _users(site, former, hardened)
    admin: JsonValue = {"user": ADMIN, "project": ADMIN_PROJECT, "password": site.secret(ADMIN_SECRET)}
    domains: list[JsonValue] = [
        {"name": each.name, "user": each.administrator, "password": site.secret(each.secret),
         "roles": [*each.roles]} for each in _domains(site)]
    return {
        **({"admin": admin} if former else {}),
        **({"user_options": dict.fromkeys(_EXEMPTIONS, True)} if hardened else {}),
        "region": settings.spec_of(site.cluster).region,
        "roles": [*dict.fromkeys(user["role"] for user in users)],
        "projects": [settings.SERVICE_PROJECT, DRILL_PROJECT, *(() if former else (ADMIN_PROJECT,))],
        "users": [dict(user) for user in users],
        "services": [{"type": service.endpoint.type, "name": service.name, "url": service.url(site),
                      "description": service.endpoint.description, **_public_url(site, service)}
                     for service in _catalog(site) if service.endpoint],
        **({"domains": domains} if domains else {}),
    }


def _public_url(site: Site, service: ApiService) -> dict[str, str]:
    public = service.url(site, "public")
    return {"public_url": public} if public != service.url(site) else {}


def rotated_users(site: Site) -> dict[str, str]:
    """The users that a rotation covers, by the name of their password."""
    return {**{each.identity_secret: each.user for each in chosen(site.cluster)
               if each.identity_secret and not each.keeps_user},
            **{user.secret: user.name for user in _agent_users(site)}, OWN_SECRET: OWN_USER}


def _agent_users(site: Site) -> list[AgentUser]:
    return [service.agent_user for service in chosen(site.cluster) if service.agent_user]


def _successors(site: Site) -> dict[str, str]:
    """In the first stage of a rotation, the new user for each old one."""
    rotation = site.rotation
    return {rotation.user(user, secret): new.user for secret, user in rotated_users(site).items()
            if rotation.stage is Stage.CREATE and (new := rotation.second(user, secret))}


def _retired(site: Site) -> list[str]:
    """In the last stage of a rotation, the old users."""
    return [old for secret, user in rotated_users(site).items()
            if (old := site.rotation.retired(user, secret))]


def _users(site: Site, former: bool, hardened: bool) -> list[Mapping[str, str]]:
    """Service users get the role service, which lets them validate tokens, unless their service needs more.
    The drill user is a plain member."""
    has_keys = hardened and barbican.SERVICE.name in settings.spec_of(site.cluster).services
    mover = (barbican.READER_ROLE,) if has_keys else ()
    users: list[Mapping[str, str]] = []

    def add(user: str, secret: str, project: str, roles: Sequence[str]) -> None:
        for login in site.logins(user, secret):
            for role in roles:
                users.append({"name": login.user, "password": login.password,
                              "project": project, "role": role})

    for service in chosen(site.cluster):
        if service.identity_secret:
            roles = [service.role]
            if service.administrator:
                roles.append("admin")
            if service.moves_instances:
                roles += mover
            add(service.user, service.identity_secret, settings.SERVICE_PROJECT, roles)
    if hardened:
        for agent in _agent_users(site):
            add(agent.name, agent.secret, settings.SERVICE_PROJECT, agent.roles)
    users.append({"name": DRILL_USER, "password": site.secret(DRILL_SECRET),
                  "project": DRILL_PROJECT, "role": "member"})
    if not former:
        add(OWN_USER, OWN_SECRET, ADMIN_PROJECT, ("admin", *mover))
    return users
