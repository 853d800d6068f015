"""ocf:openstack:cinder-api: OpenStack Block Storage."""

from __future__ import annotations

from fournines.on_node.ocf import identity
from fournines.on_node.ocf.api import PATIENCE, ApiAgent, address
from fournines.on_node.ocf.service import configuration, units


class CinderApi(ApiAgent):
    """The authenticated check lists one volume."""

    name = "cinder-api"
    short = "OpenStack Block Storage API (Cinder)"
    about = ("Runs the Block Storage API through its systemd unit. The monitor requests the API versions "
             "and, with an account, a list of volumes.")
    parameters = (configuration("/etc/cinder/cinder.conf"), units("cinder-api.service"),
                  address("Default: osapi_volume_listen and its port."),
                  *identity.PARAMETERS, PATIENCE)
    port = 8776
    bind = ("osapi_volume_listen", "osapi_volume_listen_port")
    synthetic_path = "/v3/{project}/volumes?limit=1"


AGENT = CinderApi()
