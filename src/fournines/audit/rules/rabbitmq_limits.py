"""RabbitMQ: limits that stop healthy clients, or that are not in effect."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.rabbitmq import brokers
from fournines.findings import Severity

LEAST_CONSUMER_TIMEOUT_MS = 60_000


@rule("RMQ106", Severity.WARNING, Effect.OUTAGE, "A consumer timeout of less than a minute",
      consequence="The broker closes the channel of a consumer that is briefly slow, and many clients do not "
                  "open it again.",
      fix="remove consumer_timeout: its unit is milliseconds, and the default is 30 minutes",
      source="github.com/rabbitmq/rabbitmq-server, issue 9046")
def short_consumer_timeout(cloud: Cloud) -> Hits:
    for broker in brokers(cloud):
        limit = broker.setting("consumer_timeout") or broker.setting("rabbit.consumer_timeout")
        if limit and re.fullmatch("[0-9]{1,5}", limit.value) and int(limit.value) < LEAST_CONSUMER_TIMEOUT_MS:
            yield Hit(limit.at, f"consumer_timeout is {int(limit.value) / 1000:g} s")


@rule("RMQ107", Severity.WARNING, Effect.BLIND, "An absolute and a relative limit for one resource",
      consequence="The broker uses only one of them (RabbitMQ 3.10: the relative one), so the alarm may come "
                  "after the memory or the disk has run out.",
      fix="remove one of the two", source="rabbit.schema of RabbitMQ 3.10")
def two_limits(cloud: Cloud) -> Hits:
    for broker in brokers(cloud):
        for name in ("vm_memory_high_watermark", "disk_free_limit"):
            absolute, relative = broker.setting(f"{name}.absolute"), broker.setting(f"{name}.relative")
            if absolute is not None and relative is not None:
                yield Hit(absolute.at, f"{name} is both {absolute.value} and {relative.value} of the memory")
