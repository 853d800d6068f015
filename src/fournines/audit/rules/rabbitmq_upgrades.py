"""RabbitMQ: settings that version 3 accepts and version 4 does not."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.rabbitmq import brokers
from fournines.findings import Severity

LEAST_FRAME_BYTES = 8192


@rule("RMQ101", Severity.WARNING, Effect.OUTAGE, "A setting with which RabbitMQ 4 does not boot",
      consequence="The broker runs until it is upgraded, and then fails to boot.",
      fix="remove the line before the upgrade", source="RabbitMQ 4.0.1 release notes, breaking changes",
      versions="RabbitMQ 4.0 and newer")
def removed_settings(cloud: Cloud) -> Hits:
    for broker in brokers(cloud):
        for setting in broker.starting("cluster_formation.randomized_startup_delay_range."):
            yield Hit(setting.at, f"{setting.name} was removed in 4.0")
        version = broker.setting("classic_queue.default_version")
        if version is not None and version.value == "1":
            yield Hit(version.at, "classic queues of version 1 were removed in 4.0")


@rule("RMQ102", Severity.WARNING, Effect.OUTAGE, "A frame_max that RabbitMQ 4.1 refuses",
      consequence="Clients that adopt the broker's value cannot connect after the upgrade.",
      fix="remove frame_max: the default is 131072", source="RabbitMQ 4.1.0 release notes, breaking changes",
      versions="RabbitMQ 4.1 and newer")
def small_frames(cloud: Cloud) -> Hits:
    for broker in brokers(cloud):
        size = broker.setting("frame_max") or broker.setting("rabbit.frame_max")
        if size and re.fullmatch("[0-9]{1,4}", size.value) and 0 < int(size.value) < LEAST_FRAME_BYTES:
            yield Hit(size.at, f"frame_max is {size.value}, below {LEAST_FRAME_BYTES}")
