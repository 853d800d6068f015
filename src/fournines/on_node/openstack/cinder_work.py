"""Send Cinder's own RPC messages on behalf of a controller that cannot.

    cinder_work.py divert HOST               keep backups away from HOST, until it takes them again
    cinder_work.py flush HOST                succeed once no request for HOST's backups waits in a queue
    cinder_work.py cleanup HOST:RESOURCE...  have a live daemon clean up what HOST had claimed
    cinder_work.py resume VOLUME...          have a daemon take up deletions that none has claimed

Cinder's schedulers never forget a backup host, and ignore that it is disabled. They do skip one that reports
its back end as down, so ``divert`` reports that for HOST. A live cinder-backup corrects it within a minute.

Requests that already wait in the queue of a silent HOST are passed on to a live one. Otherwise they would
start when HOST returns, long after their owners have given up.

Installed as /usr/lib/fournines/cinder_work.py. It runs as the user cinder, with Cinder's Python.
"""

from __future__ import annotations

import importlib
import random
import sys
import time
from datetime import UTC, datetime, timedelta
from typing import Any

BINARY = TOPIC = "cinder-backup"
SILENT = timedelta(seconds=30)
LIVE_POLL_S, SILENT_POLL_S = 1.0, 5.0
REMOVED_S = 30.0   # how long it goes on for a host whose record has been deleted
RELAYED = "relayed"
WITHDRAWN = {"backend_state": False, "driver_name": None, "availability_zone": None}


class Cinder:
    """Cinder's configuration, objects and RPC clients."""

    def __init__(self) -> None:
        self.objects: Any = importlib.import_module("cinder.objects")
        self.objects.register_all()
        importlib.import_module("cinder.common.config")
        conf = importlib.import_module("oslo_config.cfg").CONF
        self.rpc: Any = importlib.import_module("cinder.rpc")
        self.messaging: Any = importlib.import_module("oslo_messaging")
        conf([], project="cinder")
        self.rpc.init(conf)
        self.context = importlib.import_module("cinder.context").get_admin_context()
        self.scheduler = importlib.import_module("cinder.scheduler.rpcapi").SchedulerAPI()
        self.volumes = importlib.import_module("cinder.volume.rpcapi").VolumeAPI()
        self.db: Any = importlib.import_module("cinder.db.api")
        self.backups = importlib.import_module("cinder.backup.rpcapi").BackupAPI()

    def backup_services(self) -> dict[str, Any]:
        """By host."""
        services = self.objects.ServiceList.get_all(self.context, {"binary": BINARY})
        return {service.host: service for service in services}


def is_silent(service: Any) -> bool:
    """Whether it has missed three heartbeats."""
    return bool(datetime.now(UTC) - (service.updated_at or service.created_at) > SILENT)


def takes_backups(service: Any) -> bool:
    """Whether it is enabled and alive."""
    return not service.disabled and not is_silent(service)


class Relay:
    """An RPC endpoint in the place of a silent cinder-backup. Requests keep their owner's context."""

    def __init__(self, cinder: Cinder, host: str) -> None:
        self._cinder, self._host = cinder, host
        self.target = cinder.messaging.Target(version=cinder.backups.RPC_API_VERSION)

    def _move(self, backup: Any, request: str) -> bool:
        """Give the backup a live host, unless it has been settled meanwhile."""
        live = [host for host, service in self._cinder.backup_services().items()
                if host != self._host and takes_backups(service)]
        is_moved = bool(live) and backup.conditional_update(
            {"host": random.choice(live)}, {"host": self._host, "status": backup.status})  # noqa: S311
        outcome = f"passed on to {backup.host}" if is_moved else "dropped"
        print(f"the request to {request} backup {backup.id} on {self._host}: {outcome}", flush=True)
        return bool(is_moved)

    def create_backup(self, context: Any, backup: Any) -> None:
        if self._move(backup, "create"):
            self._cinder.backups.create_backup(context, backup)

    def continue_backup(self, context: Any, backup: Any, backup_device: Any) -> None:
        if self._move(backup, "continue"):
            self._cinder.backups.continue_backup(context, backup, backup_device)

    def restore_backup(self, context: Any, backup: Any, volume_id: str, volume_is_new: bool = False) -> None:
        if self._move(backup, "restore"):
            self._cinder.backups.restore_backup(context, backup.host, backup, volume_id, volume_is_new)

    def delete_backup(self, context: Any, backup: Any) -> None:
        if self._move(backup, "delete"):
            self._cinder.backups.delete_backup(context, backup)

    def check_support_to_force_delete(self, context: Any) -> str:
        """The only call without an effect. A real cinder-backup answers true or false."""
        return RELAYED

    def publish_service_capabilities(self, context: Any) -> None:
        """The schedulers ask all hosts. This one has nothing to offer."""


