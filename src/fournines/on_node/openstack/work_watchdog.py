#!/usr/bin/python3
"""Keep new work away from controllers that are gone, and settle the work that they had claimed.

    work_watchdog.py SETTINGS         watch until stopped
    work_watchdog.py SETTINGS HOST    settle the work of a controller that is being removed or replaced

A daemon acknowledges a message before it works on it. If it dies, no other daemon takes the work over, and
the resource keeps a state in which its owner can neither use nor delete it.

A controller is gone once all its daemons have missed heartbeats that other daemons did record, and it has
answered no connection meanwhile. If it is only cut off, its own watchdog has ended its jobs by then. Only
work that names that controller is settled, so one that was drained leaves nothing to do. Any other work may
be slow or queued, and is left to ``fournines repair``. A deletion that no daemon claims is sent again, and a
build that this controller's own conductor has lost is failed.

The watchdog uses this node's database member, so it does nothing without quorum. Every survivor runs it, and
each change is conditional, so it does not matter who is first.

Installed as /usr/lib/fournines/work_watchdog.py. The services' descriptions give the statements.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pymysql
from pymysql.constants.ER import NO_SUCH_TABLE

from fournines.on_node.ceph import rbd_watchers
from fournines.on_node.lib import commands, daemon, polling
from fournines.on_node.lib.daemon import UnitStatus, log
from fournines.on_node.lib.errors import Refused
from fournines.on_node.openstack import build_claims, cut_off, heat_stacks
from fournines.on_node.openstack.heartbeats import Heartbeats

DATABASE, CINDER, NOVA = "this node's database", "Cinder", "Nova"
POLL_S, COMMAND_S = 5.0, 300.0
SILENT_S = 20   # after which new work is kept away
CLEANUP_AGAIN_S = 60.0
ONE_RUN_S = 90.0   # Cinder lists a daemon as up for a minute after its last heartbeat
UNAVAILABLE_BACKUP_HOSTS = ("SELECT host FROM cinder.services WHERE deleted = 0"
                            " AND `binary` = 'cinder-backup'"
                            " AND (disabled = 1 OR updated_at < UTC_TIMESTAMP() - INTERVAL 30 SECOND)")
BUILD_CLAIMS = f"SELECT instance_uuid, token FROM nova_api.{build_claims.TABLE} WHERE host = %(host)s"
SLOW_POLLS = 6   # between two checks for work that was lost without the loss of a controller
UNCLAIMED_DELETIONS = ("SELECT v.id FROM cinder.workers w JOIN cinder.volumes v ON v.id = w.resource_id"
                       " WHERE w.service_id IS NULL AND w.status = 'deleting' AND v.status = 'deleting'"
                       " AND EXISTS (SELECT 1 FROM cinder.services s"
                       " WHERE s.updated_at > UTC_TIMESTAMP() - INTERVAL 30 SECOND"
                       " AND COALESCE(s.cluster_name, s.host)"
                       " = SUBSTRING_INDEX(COALESCE(v.cluster_name, v.host), '#', 1))"
                       " ORDER BY w.updated_at LIMIT 20")


@dataclass(frozen=True)
class Settings:
    """The content of the settings file. In statements, ``%(host)s`` is the controller that is gone."""

    node: str
    controllers: dict[str, str]
    """Their addresses, by name."""
    port: int
    """A port that the firewall opens between controllers."""
    database: dict[str, Any]
    """The arguments of ``pymysql.connect``."""
    database_vip: str
    """Where the daemons reach Galera."""
    database_port: int
    dead_s: int
    cut_off_s: int
    cut_off_units: list[str]
    """Those whose work the peers settle. Empty if Pacemaker fences the node instead."""
    heartbeats: list[str]
    when_silent: list[str]
    claims: str
    """A query for each claim, with the place and image of its volume. Empty without Cinder."""
    backups: str
    """The same for backups."""
    backup_repairs: dict[str, list[str]]
    """By outcome: a transaction on the backup ``%(id)s``."""
    rbd: dict[str, list[str]]
    """For each of Cinder's back ends in Ceph, the start of an rbd command for its pool."""
    cinder_work: list[str]
    """The command that runs cinder_work.py. Empty without Cinder."""
    nova_work: list[str]
    """The same for nova_work.py. Empty unless the conductors claim their builds."""
    abandoned: list[dict[str, Any]]
    """Each has a kind of resource, a query for IDs, a transaction on ``%(id)s``, and its outcome."""
    divert_unit: str
    """The template of the unit that keeps backups away from a host. Empty without backups."""
    diverters: list[str]
    """The first of these that takes backups itself starts that unit."""
    has_heat: bool


