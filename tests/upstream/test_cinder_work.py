"""The scripts that run inside Cinder, and the one that reads daemons' reports, with each locked release.

Cinder's managers run in the test's process, behind oslo.messaging's in-process driver.
"""

from __future__ import annotations

from textwrap import dedent

import pytest

from fournines.on_node.openstack import daemon_jobs

COVERS = ("on_node/openstack/cinder_work.py", "on_node/openstack/cinder_manager.py",
          "on_node/openstack/daemon_jobs.py")
_PREAMBLE = """
import eventlet
eventlet.monkey_patch()
import time
from fournines.on_node.openstack import cinder_work

def register_services():
    import pymysql
    from cinder.backup.rpcapi import BackupAPI
    from cinder.objects.base import OBJ_VERSIONS
    from cinder.volume.rpcapi import VolumeAPI
    with pymysql.connect(unix_socket="/run/mysqld/mysqld.sock", user="root", autocommit=True) as connection:
        connection.cursor().execute(
            "UPDATE cinder.services SET object_current_version = %s, rpc_current_version"
            " = IF(topic = 'cinder-backup', %s, %s), report_count = 0, frozen = 0",
            (OBJ_VERSIONS.get_current(), BackupAPI.RPC_API_VERSION, VolumeAPI.RPC_API_VERSION))

import cinder.objects
cinder.objects.register_all()
register_services()
cinder = cinder_work.Cinder()
context, objects = cinder.context, cinder.objects

def serve(topic, server, endpoint):
    from cinder.objects.base import CinderObjectSerializer
    target = cinder.messaging.Target(topic=topic, server=server)
    cinder.rpc.get_server(target, [endpoint], CinderObjectSerializer()).start()

def start_volume_daemon(service_id):
    from cinder import coordination, service
    from fournines.on_node.openstack.cinder_manager import VolumeManager
    coordination.cfg.CONF.set_override("backend_url", "file:///tmp", "coordination")
    coordination.COORDINATOR.start()
    manager = VolumeManager(volume_driver="cinder.tests.fake_driver.FakeLoggingVolumeDriver",
                            host="ctl1@ceph", service_name="ceph")
    manager.driver.set_initialized()
    manager.publish_service_capabilities = lambda context: None
    manager.service_id = service.Service.service_id = service_id
    serve("cinder-volume.ctl1@ceph", "ctl1", manager)
    return manager

def wait_until(holds):
    for _ in range(600):
        if holds():
            return
        time.sleep(0.05)
    raise TimeoutError

def claims():
    return [(row.resource_id, row.status, row.service_id) for row in cinder.db.worker_get_all(context)]
"""
VOLUME, OTHER = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"


def in_cinder(sandbox, program, status):
    """Run it with one volume. ``ctl1`` is the ID of its daemon's service."""
    ctl1 = sandbox.insert("cinder.services", host="ctl1@ceph", binary="cinder-volume", topic="cinder-volume",
                          uuid=VOLUME, deleted=0, disabled=0, created_at="2020-01-01")
    ((volume_type,),) = sandbox.sql("SELECT id FROM cinder.volume_types")
    sandbox.insert("cinder.volumes", id=VOLUME, status=status, attach_status="detached", size=1, deleted=0,
                   host="ctl1@ceph#ceph", project_id="p", volume_type_id=volume_type, use_quota=0)
    names = f"ctl1, VOLUME, OTHER = {ctl1}, {VOLUME!r}, {OTHER!r}\n"
    return sandbox.python(_PREAMBLE + names + dedent(program))


def test_a_deletion_that_no_daemon_has_claimed_is_resumed(sandbox):
    sandbox.insert("cinder.workers", resource_type="Volume", resource_id=VOLUME, status="deleting", deleted=0,
                   updated_at="2020-01-01")
    in_cinder(sandbox, """
        start_volume_daemon(ctl1)
        cinder_work.resume(cinder, [VOLUME])
        wait_until(lambda: not claims())
    """, "deleting")
    assert sandbox.sql("SELECT status FROM cinder.volumes") == [("deleted",)]


def test_deletions_go_on_after_an_error_of_the_database(sandbox):
    sandbox.insert("cinder.snapshots", id=OTHER, volume_id=VOLUME, status="deleting", volume_size=1,
                   deleted=0, project_id="p", use_quota=0)
    in_cinder(sandbox, """
        from oslo_db.exception import DBConnectionError
        manager = start_volume_daemon(ctl1)

        def fail_once(kind):
            def destroy(self):
                kind.destroy = stock
                raise DBConnectionError
            stock, kind.destroy = kind.destroy, destroy

        fail_once(objects.Snapshot)
        manager.delete_snapshot(context, objects.Snapshot.get_by_id(context, OTHER))
        fail_once(objects.Volume)
        manager.delete_volume(context, objects.Volume.get_by_id(context, VOLUME))
        assert not claims()
    """, "deleting")
    assert sandbox.sql("SELECT status FROM cinder.volumes") == [("deleted",)]
    assert sandbox.sql("SELECT status FROM cinder.snapshots") == [("deleted",)]


def test_a_creation_that_an_error_has_ended_is_cleaned_up_at_once(sandbox):
    in_cinder(sandbox, """
        from contextlib import suppress
        from unittest import mock
        from oslo_db.exception import DBConnectionError
        manager = start_volume_daemon(ctl1)
        manager._set_resource_host = mock.Mock(side_effect=DBConnectionError)
        with suppress(DBConnectionError):
            manager.create_volume(context, objects.Volume.get_by_id(context, VOLUME))
        assert not claims()
    """, "creating")
    assert sandbox.sql("SELECT status FROM cinder.volumes") == [("error",)]


