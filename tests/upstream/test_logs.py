"""Each release's oslo.log loads our handler, and keeps to the service's levels."""

from __future__ import annotations

from fournines.layers.common import service_logs
from fournines.operations.context import Opened
from upstream.sandbox import Sandbox

COVERS = ("on_node/openstack/service_log.py",)

PROGRAM = """
import sys
from oslo_config import cfg
from oslo_log import log
sys.stderr = sys.stdout
conf = cfg.ConfigOpts()
log.register_options(conf)
conf(["--log-config-append", sys.argv[1]], default_config_files=[])
log.setup(conf, "nova")
log.getLogger("nova.api").debug("below the level")
log.getLogger("keystoneauth").info("below its default_log_levels")
log.getLogger("nova.api").warning("password=%s", "not-secret")
"""


def test_a_warning_gets_its_priority_and_is_masked(sandbox: Sandbox, everything: Opened) -> None:
    for file in service_logs.files(everything.cluster, "nova"):
        sandbox.write(file.path, file.content.decode())
    line = sandbox.python(PROGRAM, service_logs.config_path("nova")).splitlines()[0]
    assert line.startswith("<4>")
    assert line.endswith(" WARNING nova.api [-] password=********")
