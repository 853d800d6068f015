"""ocf:openstack:glance-api: OpenStack Image."""

from __future__ import annotations

from fournines.on_node.ocf import identity
from fournines.on_node.ocf.api import PATIENCE, ApiAgent, address
from fournines.on_node.ocf.service import configuration, units


class GlanceApi(ApiAgent):
    """The authenticated check lists one image."""

    name = "glance-api"
    short = "OpenStack Image API (Glance)"
    about = ("Runs the Image API through its systemd unit. The monitor requests the API versions and, with "
             "an account, a list of images.")
    parameters = (configuration("/etc/glance/glance-api.conf"), units("glance-api.service"),
                  address("Default: the configured bind_host and bind_port."),
                  *identity.PARAMETERS, PATIENCE)
    port = 9292
    bind = ("bind_host", "bind_port")
    synthetic_path = "/v2/images?limit=1"


AGENT = GlanceApi()
