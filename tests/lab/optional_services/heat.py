"""Heat through the openstack client."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services.client import CONTROLLERS, client, eventually, openstack, shown

SCALING = """\
heat_template_version: 2021-04-16
resources:
  group:
    type: OS::Heat::AutoScalingGroup
    properties: {min_size: 1, max_size: 2, resource: {type: OS::Neutron::Net, properties: {name: NAME}}}
  grow:
    type: OS::Heat::ScalingPolicy
    properties:
      {auto_scaling_group_id: {get_resource: group}, adjustment_type: change_in_capacity,
       scaling_adjustment: 1}
outputs:
  url: {value: {get_attr: [grow, alarm_url]}}
"""
SLOW = """\
heat_template_version: 2021-04-16
parameters:
  seconds: {type: number}
resources:
  slow: {type: OS::Heat::TestResource, properties: {action_wait_secs: {create: {get_param: seconds}}}}
"""
_WORKING = ("SELECT stack.name, host FROM service JOIN resource USING (engine_id) "
            "JOIN stack ON stack.id = stack_id")
_POST = 'curl --silent --cacert "$OS_CACERT" --output /dev/null --write-out "%{http_code}" -X POST "$0"'


def use(plane: ControlPlane, name: str, meanwhile: Callable[[], None] = lambda: None) -> None:
    """Create a stack of networks, and scale it through a signed URL. That takes the CloudFormation API, a
    user in Heat's domain and a trust."""
    (template := plane.file.parent / "scaling.yaml").write_text(SCALING.replace("NAME", f"stack-{name}"))
    openstack(plane, f"stack create --template {template} --wait {name}")
    url = shown(plane, f"stack output show {name} url")["output_value"]
    meanwhile()
    assert client(plane, "sh", "-c", _POST, url.replace("Signature=", "Signature=x")) == "403"
    assert client(plane, "sh", "-c", _POST, url) == "200"
    eventually(lambda: len(shown(plane, f"network list --name stack-{name}")) == 2, "the group did not grow")


def create_while_keystone_stalls(plane: ControlPlane) -> None:
    """The engine waits two minutes for the stack's trust, and only then replies to the API."""
    (template := plane.file.parent / "slow.yaml").write_text(SLOW)
    for node in CONTROLLERS:
        on(plane.lab, node, "systemd-run", "mariadb", "--execute",
           "LOCK TABLES keystone.trust WRITE; DO SLEEP(120)")
    began = time.monotonic()
    openstack(plane, f"stack create --template {template} --parameter seconds=1 stalled")
    assert time.monotonic() - began > 100
    eventually(lambda: shown(plane, "stack show stalled")["stack_status"] == "CREATE_COMPLETE",
               "the stack is not complete", 2.0)
    openstack(plane, "stack delete --yes --wait stalled")


def start_slow_stack(plane: ControlPlane, node: str) -> str:
    """The name of a stack that the node's engine is working on. Engines take turns."""
    (template := plane.file.parent / "slow.yaml").write_text(SLOW)

    def engine(name: str) -> str:
        rows = on(plane.lab, node, "mariadb", "--skip-column-names", "heat", "--execute", _WORKING)
        return dict(row.split() for row in rows.splitlines()).get(name, "")

    for number in itertools.count():
        assert number < 12, f"{node}'s engine took no stack"
        name = f"slow-{number}"
        openstack(plane, f"stack create --template {template} --parameter seconds=3600 {name}")
        if eventually(lambda: engine(name), "no engine took the stack", 2.0) == node:  # noqa: B023
            break
        openstack(plane, f"stack delete --yes {name}")
    return name


def fails_and_can_be_updated(plane: ControlPlane, stack: str) -> None:
    eventually(lambda: shown(plane, f"stack show {stack}")["stack_status"] == "CREATE_FAILED",
               "the stack is still in progress", 30.0)
    openstack(plane, f"stack update --existing --parameter seconds=1 --wait {stack}")
    assert shown(plane, f"stack show {stack}")["stack_status"] == "UPDATE_COMPLETE"
