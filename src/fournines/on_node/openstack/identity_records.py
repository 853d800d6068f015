#!/usr/bin/python3
"""Read and create Keystone's records, and read the services' schema revisions.

    identity_records.py facts PACKAGE:MIGRATIONS:CONFIG...   query the databases as root; print JSON
    identity_records.py apply                                create the records given as JSON on stdin

``apply`` is idempotent. It does not change correct records, and does not reset a working password, which
would revoke the user's tokens.

Installed on controllers as /usr/lib/fournines/identity_records.py. ``facts`` needs Debian's python3-pymysql.
"""

from __future__ import annotations

import configparser
import importlib.util
import json
import os
import re
import runpy
import sys
import time
import urllib.parse
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from fournines.on_node.lib.keystone import log_in
from fournines.on_node.lib.rest import ApiError, Json, ask, is_lasting

SQL_TIMEOUT_S = 3
PAUSES_S = (1.0, 2.0, 4.0)     # in total longer than a failover
NO_SUCH_TABLE = 1146


# ---------------------------------------------------------------------------------------------------- facts


def facts(services: Iterable[str]) -> Json:
    """Each service's schema revisions, and Keystone's records once its tables exist. Exits if a database does
    not respond."""
    import pymysql

    try:
        return known(services)
    except pymysql.MySQLError as error:
        sys.exit(f"the database does not answer: {error}")


def known(services: Iterable[str]) -> Json:
    """Like ``facts``, but raises MySQLError."""
    schemas: Json = {}
    records: Json = {"mark": "", "endpoints": [], "users": []}
    for service in services:
        package, migrations, config, *named = service.split(":")
        section, name = (":".join(named[:-1]), named[-1]) if named else ("database", package)
        if package == "django":
            schemas[name] = django_schema(config, package_folder(package) / migrations)
            continue
        connection = connect(config, section, name)
        try:
            # Masakari leaves the default table to TaskFlow.
            at = column(connection, "SELECT version_num FROM masakari_alembic_version"
                        if package == "masakari" else "SELECT version_num FROM alembic_version")
            schemas[name] = {"at": at, "heads": heads(package_folder(package) / migrations)}
            if package == "keystone":
                records |= identity_records(connection)
            if package == "glance":
                records["metadefs"] = bool(column(connection, "SELECT id FROM metadef_namespaces LIMIT 1"))
        finally:
            connection.close()
    return {"schemas": schemas, **records}


def connect(config: str, section: str = "database", name: str = "") -> Any:
    """Open the database ``name``, or the one in a service's configuration, with that service's account."""
    import pymysql

    settings = configparser.RawConfigParser(strict=False)
    settings.read(config, encoding="utf-8")
    url = urllib.parse.urlsplit(settings.get(section, "connection").replace("\\$", "$"))
    authority = dict(urllib.parse.parse_qsl(url.query)).get("ssl_ca")
    return pymysql.connect(
        host=url.hostname, port=url.port or 3306, user=url.username,
        password=urllib.parse.unquote(url.password or ""), database=name or url.path.lstrip("/"),
        connect_timeout=SQL_TIMEOUT_S, read_timeout=SQL_TIMEOUT_S, write_timeout=SQL_TIMEOUT_S,
        ssl={"ca": authority} if authority else None)


def django_schema(config: str, migrations: Path) -> Json:
    """The applied and the installed migrations of a Django application. ``config`` has only literals."""
    import pymysql

    database = runpy.run_path(config)["DATABASES"]["default"]
    with pymysql.connect(host=database["HOST"], port=database["PORT"], user=database["USER"],
                         password=database["PASSWORD"], database=database["NAME"],
                         connect_timeout=SQL_TIMEOUT_S, read_timeout=SQL_TIMEOUT_S,
                         write_timeout=SQL_TIMEOUT_S, ssl=database["OPTIONS"].get("ssl")) as connection:
        applied = rows(connection, "SELECT app, name FROM django_migrations")
    return {"at": [name for app, name in applied if app == migrations.parent.name],
            "heads": sorted(path.stem for path in migrations.glob("[0-9]*.py"))}


def rows(connection: Any, query: str) -> list[list[str]]:
    """All rows as text, or none if the table does not exist yet."""
    import pymysql

    with connection.cursor() as cursor:
        try:
            cursor.execute(query)
        except pymysql.err.ProgrammingError as error:
            if error.args[0] == NO_SUCH_TABLE:
                return []
            raise
        return sorted([str(value) for value in row] for row in cursor.fetchall())


def column(connection: Any, query: str) -> list[str]:
    """The first value of each row."""
    return [row[0] for row in rows(connection, query)]


