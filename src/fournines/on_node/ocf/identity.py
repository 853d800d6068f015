"""The Keystone account for authenticated monitor checks: its parameters, password file and token."""

from __future__ import annotations

import os
import stat

from fournines.on_node.ocf import web
from fournines.on_node.ocf.agent import ERR_CONFIGURED, ERR_INSTALLED, ERR_PERM, Agent, Failure, Parameter
from fournines.on_node.ocf.web import HttpReply, NoAnswer

PARAMETERS = (
    Parameter("os_username", "string", "", "User for the authenticated check",
              "The monitor then also sends a request as this user. Needs os_password_file, os_tenant_name "
              "and Keystone's address."),
    Parameter("os_password_file", "string", "", "File with the user's password",
              "A file on each node that only root can read (mode 0600) with the password on one line."),
    Parameter("os_password", "string", "", "Not accepted: use os_password_file",
              "Refused, because all readers of the CIB would see the password. Write it to a file of mode "
              "0600 on each node and set os_password_file."),
    Parameter("os_tenant_name", "string", "", "The user's project", "Formerly called tenant."),
    Parameter("os_auth_url", "string", "", "Address of Keystone",
              "Such as http://192.168.42.103:5000. A version suffix is ignored; the agent uses v3."),
    Parameter("keystone_get_token_url", "string", "", "Legacy address of Keystone",
              "Used if os_auth_url is not set. A /v2.0/tokens suffix is ignored."),
    Parameter("os_domain_name", "string", "Default", "Domain of the user and of the project",
              "The domain, by its name."),
)


class Token:
    """A Keystone token (``secret``) and the id of its project."""

    __slots__ = ("project", "secret")

    def __init__(self, secret: str, project: str) -> None:
        self.secret, self.project = secret, project


def desired(agent: Agent) -> bool:
    """Whether an account was given."""
    return bool(agent.value("os_username"))


def keystone(agent: Agent) -> str:
    """Keystone's URL without a version, or an empty string."""
    url = agent.value("os_auth_url") or agent.value("keystone_get_token_url")
    for ending in ("/", "/tokens", "/auth", "/v2.0", "/v3", "/"):
        url = url.removesuffix(ending)
    return url


def validate(agent: Agent) -> None:
    """Raise ``Failure`` if an account is given but incomplete."""
    if agent.value("os_password"):
        raise Failure(ERR_CONFIGURED, "os_password is not accepted, for the cluster's configuration is no "
                                      "place for a secret: write it into a file (mode 0600, root) on each "
                                      "node, name that in os_password_file, and change the password")
    if not desired(agent):
        return
    missing = [name for name in ("os_password_file", "os_tenant_name") if not agent.value(name)]
    if not keystone(agent):
        missing.append("os_auth_url")
    if missing:
        raise Failure(ERR_CONFIGURED, f"os_username is given, but not {', '.join(missing)}")
    try:
        web.split(keystone(agent))
    except ValueError as problem:
        raise Failure(ERR_CONFIGURED, f"os_auth_url: {problem}") from None
    password(agent)


def password(agent: Agent) -> str:
    """The password. Raises ``Failure`` if users other than root can read its file."""
    path = agent.value("os_password_file")
    try:
        with open(path, encoding="utf-8") as file:
            about = os.fstat(file.fileno())
            if about.st_mode & (stat.S_IRWXG | stat.S_IRWXO) or about.st_uid not in (0, os.geteuid()):
                raise Failure(ERR_PERM, f"others than root may read {path}: chown root, chmod 0600")
            return file.readline().rstrip("\r\n")
    except OSError as problem:
        raise Failure(ERR_INSTALLED, f"cannot read {path}: {problem.strerror}") from None


def issue(agent: Agent, within_s: float) -> Token:
    """Get a project-scoped token. Raises ``Refused`` with the HTTP status, or ``NoAnswer``."""
    import json  # imported late, because only authenticated checks need it

    domain = {"name": agent.value("os_domain_name")}
    user = {"name": agent.value("os_username"), "domain": domain, "password": password(agent)}
    body = {"auth": {"identity": {"methods": ["password"], "password": {"user": user}},
                     "scope": {"project": {"name": agent.value("os_tenant_name"), "domain": domain}}}}
    answer = web.ask(f"{keystone(agent)}/v3/auth/tokens", within_s, method="POST",
                     headers={"Content-Type": "application/json"}, body=json.dumps(body).encode())
    if answer.status != 201:
        raise Refused(answer)
    try:
        return Token(answer.headers["x-subject-token"], json.loads(answer.body)["token"]["project"]["id"])
    except (KeyError, TypeError, ValueError):
        raise NoAnswer("what Keystone issued is not a token") from None


class Refused(Exception):
    """Keystone responded, but issued no token."""

    def __init__(self, answer: HttpReply) -> None:
        super().__init__(f"Keystone answered {answer.status} to a request for a token")
        self.status = answer.status