class Watchdog:
    """The state between two polls."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._heartbeats = Heartbeats()
        self._engines = heat_stacks.Engines()
        self._answered_at: dict[str, int] = {}
        """How long each host had been silent when it last answered."""
        self._cleaned_at: dict[str, float] = {}
        self._polls = 0
        self._unclaimed: set[str] = set()
        self._logged: set[str] = set()
        self._gone: frozenset[str] = frozenset()
        self.status = UnitStatus()

    def is_in_touch(self) -> bool:
        """A controller that is gone takes no other for gone, so it need not answer, unless it is the only
        peer. Otherwise an outage of the database would end the jobs on all that are left."""
        settings = self._settings
        peers = set(settings.controllers) - {settings.node}
        addresses = [(settings.controllers[name], settings.port) for name in peers - self._gone or peers]
        return cut_off.is_in_touch((settings.database_vip, settings.database_port), addresses)

    def query(self, *statements: str, **arguments: str) -> Sequence[tuple[Any, ...]]:
        """Run statements in one session, and return the rows of the last. Raises MySQLError."""
        timeout_s = heat_stacks.SQL_TIMEOUT_S
        daemon.allow(timeout_s * len(statements))
        connection = pymysql.connect(**self._settings.database, autocommit=True,
                                     connect_timeout=timeout_s, read_timeout=timeout_s)
        with connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement, arguments)
            return list(cursor.fetchall())

    def transact(self, statements: Sequence[str], **arguments: str) -> bool:
        """Run a repair's transaction, and return whether its condition still held."""
        return bool(self.query(*statements, "SELECT 1 FROM DUAL WHERE @id IS NOT NULL", **arguments))

    def log_once(self, text: str) -> None:
        """For a state that lasts for many polls."""
        if text not in self._logged:
            self._logged.add(text)
            log.warning(text)

    def silences(self) -> dict[str, int]:
        """For each host that has had a heartbeat: for how long all its daemons have been silent."""
        rows = [row for sql in self._settings.heartbeats for row in self.query(sql)]
        self._heartbeats.observe({name: (beat, interval_s) for name, _, beat, interval_s in rows})
        silent_s, by_host = self._heartbeats.silent_s(), dict[str, int]()
        for name, host, _, _ in rows:
            if self._heartbeats.latest[name] is not None:
                by_host[host] = min(silent_s[name], by_host.get(host, silent_s[name]))
        return by_host

    def poll(self) -> None:
        """Read the heartbeats, and act on them."""
        settings, silent = self._settings, set()
        if settings.divert_unit:
            self._divert_backups()
        for host, silent_s in self.silences().items():
            address = settings.controllers.get(host)
            if not address or silent_s < SILENT_S or cut_off.answers(address, settings.port):
                self._answered_at[host] = silent_s if silent_s >= SILENT_S else 0
                continue
            silent.add(host)
            self.log_once(f"{host} records no heartbeats, and does not answer")
            self.keep_away(host)
            if silent_s - self._answered_at.get(host, 0) >= settings.dead_s:
                self.settle(host)
        self._gone = frozenset(silent)
        if settings.has_heat:
            heat_stacks.fail_abandoned({**settings.database, "database": "heat"}, self._engines)
        self._polls += 1
        if self._polls % SLOW_POLLS == 0:
            self.settle_without_loss()
        if not silent:
            self._logged.clear()
        if not silent and not self._unclaimed:
            self.status.answered(CINDER)

    def poll_and_report(self) -> None:
        """A lasting database error is logged once."""
        try:
            self.poll()
        except pymysql.MySQLError as error:
            self.log_once(f"cannot use {DATABASE}: {error}")
            self.status.failed(DATABASE, error, "mariadb.service")
        else:
            self.status.answered(DATABASE)

    def settle_without_loss(self) -> None:
        """Work that a live daemon has dropped, as it does after an error of the database."""
        for each in self._settings.abandoned:
            for (resource,) in self.query(each["query"]):
                if self.transact(each["transaction"], id=resource):
                    log.warning(f"{each['kind']} {resource}: {each['outcome']}")
        if self._settings.cinder_work:
            self.resume_deletions()
        claims = self.build_claims(self._settings.node)
        self.fail_builds([(server, token) for server, token in claims if not build_claims.is_held(token)])

    def build_claims(self, host: str) -> Sequence[tuple[Any, ...]]:
        """The server and token of each build that a process on that controller has, or had."""
        try:
            return self.query(BUILD_CLAIMS, host=host) if self._settings.nova_work else ()
        except pymysql.ProgrammingError as error:
            if error.args[0] != NO_SUCH_TABLE:
                raise
            return ()

    def fail_builds(self, claims: Sequence[tuple[Any, ...]]) -> None:
        """A claim that has been released since it was read is left alone."""
        arguments = [f"{server}:{token}" for server, token in claims]
        if not arguments or self.run((*self._settings.nova_work, *arguments), NOVA):
            self.status.answered(NOVA)

    def resume_deletions(self) -> None:
        """Act on those that the last check saw too. cinder-volume takes a lock before it claims a deletion,
        so one error of its connection to etcd loses the request."""
        unclaimed = {volume for (volume,) in self.query(UNCLAIMED_DELETIONS)}
        overdue = sorted(unclaimed & self._unclaimed)
        self._unclaimed = unclaimed
        for volume in overdue:
            log.warning(f"no daemon has claimed the deletion of volume {volume}: Cinder resumes it")
        if overdue and self.run((*self._settings.cinder_work, "resume", *overdue)):
            self._unclaimed.difference_update(overdue)

    def _divert_backups(self) -> None:
        """The unit is harmless for a live host, and ends by itself once that takes backups again."""
        settings = self._settings
        unavailable = [host for (host,) in self.query(UNAVAILABLE_BACKUP_HOSTS)]
        if next((host for host in settings.diverters if host not in unavailable), "") == settings.node:
            for host in set(unavailable) & set(settings.controllers):
                self.run(("systemctl", "start", "--no-block", settings.divert_unit.format(host)))

    def keep_away(self, host: str) -> None:
        """Take a silent controller out of the services' own lists."""
        for statement in self._settings.when_silent:
            self.query(statement, host=host)

    def settle(self, host: str) -> None:
        """Settle what a controller that is gone had claimed."""
        settings = self._settings
        claims = self.query(settings.claims, host=host) if settings.claims else ()
        backups = self.query(settings.backups, host=host) if settings.backups else ()
        is_due = time.monotonic() >= self._cleaned_at.get(host, -CLEANUP_AGAIN_S) + CLEANUP_AGAIN_S
        if is_due and (closed := self._closed(claims)):
            self._cleaned_at[host] = time.monotonic()
            for claim in closed:
                log.warning(f"{host} is gone: Cinder cleans up {claim.partition(':')[2]}")
            self.run((*settings.cinder_work, "cleanup", *closed))
        if (closed := self._closed(backups)) and self.run((*settings.cinder_work, "flush", host)):
            self.fail_backups(host, closed)
        self.fail_builds(self.build_claims(host))

    def fail_backups(self, host: str, backups: Sequence[str]) -> None:
        """Those that the relay has passed on name another host by now, and are left alone."""
        for backup in backups:
            for outcome, statements in self._settings.backup_repairs.items():
                if self.transact(statements, host=host, id=backup):
                    log.warning(f"{host} is gone: backup {backup}: {outcome}")

    def _closed(self, rows: Sequence[tuple[Any, ...]]) -> list[str]:
        """Ceph is asked too, because a controller whose watchdog does not run keeps its jobs when cut off."""
        closed = []
        for job, place, name_id in rows:
            daemon.allow(rbd_watchers.TIMEOUT_S)
            if place and rbd_watchers.may_be_open(self._settings.rbd, place, name_id):
                self.log_once(f"volume {name_id} may still be open in Ceph, so it is left alone for now")
            else:
                closed.append(job)
        return closed

    def run(self, argv: Sequence[str], service: str = CINDER) -> bool:
        """Whether the command succeeded. A failure is logged."""
        daemon.allow(COMMAND_S)
        try:
            log.info(commands.run(*argv, timeout_s=COMMAND_S))
        except (OSError, Refused) as error:
            self.log_once(str(error))
            self.status.failed(service, error)
            return False
        return True


def settle_departed(watchdog: Watchdog, settings: Settings, host: str) -> None:
    """The operation has made sure that the host's daemons no longer run."""
    if host not in watchdog.silences():
        return
    watchdog.keep_away(host)
    if settings.divert_unit:
        watchdog.run(("systemctl", "start", settings.divert_unit.format(host)))
    time.sleep(POLL_S)
    for _ in polling.attempts(ONE_RUN_S - POLL_S, POLL_S):
        watchdog.settle(host)


def main(path: str, host: str = "") -> None:
    """Watch until stopped, or settle one host."""
    settings = Settings(**json.loads(Path(path).read_text(encoding="utf-8")))
    watchdog = Watchdog(settings)
    if host:
        settle_departed(watchdog, settings, host)
        return
    if settings.cut_off_units:   # in a thread, because a poll can block for minutes without a broker
        daemon.in_background(
            lambda: cut_off.watch(watchdog.is_in_touch, settings.cut_off_s, settings.cut_off_units))
    daemon.run(watchdog.poll_and_report, POLL_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