def identity_records(connection: Any) -> Json:
    """The records that this script creates, except for passwords."""
    marks = column(connection,
                   "SELECT description FROM project WHERE name = 'service' AND domain_id = 'default'")
    return {
        "mark": marks[0] if marks else "",
        "endpoints": rows(connection,
                          "SELECT service.type, endpoint.interface, endpoint.region_id, endpoint.url"
                          " FROM endpoint"
                          " JOIN service ON service.id = endpoint.service_id WHERE endpoint.enabled"),
        "users": column(connection,
                        "SELECT local_user.name FROM local_user JOIN user ON user.id = local_user.user_id"
                        " WHERE user.enabled AND local_user.domain_id = 'default'")
        + column(connection,
                 "SELECT DISTINCT CONCAT(local_user.name, '@', project.name) FROM assignment"
                 " JOIN role ON role.id = role_id JOIN user ON user.id = actor_id"
                 " JOIN local_user ON local_user.user_id = user.id JOIN project ON project.id = target_id"
                 " WHERE assignment.type = 'UserDomain' AND role.name = 'admin' AND user.enabled"
                 " AND project.enabled AND user.domain_id = project.id"),
    }


def package_folder(package: str) -> Path:
    """The directory of a Python package, found without importing it."""
    spec = importlib.util.find_spec(package)
    if spec is None or not spec.submodule_search_locations:
        sys.exit(f"the Python package {package} is not installed")
    return Path(spec.submodule_search_locations[0])


def heads(folder: Path) -> list[str]:
    """The newest revision of each Alembic branch."""
    texts = [path.read_text(encoding="utf-8") for path in folder.rglob("*.py")]
    revisions = {name for text in texts for name in assigned(text, "revision")}
    older = {name for text in texts
             for key in ("down_revision", "depends_on") for name in assigned(text, key)}
    return sorted(revisions - older)


def assigned(text: str, name: str) -> list[str]:
    """The string, or the strings of a tuple, assigned to ``name`` at the top level of a revision file."""
    found = re.search(rf"^{name} = (.*)$", text, re.MULTILINE)
    return re.findall(r"['\"]([^'\"]+)['\"]", found[1]) if found else []


# ---------------------------------------------------------------------------------------------------- apply


class Identity:
    """Keystone's API at one URL, logged in as one user."""

    def __init__(self, url: str, user: str, password: str, project: str) -> None:
        self.url = url
        self.token = log_in({"url": url, "user": user, "password": password, "project": project}).text

    def ask(self, method: str, path: str, body: Json | None = None) -> Json:
        """One request below the API's root."""
        return ask(method, self.url + path, body, {"X-Auth-Token": self.token})[0]

    def ensure(self, kind: str, lookup: Mapping[str, str], desired: Json) -> Json:
        """Find the record of ``kind`` (plural) that has ``lookup``. Create or update it to have ``desired``.
        """
        one = "policy" if kind == "policies" else kind.removesuffix("s")
        listed = self.ask("GET", f"/{kind}?{urllib.parse.urlencode(lookup)}")[kind]
        if not listed:
            return dict(self.ask("POST", f"/{kind}", {one: {**lookup, **desired}})[one])
        found = dict(listed[0])
        if any(found.get(key) != value for key, value in desired.items()):
            found = dict(self.ask("PATCH", f"/{kind}/{found['id']}", {one: desired})[one])
        return found


def apply(desired: Json) -> None:
    """Create everything in ``desired``. The mark comes last, because it means that all records exist."""
    admin = desired["admin"]
    identity = Identity(desired["url"], admin["user"], admin["password"], admin["project"])
    roles = {name: identity.ensure("roles", {"name": name}, {})["id"] for name in desired["roles"]}
    projects = {name: identity.ensure("projects", {"name": name, "domain_id": "default"},
                                      {"enabled": True})["id"] for name in desired["projects"]}
    options = {"options": desired.get("user_options", {})}
    for user in desired["users"]:
        ensure_user(identity, desired["url"], user | options, projects[user["project"]], roles[user["role"]])
    for old, new in desired.get("successors", {}).items():
        copy_access(identity, old, new)
    for name in desired.get("retired", ()):
        retire_user(identity, name)
    for domain in desired.get("domains", ()):
        ensure_domain(identity, domain | options)
    for service in desired["services"]:
        ensure_service(identity, service, desired["region"])
    identity.ask("PATCH", f"/projects/{projects['service']}", {"project": {"description": desired["mark"]}})


def apply_patiently(desired: Json) -> None:
    """Run ``apply``, retrying the 5xx and connection errors that a failover of the VIP or the writer causes.
    """
    for pause_s in PAUSES_S:
        try:
            return apply(desired)
        except ApiError as refusal:
            if is_lasting(refusal):
                raise
            time.sleep(pause_s)
    apply(desired)


