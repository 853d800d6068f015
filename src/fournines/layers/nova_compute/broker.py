"""The computes' broker accounts, which have rights only to the names that their daemons use.

RabbitMQ's ``configure`` declares a queue or an exchange. Publishing needs ``write`` on the exchange, and
consuming ``read`` on the queue. Binding needs ``write`` on the queue and ``read`` on the exchange.
"""

from __future__ import annotations

import re
from dataclasses import replace

from fournines.blueprint.contribution import BrokerAccount, BrokerRights
from fournines.cluster.topology import COMPUTE, Cluster
from fournines.layers.common import oslo

NOVA = BrokerAccount(oslo.COMPUTE_USER, "compute.nova.broker")
CEILOMETER = BrokerAccount(oslo.COMPUTE_AGENT_USER, "compute.ceilometer.broker")
_COMPUTE_TOPICS = r"compute(-alt)?(\..+|_fanout(_.+)?)?"
_DEFAULT_EXCHANGE = r"amq\.default"   # replies go through it, and it delivers to any queue


def accounts(cluster: Cluster) -> tuple[BrokerAccount, ...]:
    """Those that the computes hold, with their rights."""
    return (_nova(cluster), *((_ceilometer(cluster),) if "ceilometer" in cluster.specs.api.services else ()))


def _nova(cluster: Cluster) -> BrokerAccount:
    """Other daemons' reply queues have their own process name, or a random one that cannot be guessed."""
    process = _names(cluster, "nova", "processname", "nova-compute")
    read = (_names(cluster, "nova", "control_exchange", "nova"), _COMPUTE_TOPICS,
            f"reply_([0-9a-f]{{32}}|[^:]+:{process}.*)")
    topics = (_names(cluster, "nova", "topics", "notifications"),
              _names(cluster, "nova", "versioned_notifications_topics", "versioned_notifications"))
    declared = (*read, "scheduler_fanout", *(rf"{each}\.[a-z]+" for each in topics))
    return replace(NOVA, rights=BrokerRights(
        _any(*declared), _any(*declared, _DEFAULT_EXCHANGE), _any(*read)))


def _ceilometer(cluster: Cluster) -> BrokerAccount:
    """The agent only sends samples. It declares and binds their queue, but cannot read it."""
    exchange = _names(cluster, "ceilometer", "control_exchange", "ceilometer")
    declared = _any(exchange, _names(cluster, "ceilometer", "topics", "notifications") + r"\.sample")
    return replace(CEILOMETER, rights=BrokerRights(declared, declared, _any(exchange)))


def _names(cluster: Cluster, service: str, option: str, default: str) -> str:
    """A pattern for an option's default, and for what the operator sets it to."""
    values = oslo.configured(cluster, cluster.with_role(COMPUTE), service, option)
    names = dict.fromkeys((default, *(name.strip() for value in values for name in value.split(","))))
    return f"({'|'.join(map(re.escape, names))})"


def _any(*patterns: str) -> str:
    return f"^({'|'.join(patterns)})$"
