"""The statements of the work watchdog and of repair, in the tables of each locked release."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.cinder import work as cinder
from fournines.layers.openstack.tenant_work import facts, idleness, pauses, watchdog
from fournines.on_node.openstack import heat_stacks, work_watchdog
from fournines.operations import repair
from layers.openstack.optional import cloud, content
from upstream.sandbox import SOCKET

COVERS = ("layers/openstack/services/cinder/work.py", "layers/openstack/services/designate/__init__.py",
          "layers/openstack/services/glance/__init__.py", "layers/openstack/services/heat/work.py",
          "layers/openstack/services/neutron/ovn.py", "layers/openstack/services/nova/work.py",
          "layers/openstack/services/octavia/work.py", "layers/openstack/tenant_work/",
          "on_node/openstack/work_watchdog.py",
          "on_node/openstack/heat_stacks.py")
OLD = datetime.now(UTC).replace(tzinfo=None, microsecond=0) - timedelta(hours=7)


@pytest.fixture(scope="module")
def opened(tmp_path_factory):
    return cloud(tmp_path_factory.mktemp("work"), "heat, octavia, designate")


class Rows:
    """Old rows in a sandbox, and what Fournines does with them."""

    def __init__(self, sandbox, opened):
        self.sandbox, self.site = sandbox, opened.site(opened.store())
        given = json.loads(content(opened.blueprint_with_placeholders(), "ctl1", watchdog.SETTINGS))
        given |= {"database": {"unix_socket": str(sandbox.path(SOCKET)), "user": "root"}, "rbd": {}}
        self.settings = work_watchdog.Settings(**given)
        sandbox.insert("keystone.project", id="p", name="p", domain_id="default")

    def add(self, table, **columns):
        return self.sandbox.insert(table, **{"created_at": OLD, "updated_at": OLD, **columns})

    def volume(self, name, status, **columns):
        defaults = {"attach_status": "detached", "host": "ctl1@ceph#ceph", "size": 1, "use_quota": 1}
        self.add("cinder.volumes", id=name, status=status, deleted=0, **{**defaults, **columns})

    def backup(self, name, status, host, **columns):
        self.add("cinder.backups", id=name, status=status, host=host, deleted=0, **columns)

    def server(self, name, vm_state, task=None, host="cmp1"):
        self.add("nova.instances", uuid=name, vm_state=vm_state, task_state=task, host=host, deleted=0)
        self.add("nova_api.instance_mappings", instance_uuid=name)

    def attach(self, volume, server):
        self.add("cinder.volume_attachment", id=f"{volume}-{server}", volume_id=volume, instance_uuid=server,
                 connection_info="{}", deleted=0)

    def states(self, table, column="status", key="id"):
        return dict(self.sandbox.sql(f"SELECT {key}, {column} FROM {table}"))

    def run(self, request):
        return {"rc": 0, "stdout": self.sandbox.run(*request.argv, stdin=request.stdin)}

    def ask(self, probe):
        return probe.parse(self.run(probe.requests["ctl1"]))

    def repair(self, busy=(), queues=(), domains=(), age_s=1.0, off=()):
        """Repair all that is stuck. Returns the reason for each that is left."""
        stuck = self.ask(facts.probe(self.site)).stuck
        candidates = self.ask(repair.candidates_probe(self.site, stuck))
        values = {}
        for node in self.site.cluster.nodes:
            units = {daemon.unit: {"busy": "has a job" * ((daemon.unit, node.name) in busy), "age_s": age_s}
                     for each in candidates for daemon in each.suspects.daemons}
            values[node.name] = {idleness.JOBS: units, idleness.QUEUES: queues,
                                 f"compute.domains on {node.name}": tuple(
                                     domain for domain in domains if domain.host == node.name)}
        values |= {name: {} for name in off}
        left = {}
        for resource in stuck:
            candidate, reason = repair.choose(self.site, resource, candidates, [Snapshot(values, {})])
            if candidate is None:
                left[resource.id] = reason
            else:
                self.run(*repair._step(self.site, candidate).do["ctl1"])
        return left


@pytest.fixture
def rows(sandbox, opened):
    return Rows(sandbox, opened)


def test_every_other_statement_runs(rows):
    watching = work_watchdog.Watchdog(rows.settings)
    watching.poll()
    watching.settle_without_loss()
    watching.keep_away("ctl3")
    assert heat_stacks.read({**rows.settings.database, "database": "heat"}).parents == {}
    for request in (pauses._disable_backups("ctl1", "test")[0], pauses._enable_backups("ctl1", "test")):
        rows.run(request)
    for listing in facts.listings(rows.site.cluster):
        rows.sandbox.sql(f"SELECT {listing.addressed}, {listing.related} FROM {listing.table} t")
        for each in listing.repairs:
            watching.query(*listing.transaction(each, "'none'", "TRUE"))
    assert rows.ask(facts.probe(rows.site)) == facts.WorkFacts((), {}, {})


def test_the_watchdog_settles_only_what_names_the_controller_that_is_gone(rows):
    for name, host in (("lost", "ctl3"), ("queued", "ctl1"), ("unscheduled", None), ("cloning", "ctl3")):
        rows.volume(name, "backing-up")
        rows.backup(name, "creating", host, volume_id=name)
    rows.volume("new-clone", "creating", use_quota=0, display_name="backup-vol-cloning")
    rows.volume("attached", "backing-up", attach_status="attached")
    rows.volume("clone", "backing-up", use_quota=0)
    rows.backup("attached", "creating", "ctl3", volume_id="attached", temp_volume_id="clone")
    rows.volume("target", "restoring-backup")
    rows.backup("restored", "restoring", "ctl3", restore_volume_id="target")
    for host in ("ctl1", "ctl3"):
        rows.volume(f"on-{host}", "creating")
        service = rows.add("cinder.services", host=f"{host}@ceph", uuid=host, deleted=0)
        rows.add("cinder.workers", resource_id=f"on-{host}", status="creating", service_id=service)
    rows.volume("placed", "creating")
    scheduler = rows.add("cinder.services", host="ctl3", binary="cinder-scheduler", uuid="s", deleted=0)
    rows.add("cinder.workers", resource_id="placed", status="creating", service_id=scheduler)
    watching, commands, before = work_watchdog.Watchdog(rows.settings), [], rows.states("cinder.backups")

    watching.run = lambda argv: commands.append(argv[-2:])   # the queue cannot be flushed
    watching.settle("ctl3")
    assert rows.states("cinder.backups") == before
    assert commands == [("cleanup", "ctl3@ceph:on-ctl3"), ("flush", "ctl3")]

    watching.run = lambda argv: True
    watching.settle("ctl3")
    assert rows.states("cinder.backups") == {**before, "lost": "error", "attached": "error",
                                             "restored": "available"}
    assert rows.states("cinder.volumes") == {
        "lost": "available", "attached": "in-use", "clone": "deleting", "target": "error_restoring",
        "queued": "backing-up", "unscheduled": "backing-up", "cloning": "backing-up", "new-clone": "creating",
        "on-ctl1": "creating", "on-ctl3": "creating", "placed": "creating"}
    assert rows.states("cinder.workers", "service_id", "resource_id")["clone"] is None


def test_the_watchdog_records_only_a_deletion_that_the_api_had_accepted(rows):
    now = datetime.now(UTC).replace(tzinfo=None)
    rows.volume("accepted", "deleting", terminated_at=OLD)
    rows.volume("reset", "deleting")
    rows.volume("reset-after-a-failure", "deleting", terminated_at=OLD - timedelta(days=1))
    rows.volume("at-the-api", "deleting", terminated_at=now, updated_at=now)
    rows.volume("claimed", "deleting", terminated_at=OLD)
    rows.add("cinder.workers", resource_id="claimed", status="deleting", service_id=1)

    work_watchdog.Watchdog(rows.settings).settle_without_loss()

    assert rows.states("cinder.workers WHERE status = 'deleting'", "service_id", "resource_id") == {
        "accepted": None, "claimed": 1}


def test_the_watchdog_fails_only_a_build_that_its_compute_has_given_up(rows):
    for name, task in (("given-up", None), ("handed-back", "scheduling"), ("starting", None)):
        rows.server(name, "building", task, None)
    rows.add("placement.allocations", consumer_id="starting")

    work_watchdog.Watchdog(rows.settings).settle_without_loss()

    assert rows.states("nova.instances", "vm_state", "uuid") == {
        "given-up": "error", "handed-back": "building", "starting": "building"}


def test_repair_leaves_what_a_daemon_has_or_can_still_receive(rows):
    for host in ("ctl1", "ctl2", "ctl3"):
        rows.volume(f"of-{host}", "backing-up")
        rows.backup(f"on-{host}", "creating", host, volume_id=f"of-{host}")
    rows.volume("target", "creating")
    rows.backup("restored", "restoring", "ctl1", restore_volume_id="target")

    left = rows.repair(busy=[(cinder.BACKUP_UNIT, "ctl1")], queues=("cinder-backup.ctl2", "compute.cmp1"))

    assert left["on-ctl1"] == left["restored"]
    assert left["on-ctl1"] == "its work may still be alive: cinder-backup on ctl1 has a job"
    assert left["on-ctl2"] == "its work may still be alive: requests wait in the queue cinder-backup.ctl2"
    assert rows.states("cinder.backups") == {"on-ctl1": "creating", "on-ctl2": "creating", "on-ctl3": "error",
                                             "restored": "restoring"}
    assert rows.states("cinder.volumes") == {"of-ctl1": "backing-up", "of-ctl2": "backing-up",
                                             "of-ctl3": "available", "target": "creating"}


def test_repair_changes_a_revert_as_a_whole_and_needs_ceph_for_an_extension(rows):
    rows.volume("reverted", "reverting")
    rows.add("cinder.snapshots", id="s", volume_id="reverted", status="restoring", deleted=0)
    rows.volume("extended", "extending")
    assert "it is not known that Ceph has the size" in rows.repair()["extended"]
    assert rows.states("cinder.volumes") == {"reverted": "error", "extended": "extending"}
    assert rows.states("cinder.snapshots") == {"s": "available"}


def test_repair_leaves_servers_in_a_state_that_nova_accepts(rows):
    rows.server("shelved", "shelved_offloaded", "unshelving", None)
    rows.server("unplaced", "building", None, None)
    rows.server("spawning", "building", "spawning")
    rows.server("resizing", "active", "resize_migrating")
    rows.server("vanished", "active", "rebooting")
    for name in ("stayed", "moved"):
        rows.server(name, "active", "migrating")
        rows.add("nova.migrations", instance_uuid=name, status="running", deleted=0)
    rows.add("nova_api.build_requests", instance_uuid="request")

    left = rows.repair(domains=[Domain("stayed", "cmp1", "active"), Domain("moved", "cmp2", "active"),
                                Domain("resizing", "cmp1", "stopped")])

    assert set(left) == {"unplaced", "request", "resizing", "moved"}
    assert rows.states("nova.instances", "CONCAT_WS(' ', vm_state, task_state)", "uuid") == {
        "shelved": "shelved_offloaded", "unplaced": "building", "spawning": "error", "vanished": "error",
        "resizing": "active resize_migrating", "stayed": "active", "moved": "active migrating"}
    assert rows.states("nova.migrations", key="instance_uuid") == {"stayed": "error", "moved": "running"}


def test_a_compute_that_is_off_holds_back_only_the_servers_that_it_may_have(rows):
    rows.server("elsewhere", "active", "rebooting")
    rows.server("there", "active", "rebooting", "cmp2")
    left = rows.repair(domains=[Domain("elsewhere", "cmp1", "active")], off=["cmp2"])
    assert left == {"there": "its work may still be alive: nova-compute on cmp2 cannot be asked"}


def test_a_lost_evacuation_ends_with_its_migration(rows):
    rows.server("evacuated", "active", "rebuilding")
    rows.add("nova.migrations", instance_uuid="evacuated", status="accepted", deleted=0)
    assert rows.repair() == {}
    assert rows.states("nova.migrations", key="instance_uuid") == {"evacuated": "error"}


def test_a_backup_is_waited_for_however_long_it_takes(rows):
    rows.backup("slow", "creating", "ctl1")
    assert rows.ask(facts.probe(rows.site)).jobs(cinder.BACKUP_UNIT, "ctl1") == {"backup": 1}


def test_repair_compares_an_attachment_with_its_own_server(rows):
    for name in ("a", "b"):
        rows.server(name, "active")
    rows.server("shelved", "shelved_offloaded", host=None)
    volumes = {"has": ("attaching", "a"), "lacks": ("reserved", "a"), "shared": ("attaching", "a", "b"),
               "other": ("attaching", "b"), "root": ("attaching", "b"), "kept": ("reserved", "shelved")}
    for name, (status, *servers) in volumes.items():
        rows.volume(name, status)
        for server in servers:
            rows.attach(name, server)
    rows.add("nova.block_device_mapping", volume_id="root", instance_uuid="b", boot_index=0, deleted=0)

    left = rows.repair(domains=[Domain("a", "cmp1", "active", frozenset({"has", "shared", "other"}))])

    assert set(left) == {"shared", "other", "root"}
    assert rows.states("cinder.volumes") == {"has": "in-use", "lacks": "available", "shared": "attaching",
                                             "other": "attaching", "root": "attaching", "kept": "reserved"}
    assert rows.sandbox.sql("SELECT id FROM cinder.volume_attachment WHERE deleted") == [("lacks-a",)]


def test_a_lost_change_leaves_its_load_balancer_changeable(rows):
    rows.add("octavia.load_balancer", id="lb", provisioning_status="PENDING_UPDATE")
    for table, parent in (("listener", {"load_balancer_id": "lb"}), ("pool", {"load_balancer_id": "lb"}),
                          ("member", {"pool_id": "pool"})):
        rows.add(f"octavia.{table}", id=table, provisioning_status="PENDING_UPDATE", **parent)

    assert "octavia-api on ctl1 has not been restarted since" in rows.repair(age_s=1e6)["lb"]
    assert rows.repair() == {}

    states = [rows.states(f"octavia.{table}", "provisioning_status")
              for table in ("load_balancer", "listener", "pool", "member")]
    assert states == [{"lb": "ACTIVE"}, {"listener": "ACTIVE"}, {"pool": "ACTIVE"}, {"member": "ERROR"}]


def test_the_jobs_of_a_back_end_on_one_controller_are_waited_for(rows):
    rows.volume("v", "creating", updated_at=OLD + timedelta(hours=6))
    service = rows.add("cinder.services", host="cloud-nfs@nfs", binary="cinder-volume", uuid="s", deleted=0)
    rows.add("cinder.workers", resource_id="v", status="creating", service_id=service)
    assert rows.ask(facts.probe(rows.site)).jobs(cinder.SINGLE_UNIT, "ctl2") == {"volume": 1}


def test_only_the_rows_that_earlier_versions_damaged_are_corrected(rows):
    instance = {"nova_object.data": {"vm_state": "error", "task_state": None}}
    rows.add("nova_api.build_requests", instance_uuid="request", instance=json.dumps(instance))
    for name in ("ours", "theirs"):
        rows.volume(name, "available", attach_status="attached", previous_status="backing-up")
        rows.server(name, "error", host=None)
        rows.add("nova.instance_system_metadata", instance_uuid=name, key="shelved_at", deleted=0)
        rows.add("octavia.load_balancer", id=name, provisioning_status="ERROR",
                 operating_status="ONLINE" if name == "ours" else "ERROR")
    rows.backup("b", "available", "ctl1", volume_id="ours",
                fail_reason="A controller was lost. Delete this backup, and try again.")
    rows.add("nova.instance_faults", instance_uuid="theirs")
    corrections = [each for service in chosen(rows.site.cluster) for each in service.work.corrections]
    assert set(rows.ask(facts.probe(rows.site)).damaged) == {each.what for each in corrections}

    for each in corrections:
        rows.sandbox.sql(each.statement)

    assert rows.ask(facts.probe(rows.site)).damaged == ()
    assert rows.states("cinder.volumes") == {"ours": "in-use", "theirs": "available"}
    assert rows.states("nova.instances", "vm_state", "uuid") == {
        "ours": "shelved_offloaded", "theirs": "error"}
    assert rows.states("octavia.load_balancer", "provisioning_status") == {
        "ours": "ACTIVE", "theirs": "ERROR"}
    (text,) = rows.states("nova_api.build_requests", "instance").values()
    assert json.loads(text)["nova_object.data"] == {"vm_state": "building", "task_state": "scheduling"}