def ensure_user(identity: Identity, url: str, user: Json, project: str, role: str) -> None:
    """Ensure that the user is enabled and has its role. The password is set only if it does not work, because
    setting it revokes the user's tokens."""
    lookup = {"name": user["name"], "domain_id": "default"}
    listed = identity.ask("GET", f"/users?{urllib.parse.urlencode(lookup)}")["users"]
    if not listed:
        found = identity.ask("POST", "/users", {"user": {
            **lookup, "password": user["password"], "enabled": True}})["user"]
    else:
        found = listed[0]
        if not found["enabled"]:
            identity.ask("PATCH", f"/users/{found['id']}", {"user": {"enabled": True}})
    set_options(identity, found, user.get("options", {}))
    identity.ask("PUT", f"/projects/{project}/users/{found['id']}/roles/{role}")
    try:
        Identity(url, user["name"], user["password"], user["project"])
    except ApiError as refusal:
        if refusal.status != 401:
            raise
        identity.ask("PATCH", f"/users/{found['id']}", {"user": {"password": user["password"]}})


def set_options(identity: Identity, user: Json, options: Json) -> None:
    """Keystone keeps the user's other options, and its tokens."""
    if any(user.get("options", {}).get(name) != value for name, value in options.items()):
        identity.ask("PATCH", f"/users/{user['id']}", {"user": {"options": options}})


def user_id(identity: Identity, name: str) -> str:
    """The ID of a user of the default domain, or an empty string."""
    listed = identity.ask("GET", f"/users?{urllib.parse.urlencode({'name': name, 'domain_id': 'default'})}")
    return str(listed["users"][0]["id"]) if listed["users"] else ""


def access(identity: Identity, user: str) -> set[str]:
    """The API paths of a user's role assignments and group memberships, with ``{}`` for its ID."""
    assignments = identity.ask("GET", f"/role_assignments?user.id={user}")["role_assignments"]
    groups = identity.ask("GET", f"/users/{user}/groups")["groups"]
    return {*(each["links"]["assignment"].rpartition("/v3")[2].replace(user, "{}") for each in assignments),
            *(f"/groups/{group['id']}/users/{{}}" for group in groups)}


def copy_access(identity: Identity, old_name: str, new_name: str) -> None:
    """Give the new user exactly the roles and groups of the old one, which the operator may have changed."""
    old, new = user_id(identity, old_name), user_id(identity, new_name)
    desired, has = access(identity, old), access(identity, new)
    for method, paths in (("PUT", desired - has), ("DELETE", has - desired)):
        for path in sorted(paths):
            identity.ask(method, path.replace("{}", new))


def retire_user(identity: Identity, name: str) -> None:
    """Disable the user, which revokes its tokens. The next rotation enables it again, so its password is
    replaced by one that is stored nowhere."""
    if found := user_id(identity, name):
        identity.ask("PATCH", f"/users/{found}",
                     {"user": {"enabled": False, "password": os.urandom(24).hex()}})


def ensure_domain(identity: Identity, domain: Json) -> None:
    """A service's own domain, the roles for its users, and its administrator."""
    found = identity.ensure("domains", {"name": domain["name"]}, {"enabled": True})["id"]
    roles = {name: identity.ensure("roles", {"name": name}, {})["id"] for name in ("admin", *domain["roles"])}
    administrator = identity.ensure("users", {"name": domain["user"], "domain_id": found}, {"enabled": True})
    set_options(identity, administrator, domain.get("options", {}))
    user = administrator["id"]
    identity.ask("PUT", f"/domains/{found}/users/{user}/roles/{roles['admin']}")
    login = {"methods": ["password"], "password": {"user": {"id": user, "password": domain["password"]}}}
    try:
        ask("POST", f"{identity.url}/auth/tokens", {"auth": {"identity": login}}, {})
    except ApiError as refusal:
        if refusal.status != 401:
            raise
        identity.ask("PATCH", f"/users/{user}", {"user": {"password": domain["password"]}})


def ensure_service(identity: Identity, service: Json, region: str) -> None:
    """The service and its three endpoints."""
    found = identity.ensure("services", {"type": service["type"], "name": service["name"]},
                            {"description": service["description"], "enabled": True})
    for interface in ("public", "internal", "admin"):
        identity.ensure("endpoints",
                        {"service_id": found["id"], "interface": interface, "region_id": region},
                        {"url": service.get(f"{interface}_url", service["url"]), "enabled": True})


def main() -> None:
    """Run one subcommand. It prints at most one JSON object; an error is one line on stderr."""
    try:
        match sys.argv[1:]:
            case ["facts", *services]:
                print(json.dumps(facts(services)))
            case ["apply"]:
                apply_patiently(json.load(sys.stdin))
            case _:
                sys.exit("usage: identity_records.py facts PACKAGE:MIGRATIONS:CONFIG... | apply")
    except (ApiError, OSError, configparser.Error) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    # Every plan runs this script, and python3 -S halves its start time. Debian's packages are then not on the
    # path.
    sys.path.append("/usr/lib/python3/dist-packages")
    # PyMySQL would import it for a login method that MariaDB lacks, which doubles this probe's time.
    sys.modules["cryptography"] = None  # type: ignore[assignment]
    main()
