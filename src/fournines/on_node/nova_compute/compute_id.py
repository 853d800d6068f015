#!/usr/bin/python3
"""Give a reinstalled compute its former identity, which is the UUID of its resource provider.

    compute_id.py CONFIG ID_FILE

Without the file, nova-compute refuses to start on a host that Nova knows. A new compute has no resource
provider, and nova-compute makes an identity itself. It logs in with the credentials of nova-compute.
"""

from __future__ import annotations

import importlib
import sys
from pathlib import Path

from fournines.on_node.lib import files


def main(config: str, id_file: str) -> None:
    loading = importlib.import_module("keystoneauth1.loading")
    options = importlib.import_module("oslo_config.cfg").ConfigOpts()
    options.register_opt(importlib.import_module("oslo_config.cfg").StrOpt("host"))
    loading.register_auth_conf_options(options, "placement")
    loading.register_session_conf_options(options, "placement")
    loading.register_adapter_conf_options(options, "placement")
    options([], default_config_files=[config], default_config_dirs=[])
    auth = loading.load_auth_from_conf_options(options, "placement")
    session = loading.load_session_from_conf_options(options, "placement", auth=auth)
    placement = loading.load_adapter_from_conf_options(options, "placement", session=session,
                                                       service_type="placement", status_code_retries=5)
    for provider in placement.get("/resource_providers", raise_exc=True).json()["resource_providers"]:
        if provider["name"].partition(".")[0] == options.host:
            files.write(Path(id_file), provider["uuid"])


if __name__ == "__main__":
    main(*sys.argv[1:])
