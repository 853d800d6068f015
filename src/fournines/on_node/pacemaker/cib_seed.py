#!/usr/bin/python3
"""Set dc-deadtime before Pacemaker's first start, when it would otherwise wait 20 s to elect a DC.

Usage: cib_seed.py 5s. It creates an otherwise empty configuration with Pacemaker's own tools, and does
nothing if one exists.
"""

import grp
import os
import pwd
import sys
from pathlib import Path

from fournines.on_node.lib import files
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import reported

CIB, OWNER, GROUP = Path("/var/lib/pacemaker/cib/cib.xml"), "hacluster", "haclient"


def main() -> int:
    if CIB.exists():
        return 0
    owner = pwd.getpwnam(OWNER).pw_uid, grp.getgrnam(GROUP).gr_gid
    files.write(CIB, run("cibadmin", "--empty"), 0o600, owner=owner)
    run("crm_attribute", "--type", "crm_config", "--name", "dc-deadtime", "--update", sys.argv[1],
        env={**os.environ, "CIB_file": str(CIB)})
    return 0


if __name__ == "__main__":
    with reported():
        sys.exit(main())
