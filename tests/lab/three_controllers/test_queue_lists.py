"""rabbitmqctl lists the other brokers' queues, so repair sees the requests that wait there."""

from __future__ import annotations

import pytest

from fournines.layers.common.layer import Site
from fournines.layers.openstack.tenant_work.idleness import queues_probe
from fournines.operations.context import open_cluster
from lab.conftest import eventually, on
from lab.controlplane import EXAMPLE, ControlPlane
from selection import RELEASES

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(RELEASES[0])]

# Sends one message to a new queue, which this node's broker leads.
SEND = """
import amqp, ssl
with amqp.Connection("192.168.42.12:5671", "sender", "of-a-test", virtual_host="services",
                     ssl={"cert_reqs": ssl.CERT_NONE}, confirm_publish=True) as connection:
    channel = connection.channel()
    channel.queue_declare("cinder-scheduler", durable=True, auto_delete=False,
                          arguments={"x-queue-type": "quorum"})
    channel.basic_publish(amqp.Message(b"work"), routing_key="cinder-scheduler")
"""


@pytest.mark.quick
def test_a_request_that_waits_on_another_broker_is_listed(plane: ControlPlane) -> None:
    """The probe is that of a cloud, in which Cinder's calls have a virtual host of their own."""
    def rabbitmqctl(*words: str) -> None:
        on(plane.lab, "ctl2", "rabbitmqctl", *words)

    cloud = open_cluster(EXAMPLE.with_name("cloud.yaml"))
    listing = queues_probe(Site(cloud.cluster, cloud.timers, {})).requests["ctl1"].argv
    plane.wait_healthy()
    rabbitmqctl("add_vhost", "services")
    rabbitmqctl("add_user", "sender", "of-a-test")
    try:
        rabbitmqctl("set_permissions", "--vhost", "services", "sender", ".*", ".*", ".*")
        on(plane.lab, "ctl2", *cloud.cluster.platform.release.command("python3", "-c", SEND))
        eventually(lambda: "cinder-scheduler" in on(plane.lab, "ctl1", *listing).split(), "it is listed")
    finally:
        rabbitmqctl("delete_user", "sender")
        rabbitmqctl("delete_vhost", "services")
