"""A conductor's claims, and how a lost build is failed, with the conductor of each locked release."""

from __future__ import annotations

from textwrap import dedent

from fournines.on_node.openstack.nova_work import REASON

COVERS = ("on_node/openstack/build_claims.py", "on_node/openstack/nova_conductor.py",
          "on_node/openstack/nova_work.py")
# Nothing listens there. The scheduler's answer is given.
PLACEMENT = "[placement]\nauth_type = none\nendpoint_override = http://127.0.0.1:8778\n"
_PREAMBLE = """
from fournines.on_node.openstack import nova_conductor, build_claims, nova_work
import os, uuid
from unittest import mock
from nova import context as contexts, objects

nova = nova_work.Nova()
conductor = nova._conductor
context = contexts.RequestContext("user", "project", is_admin=True)
cell = next(each for each in objects.CellMappingList.get_all(context) if not each.is_cell0())
objects.HostMapping(context, host="cmp1", cell_mapping=cell).create()
flavor = objects.Flavor(context, name="f", flavorid="f", vcpus=1, memory_mb=64, root_gb=1)
flavor.create()
conductor._schedule_instances = lambda *_, **__: [[objects.Selection(
    service_host="cmp1", nodename="cmp1", limits=None, allocation_request=None)]]
conductor._recheck_quota = lambda *_, **__: None
sent = []
nova_conductor._send = lambda self, context, instance, **others: sent.append(claims())

class Died(BaseException):
    pass

def claims():
    return build_claims._execute(f"SELECT instance_uuid, token FROM {build_claims.TABLE}")

def request(name):
    server = str(uuid.uuid4())
    instance = objects.Instance(
        context, uuid=server, display_name=name, vm_state="building", task_state="scheduling", flavor=flavor,
        project_id="project", user_id="user", system_metadata={}, metadata={}, image_ref="", root_gb=1)
    disks = objects.BlockDeviceMappingList(objects=[objects.BlockDeviceMapping(
        context, instance_uuid=server, source_type="volume", destination_type="volume", volume_id=name,
        volume_size=1, boot_index=0, device_name=None)])
    spec = objects.RequestSpec.from_components(context, server, {}, flavor, None, None, {}, None, None,
                                               security_groups=objects.SecurityGroupList(objects=[]))
    spec.create()
    build = objects.BuildRequest(context, instance_uuid=server, instance=instance, project_id="project",
                                 block_device_mappings=disks, tags=objects.TagList(objects=[]))
    build.create()
    objects.InstanceMapping(context, instance_uuid=server, project_id="project", user_id="user",
                            cell_mapping=None).create()
    return dict(build_requests=[build], request_specs=[spec], image={}, admin_password="", injected_files=[],
                requested_networks=None, block_device_mapping=disks, tags=None)

def lose(stage):
    def die(*_, **__):
        assert build_claims.is_held(dict(claims())[server])
        raise Died

    message = request(stage)
    server = message["build_requests"][0].instance_uuid
    with mock.patch.object(conductor, stage, die):
        try:
            conductor.schedule_and_build_instances(context, **message)
        except Died:
            pass
    assert not build_claims.is_held(dict(claims())[server])
    return message["build_requests"][0]

def settle():
    arguments = [f"{server}:{token}" for server, token in claims()]
    with mock.patch.object(nova_work, "Nova", lambda: nova):
        nova_work.main(arguments)
        nova_work.main(arguments)   # another controller, which is too late
    assert not claims()
"""
STAGES = ("_schedule_instances", "_recheck_quota", "_create_tags", "_delete_build_request",
          "_create_and_bind_arq_for_instance")
OUTCOMES = """
    SELECT i.display_name, i.vm_state, i.task_state, m.cell_id IS NOT NULL,
        (SELECT GROUP_CONCAT(f.message) FROM {0}.instance_faults f WHERE f.instance_uuid = i.uuid)
            LIKE CONCAT('Build of instance % aborted: ', '{1}'),
        (SELECT GROUP_CONCAT(d.volume_id) FROM {0}.block_device_mapping d
            WHERE d.instance_uuid = i.uuid AND d.deleted = 0)
    FROM {0}.instances i JOIN nova_api.instance_mappings m ON m.instance_uuid = i.uuid WHERE i.deleted = 0"""


def in_nova(sandbox, program):
    sandbox.write("/etc/nova/nova.conf", sandbox.path("/etc/nova/nova.conf").read_text() + PLACEMENT)
    return sandbox.python(f"{_PREAMBLE}{dedent(program)}\nos._exit(0)")


def test_a_build_that_is_lost_at_any_stage_ends_in_error_with_its_volumes(sandbox):
    in_nova(sandbox, f"""
        for stage in {STAGES}:
            lose(stage)
        settle()
    """)
    found = [row for cell in ("nova_cell0", "nova") for row in sandbox.sql(OUTCOMES.format(cell, REASON))]
    assert sorted(found) == sorted((stage, "error", None, 1, 1, stage) for stage in STAGES)
    assert sandbox.sql("SELECT * FROM nova_api.build_requests") == []


def test_a_lost_build_that_its_owner_has_deleted_does_not_return(sandbox):
    in_nova(sandbox, """
        for stage in ("_schedule_instances", "_recheck_quota"):
            lose(stage).destroy()
        settle()
    """)
    for cell in ("nova_cell0", "nova"):
        assert sandbox.sql(f"SELECT uuid FROM {cell}.instances WHERE deleted = 0") == []


def test_a_build_has_no_claim_when_a_compute_is_sent_it(sandbox):
    in_nova(sandbox, """
        conductor.schedule_and_build_instances(context, **request("whole"))
        assert sent == [[]]
    """)
    assert sandbox.sql("SELECT vm_state FROM nova.instances") == [("building",)]
