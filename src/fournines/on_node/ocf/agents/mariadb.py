"""ocf:openstack:mariadb: a single MariaDB server whose data moves with it."""

from __future__ import annotations

from fournines.on_node.ocf import sql
from fournines.on_node.ocf.agent import ERR_GENERIC, Failure, Parameter, note
from fournines.on_node.ocf.api import PATIENCE
from fournines.on_node.ocf.data import DISK, DataAgent
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.unit import Process

QUESTION = "SELECT 1 FROM mysql.innodb_table_stats LIMIT 1"


class MariaDb(DataAgent):
    """The check reads an InnoDB table, because a server that sends its greeting can still hang on its disk.
    """

    name = "mariadb"
    short = "MariaDB database server"
    about = ("Runs MariaDB through its systemd unit. The monitor logs in over the UNIX socket and reads from "
             "an InnoDB table.")
    parameters = (configuration("/etc/mysql/my.cnf"), units("mariadb.service"),
                  Parameter("socket", "string", "/run/mysqld/mysqld.sock", "UNIX socket",
                            "MariaDB's UNIX socket. If root cannot log in there, any response counts as "
                            "healthy."),
                  PATIENCE, *DISK)
    program = "mariadbd"

    def validate(self) -> None:
        self.seconds("answer_within")
        super().validate()

    def check_health(self, running: dict[str, list[Process]]) -> None:
        try:
            sql.ask(self.value("socket"), QUESTION, self.seconds("answer_within"))
        except sql.NoAnswer as problem:
            if problem.code in sql.TURNED_AWAY:
                note(f"{problem}; the server responds, so moving it would not help")
                return
            raise Failure(ERR_GENERIC, f"MariaDB {problem}") from None


AGENT = MariaDb()
