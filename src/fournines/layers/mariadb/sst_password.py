"""Give the running Galera members a new password for state transfers.

The account is replicated, but a donor logs in with its own ``wsrep_sst_auth``. If members got the password
only by restarting, the first would change the account, and the others could not be donors until their turn.
"""

from __future__ import annotations

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import NODE_PYTHON, Run, WriteFile
from fournines.blueprint.steps import On, Step
from fournines.layers.common.layer import Site
from fournines.layers.mariadb import artifacts

# $@ makes the account match the file. A member that does not run will read the file, and do so itself.
_SET = f"""
systemctl is-active --quiet {artifacts.MARIADB_UNIT} || exit 0
mariadb --socket={artifacts.SOCKET} && exec "$@"
"""


def switch(site: Site) -> Work:
    """On all members at once. The file comes first, because every start sets the account from it."""
    write = WriteFile.of(artifacts.state_transfer_file(site))
    statement = f"SET GLOBAL wsrep_sst_auth = '{artifacts.sst_auth(site)}';\n"
    load = Run(("sh", "-c", _SET, "sh", *NODE_PYTHON, artifacts.ACCOUNTS_SCRIPT, "system"), stdin=statement,
               timeout_s=120.0)
    return Work((Step("database: switch to the new password for state transfers", On.EACH,
                      dict.fromkeys(site.controllers, (write, load)),
                      why="every member must be able to be a donor while the others restart"),))