def test_uploads_and_deletions_of_snapshots_are_claimed_and_cleaned_up(sandbox):
    sandbox.insert("cinder.snapshots", id=OTHER, volume_id=VOLUME, status="deleting", volume_size=1,
                   deleted=0, project_id="p", use_quota=0)
    in_cinder(sandbox, """
        from cinder.image import glance
        manager = start_volume_daemon(ctl1)
        glance.get_remote_image_service = lambda context, image: (None, image)
        finish = manager.driver.delete_snapshot
        manager.driver.copy_volume_to_image = manager.driver.delete_snapshot = lambda *_: time.sleep(600)

        cinder.volumes.copy_volume_to_image(context, objects.Volume.get_by_id(context, VOLUME), {"id": "i"})
        cinder.volumes.delete_snapshot(context, objects.Snapshot.get_by_id(context, OTHER))
        wait_until(lambda: sorted(claims()) == [(VOLUME, "uploading", ctl1), (OTHER, "deleting", ctl1)])

        from cinder import coordination   # a daemon's locks end with it
        coordination.COORDINATOR.prefix += "later-"
        manager.driver.delete_snapshot = finish
        manager.do_cleanup(context, objects.CleanupRequest(service_id=ctl1))
        wait_until(lambda: not claims())
        import os; os._exit(0)
    """, "uploading")
    assert sandbox.sql("SELECT status FROM cinder.volumes") == [("available",)]
    assert sandbox.sql("SELECT status FROM cinder.snapshots") == [("deleted",)]


@pytest.mark.parametrize(("backup", "expected"), [("restoring", "creating"), ("available", "error")])
def test_the_cleanup_leaves_a_new_volume_that_a_backup_is_restored_to(sandbox, backup, expected):
    sandbox.insert("cinder.backups", id=OTHER, volume_id=OTHER, restore_volume_id=VOLUME, status=backup,
                   deleted=0, user_id="u", project_id="p")
    in_cinder(sandbox, """
        manager = start_volume_daemon(ctl1)
        cinder.db.worker_create(context, resource_type="Volume", resource_id=VOLUME, status="creating",
                                service_id=ctl1)
        manager.do_cleanup(context, objects.CleanupRequest(service_id=ctl1))
        assert not claims()
    """, "creating")
    assert sandbox.sql("SELECT status FROM cinder.volumes") == [(expected,)]


def test_a_queued_request_is_passed_on_before_the_flush_succeeds(sandbox):
    sandbox.insert("cinder.services", host="ctl2", binary="cinder-backup", topic="cinder-backup", uuid=OTHER,
                   deleted=0, disabled=0, updated_at="2100-01-01")
    sandbox.insert("cinder.backups", id=OTHER, volume_id=VOLUME, status="creating", host="ctl3", deleted=0,
                   user_id="u", project_id="p")
    in_cinder(sandbox, """
        import inspect
        from cinder.backup.manager import BackupManager
        for name in ("create_backup", "continue_backup", "restore_backup", "delete_backup",
                     "check_support_to_force_delete", "publish_service_capabilities"):
            ours = inspect.signature(getattr(cinder_work.Relay, name))
            theirs = inspect.signature(getattr(BackupManager, name))
            assert list(ours.parameters)[2:] == list(theirs.parameters)[2:], name

        start_volume_daemon(ctl1)
        cinder.backups.create_backup(context, objects.Backup.get_by_id(context, OTHER))
        cinder_work.start_relay(cinder, "ctl3")
        cinder_work.flush(cinder, "ctl3")
        wait_until(lambda: objects.Backup.get_by_id(context, OTHER).host == "ctl2")
        cinder_work.divert(cinder, "ctl2")
    """, "backing-up")
    assert sandbox.sql("SELECT host, status FROM cinder.backups") == [("ctl2", "creating")]


def test_the_scheduler_takes_a_request_to_clean_up_for_a_daemon_that_is_down(sandbox):
    output = in_cinder(sandbox, """
        from cinder.scheduler.manager import SchedulerManager
        scheduler = SchedulerManager()
        scheduler._cleanup_destination = lambda clusters, service: (
            lambda context, request: print(request.service_id == ctl1, request.resource_id), None, "")
        serve("cinder-scheduler", "ctl2", scheduler)
        cinder_work.cleanup(cinder, [f"ctl1@ceph:{VOLUME}"])
    """, "creating")
    assert output.split() == ["True", VOLUME]


def test_a_report_tells_a_daemon_with_a_job_from_an_idle_one(sandbox):
    """The process asks for its own report. Without the handler, the signal would end it."""
    output = in_cinder(sandbox, """
        import os, pathlib
        from oslo_config.cfg import CONF
        from oslo_reports import guru_meditation_report, opts
        from cinder import version
        from fournines.on_node.openstack import daemon_jobs

        def ask():
            print(repr(daemon_jobs.why_not_idle(pathlib.Path(f"/proc/{os.getpid()}"), folder)), flush=True)

        folder = pathlib.Path("/run/reports")
        folder.mkdir()
        ask()
        manager = start_volume_daemon(ctl1)
        os.environ["OS_OSLO_REPORTS__LOG_DIR"] = str(folder)
        opts.set_defaults(CONF)
        guru_meditation_report.TextGuruMeditation.setup_autorun(version, conf=CONF)
        ask()
        manager.driver.delete_volume = lambda volume: time.sleep(600)
        cinder.volumes.delete_volume(context, objects.Volume.get_by_id(context, VOLUME))
        wait_until(lambda: claims() == [(VOLUME, "deleting", ctl1)])
        ask()
        assert not list(folder.iterdir())
        os._exit(0)
    """, "deleting")
    assert output.splitlines() == ["'cannot report its jobs'", "''", repr(daemon_jobs.HAS_JOB)]
