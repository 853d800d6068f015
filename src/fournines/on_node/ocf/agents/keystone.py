"""ocf:openstack:keystone: OpenStack Identity."""

from __future__ import annotations

from fournines.on_node.ocf import identity
from fournines.on_node.ocf.agent import note
from fournines.on_node.ocf.api import OWN_FAILURE, PATIENCE, ApiAgent, address
from fournines.on_node.ocf.identity import Refused
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.web import NoAnswer


class Keystone(ApiAgent):
    """The authenticated check issues a token."""

    name = "keystone"
    short = "OpenStack Identity (Keystone)"
    about = ("Runs Keystone through its systemd unit. The monitor requests the version document and, with "
             "an account, a token.")
    parameters = (configuration("/etc/keystone/keystone.conf"), units("keystone.service"),
                  address("Default: the host in os_auth_url, else local port 5000."),
                  *identity.PARAMETERS, PATIENCE)
    port = 5000
    versions = "/v3"
    mark = b'"version"'

    @property
    def url(self) -> str:
        return self.value("url").rstrip("/") or identity.keystone(self) or f"http://127.0.0.1:{self.port}"

    def deeper(self) -> None:
        try:
            identity.issue(self, self.seconds("answer_within"))
        except NoAnswer as problem:
            self.blame(str(problem))
        except Refused as problem:
            if problem.status >= OWN_FAILURE:
                self.blame(str(problem))
            else:
                note(f"{problem}: are user, project and password right?")


AGENT = Keystone()
