"""The agent for a service with an HTTP API.

The monitor requests the version document, which any worker can serve without the database, the cache or
Keystone. With an account it also makes one authenticated request. That can fail for many outside reasons, so
a failure counts only while the service's dependencies respond.
"""

from __future__ import annotations

from fournines.on_node.ocf import dependencies, identity, web
from fournines.on_node.ocf.agent import ERR_CONFIGURED, ERR_GENERIC, Failure, Parameter, depth, note
from fournines.on_node.ocf.identity import Refused, Token
from fournines.on_node.ocf.service import ServiceAgent
from fournines.on_node.ocf.settings_file import option
from fournines.on_node.ocf.unit import Process
from fournines.on_node.ocf.web import HttpReply, NoAnswer

ANYWHERE = ("", "0.0.0.0", "::")  # noqa: S104 - read from a configuration, not bound to
HERE = "127.0.0.1"
OWN_FAILURE = 500   # from this status on, the service itself is at fault
MISSING = 404


def address(about: str) -> Parameter:
    """The parameter ``url``."""
    return Parameter("url", "string", "", "Where the service listens",
                     f"Such as http://192.168.42.103:5000; without a path. {about}")


PATIENCE = Parameter("answer_within", "integer", "10", "Request timeout in seconds",
                     "Keep it below the monitor operation's timeout, so that the agent can report which "
                     "request timed out.")


class ApiAgent(ServiceAgent):
    """Base class for HTTP services.

    ``port``: the service's default port.
    ``versions``: the path of its version document, which must contain ``mark``.
    ``bind``: the address and port options in ``[DEFAULT]``, or empty strings.
    ``synthetic_path``: the path of the authenticated request, in which ``{project}`` is the project id.
    """

    port = 0
    versions = "/"
    mark = b'"versions"'
    bind = ("", "")
    synthetic_path = ""

    @property
    def url(self) -> str:
        """The service's URL, from the parameter or else from its configuration."""
        if url := self.value("url").rstrip("/"):
            return url
        host, port = (option(self.value("config"), "DEFAULT", name) if name else "" for name in self.bind)
        return f"http://{HERE if host in ANYWHERE else host}:{port or self.port}"

    def validate(self) -> None:
        try:
            web.split(self.url)
        except ValueError as problem:
            raise Failure(ERR_CONFIGURED, f"url: {problem}") from None
        self.seconds("answer_within")
        identity.validate(self)
        super().validate()

    def check_health(self, running: dict[str, list[Process]]) -> None:
        self._versions()
        if identity.desired(self) and depth() > 0:
            self.deeper()

    def _versions(self) -> None:
        try:
            answer = web.ask(f"{self.url}{self.versions}", self.seconds("answer_within"))
        except NoAnswer as problem:
            raise Failure(ERR_GENERIC, str(problem)) from None
        if answer.status not in (200, 300) or self.mark not in answer.body:
            raise Failure(ERR_GENERIC, f"GET {self.url}{self.versions}: answered {answer.status}, and not "
                                       f"with the versions of {self.name}")

    def deeper(self) -> None:
        """Make the authenticated request. Raises ``Failure`` if it fails and this service is at fault."""
        try:
            token = identity.issue(self, self.seconds("answer_within"))
        except (NoAnswer, Refused) as problem:
            note(f"no token for the authenticated check, which does not count against {self.name}: {problem}")
            return
        try:
            answer = self._synthetic_check(token)
        except NoAnswer as problem:
            return self.blame(str(problem))
        if answer.status >= OWN_FAILURE or answer.status == MISSING:
            self.blame(f"GET {self.url}{self.synthetic_path}: answered {answer.status}")
        elif answer.status != 200:
            note(f"GET {self.url}{self.synthetic_path}: answered {answer.status}; "
                 f"may {self.value('os_username')} read it?")

    def _synthetic_check(self, token: Token) -> HttpReply:
        return web.ask(f"{self.url}{self.synthetic_path.format(project=token.project)}",
                       self.seconds("answer_within"), headers={"X-Auth-Token": token.secret})

    def blame(self, reason: str) -> None:
        """Raise ``Failure`` with that reason, unless the database is down."""
        if not dependencies.database_answers(self.value("config")):
            note(f"{reason}; but its database does not answer, so it does not count against {self.name}")
            return
        raise Failure(ERR_GENERIC, reason)