def start_relay(cinder: Cinder, host: str) -> Any:
    """Consume the host's queue, and return the RPC server."""
    serializer = importlib.import_module("cinder.objects.base").CinderObjectSerializer()
    server = cinder.messaging.get_rpc_server(
        cinder.rpc.TRANSPORT, cinder.messaging.Target(topic=TOPIC, server=host), [Relay(cinder, host)],
        serializer=cinder.rpc.RequestContextSerializer(serializer))
    server.start()
    return server


def divert(cinder: Cinder, host: str) -> None:
    """Return once the host takes backups again, or has been removed."""
    notify_ready = importlib.import_module("oslo_service.systemd").notify_once
    server, seen_at = None, time.monotonic()
    print(f"keeping backups away from {host}", flush=True)
    while time.monotonic() - seen_at < REMOVED_S:
        services = cinder.backup_services()
        service = services.pop(host, None)
        if service is not None:
            seen_at = time.monotonic()
            if takes_backups(service):
                print(f"{host} takes backups again", flush=True)
                cinder.backups.publish_service_capabilities(cinder.context)
                break
        cinder.scheduler.update_service_capabilities(cinder.context, "backup", host, WITHDRAWN, None)
        notify_ready()
        is_away = service is None or is_silent(service)
        if server is None and is_away and any(map(takes_backups, services.values())):
            server = start_relay(cinder, host)
        time.sleep(SILENT_POLL_S if is_away else LIVE_POLL_S)
    notify_ready()
    if server is not None:
        server.stop()
        server.wait()


def flush(cinder: Cinder, host: str) -> None:
    """Send a call behind the requests, on the way that they take. It raises if nothing answers."""
    filters, with_deleted = {"host": host, "status": "creating"}, cinder.context.elevated(read_deleted="yes")
    for backup in cinder.objects.BackupList.get_all(cinder.context, filters=filters):
        volume = cinder.objects.Volume.get_by_id(with_deleted, backup.volume_id)
        cinder.volumes.secure_file_operations_enabled(cinder.context, volume)
    if cinder.backups.check_support_to_force_delete(cinder.context, host) != RELAYED:
        sys.exit(f"cinder-backup on {host} is alive")


def cleanup(cinder: Cinder, claims: list[str]) -> None:
    """What ``POST /workers/cleanup`` sends. Cinder itself checks again whether the service is up. It finds
    no service by ``service_id``."""
    for claim in claims:
        host, _, resource = claim.partition(":")
        request = cinder.objects.CleanupRequest(host=host, resource_id=resource, is_up=False)
        cinder.scheduler.work_cleanup(cinder.context, request)


def resume(cinder: Cinder, volume_ids: list[str]) -> None:
    """Send a cleanup request to each volume's back end. It queues behind the owner's request, and ``until``
    voids it once a daemon has claimed the volume. So it does nothing if the daemons are merely slow."""
    for volume in cinder.objects.VolumeList.get_all(cinder.context, filters={"id": volume_ids}):
        for worker in cinder.db.worker_get_all(cinder.context, resource_id=volume.id, status="deleting"):
            if worker.service_id is None:
                request = cinder.objects.CleanupRequest(
                    host=volume.host, cluster_name=volume.cluster_name, resource_id=volume.id,
                    until=worker.updated_at + timedelta(seconds=1))   # RPC drops the fraction
                cinder.volumes.do_cleanup(cinder.context, request)


if __name__ == "__main__":
    command, *arguments = sys.argv[1:]
    if command == "divert":
        divert(Cinder(), arguments[0])
    elif command == "resume":
        resume(Cinder(), arguments)
    elif command == "flush":
        flush(Cinder(), arguments[0])
    else:
        cleanup(Cinder(), arguments)
