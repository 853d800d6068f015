"""ocf:openstack:rabbitmq: a single RabbitMQ broker whose data moves with it."""

from __future__ import annotations

from fournines.on_node.ocf import dependencies
from fournines.on_node.ocf.agent import ERR_CONFIGURED, ERR_GENERIC, Failure, Parameter
from fournines.on_node.ocf.api import PATIENCE
from fournines.on_node.ocf.data import DISK, DataAgent
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.unit import Process


class RabbitMq(DataAgent):
    """The check sends the AMQP header, which the broker answers in milliseconds. rabbitmqctl would take
    seconds to start a second Erlang VM."""

    name = "rabbitmq"
    short = "RabbitMQ message broker"
    about = ("Runs RabbitMQ through its systemd unit. The monitor connects and expects the start of the "
             "AMQP handshake.")
    parameters = (configuration("/etc/rabbitmq/rabbitmq.conf"), units("rabbitmq-server.service"),
                  Parameter("address", "string", "127.0.0.1", "Where the broker listens", "Its address."),
                  Parameter("port", "integer", str(dependencies.BROKER_PORT), "Its TCP port", "Of AMQP."),
                  PATIENCE, *DISK)
    program = "beam.smp"

    def validate(self) -> None:
        if not self.value("port").isdigit():
            raise Failure(ERR_CONFIGURED, f"port is no number: {self.value('port')}")
        self.seconds("answer_within")
        super().validate()

    def check_health(self, running: dict[str, list[Process]]) -> None:
        place = (self.value("address"), int(self.value("port")))
        within_s = self.seconds("answer_within")
        if not dependencies.broker_answers([place], within_s):
            raise Failure(ERR_GENERIC, f"no answer in AMQP from {place[0]}:{place[1]} within {within_s:g} s")


AGENT = RabbitMq()
