#!/usr/bin/python3
"""Drop Galera's real-time priority if the host refuses it. Runs before mariadbd.

    galera_priority.py   write mariadbd's extra options to OPTIONS_ENVIRONMENT

The configuration requests real-time scheduling (``gcomm.thread_prio``), and a member that is refused cannot
join. It then gets the same options without that one. Permission depends on the unit's ``LimitRTPRIO``, which
applies to this process too, on its ``AmbientCapabilities``, and on the kernel: with RT_GROUP_SCHED a control
group needs a real-time budget, see sched(7).

Installed as /usr/lib/fournines/galera_priority.py. Standard library only.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from fournines.on_node.lib import commands

UNIT = "mariadb.service"
OPTIONS_ENVIRONMENT = "/run/fournines/galera/options.env"
OPTION, PRIORITY = "--wsrep_provider_options", "gcomm.thread_prio="


def without_priority(arguments: Sequence[str]) -> str:
    """The last provider options without the priority, as an argument. Empty if they request none."""
    named = [each.partition("=") for each in arguments]
    options = [value for name, _, value in named if name.replace("-", "_") == OPTION.replace("-", "_")]
    if not options or PRIORITY not in options[-1]:
        return ""
    return f"{OPTION}=" + ";".join(each for each in options[-1].split(";") if not each.startswith(PRIORITY))


def may_run_ahead() -> bool:
    """Whether mariadbd may use real-time scheduling, tested as its user or with the unit's capability."""
    given = commands.run("systemctl", "show", "--property=AmbientCapabilities", UNIT)
    user = None if "cap_sys_nice" in given else "mysql"
    return commands.attempt("chrt", "--rr", "1", "true", user=user).returncode == 0


def main() -> None:
    """Raises Refused where the member's files or its unit cannot be read."""
    instead = without_priority(commands.run("my_print_defaults", "--mysqld").splitlines())
    if instead and may_run_ahead():
        instead = ""
    elif instead:
        print("real-time scheduling was refused: this member may be evicted when the CPU is busy", flush=True)
    path = Path(OPTIONS_ENVIRONMENT)
    path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    path.write_text(f"MYSQLD_OPTS={instead}\n", encoding="utf-8")


if __name__ == "__main__":
    main()
