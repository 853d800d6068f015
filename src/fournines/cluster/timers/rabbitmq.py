"""RabbitMQ: how soon peers and clients detect a silent broker."""

from __future__ import annotations

from fournines.cluster.timers.backends import BACKENDS_WITHIN
from fournines.cluster.timers.definition import Definition, Fixed, Share

DEFINITIONS: tuple[Definition, ...] = (
    Share("rabbitmq.net_ticktime", 0.6, of=BACKENDS_WITHIN, at_least=2, at_most=60, grain=1,
          source="Erlang kernel(6) net_ticktime: a silent node is down after 0.75 to 1.25 of it, whole "
                 "seconds; RabbitMQ nettick guide",
          because="The only detector of a broker that hangs on a running host. Below 2 s, Erlang's four "
                  "ticks are too close together for a busy scheduler."),
    Share("rabbitmq.peer_user_timeout", 0.3, of=BACKENDS_WITHIN, at_least=0.8, at_most=30.0,
          source="tcp(7) TCP_USER_TIMEOUT; Erlang kernel(6) inet_dist_connect_options, "
                 "inet_dist_listen_options, inet_default_connect_options",
          because="A host that acknowledges nothing is powered off or cut off. The kernel detects that "
                  "sooner than net ticks."),
    Fixed("rabbitmq.heartbeat", 60, source="RabbitMQ heartbeats guide (default 60, whole seconds)",
          because="A connection uses the lower of the broker's and the client's value, and oslo.messaging "
                  "paces itself by its own. A lower value here would disconnect idle clients that have "
                  "default settings. Our services request oslo.messaging.heartbeat_timeout."),
    Share("rabbitmq.aten_poll_interval", 1 / 5, of=BACKENDS_WITHIN, at_least=0.5, at_most=5.0,
          source="aten README poll_interval (default 5 s): the failure detector of RabbitMQ's quorum "
                 "queues",
          because="A quorum queue whose leader is silent elects another after one to two polls."),
)
