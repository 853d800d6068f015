"""Warn about options under ``config`` that defeat the recovery target."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.config.rules import placed
from fournines.cluster.config.values import section_of
from fournines.cluster.document import Problem
from fournines.cluster.timers import Timers, derive
from fournines.cluster.topology import Cluster, ServiceOption

_RABBIT, _TOKENS = "oslo_messaging_rabbit", "keystone_authtoken"

# Clients wait this long after a failure, so a higher value than the timer's lengthens an outage.
_WAITS = {
    ("database", "retry_interval"): "oslo.db.retry_interval",
    ("database", "connection_recycle_time"): "oslo.db.recycle",
    (_RABBIT, "heartbeat_timeout_threshold"): "oslo.messaging.heartbeat_timeout",
    (_RABBIT, "kombu_reconnect_delay"): "oslo.messaging.kombu_reconnect_delay",
    (_RABBIT, "rabbit_interval_max"): "oslo.messaging.interval_max",
    (_RABBIT, "rabbit_retry_backoff"): "oslo.messaging.retry_backoff",
    (_RABBIT, "rabbit_retry_interval"): "oslo.messaging.retry_interval",
    ("cache", "memcache_dead_retry"): "oslo.cache.dead_retry",
    ("cache", "memcache_pool_connection_get_timeout"): "oslo.cache.pool_connection_get_timeout",
    ("cache", "memcache_socket_timeout"): "oslo.cache.socket_timeout",
    (_TOKENS, "http_connect_timeout"): "oslo.auth.http_timeout",
    (_TOKENS, "memcache_pool_conn_get_timeout"): "oslo.cache.pool_connection_get_timeout",
    (_TOKENS, "memcache_pool_dead_retry"): "oslo.cache.dead_retry",
    (_TOKENS, "memcache_pool_socket_timeout"): "oslo.cache.socket_timeout",
}
_OFF = ("0", "false", "no", "off")
_NOT_OFF = {
    (_RABBIT, "heartbeat_timeout_threshold"): "without heartbeats a client never notices a lost broker",
    (_RABBIT, "rabbit_quorum_queue"): "classic queues are lost with their broker",
    (_RABBIT, "rabbit_transient_quorum_queue"): "replies are lost with the broker that has their queue",
    (_RABBIT, "amqp_durable_queues"): "queues are lost when the broker moves",
}
_ADDRESS = "it replaces an address that survives the loss of a node"
_FIXED = {
    **dict.fromkeys((("DEFAULT", "transport_url"), ("cache", "memcache_servers"), (_TOKENS, "auth_url"),
                     (_TOKENS, "memcached_servers"), ("coordination", "backend_url"),
                     ("ovn", "ovn_nb_connection"), ("ovn", "ovn_sb_connection"),
                     ("DEFAULT", "nova_metadata_host")), _ADDRESS),
    **dict.fromkeys((("fernet_tokens", "key_repository"), ("credential", "key_repository")),
                    "the controllers share their keys only in the directory that Fournines writes"),
    ("DEFAULT", "host"): "health checks find a service by its node's name",
    ("DEFAULT", "cluster"): "volumes of the former cluster name have no service",
    ("ovn", "ovsdb_probe_interval"): "it sets how soon a lost OVN database member is noticed",
    ("libvirt", "images_type"): "instances on local disks cannot be evacuated from a lost compute",
}


def config_warnings(cluster: Cluster) -> Iterator[Problem]:
    """One warning for each such option."""
    options = list(placed(cluster))
    if not options:
        return
    timers = derive(cluster)
    for path, _, option in options:
        if found := _effect(option, timers):
            yield Problem(path, f"{option} may defeat the recovery target: {found[0]}", found[1])


def _effect(option: ServiceOption, timers: Timers) -> tuple[str, str] | None:
    """The consequence and the remedy."""
    section = section_of(option.section)
    key = ("database" if section.endswith("_database") else section, option.name)
    text = ",".join(option.value.items).lower()
    if key in _FIXED:
        return _FIXED[key], "remove it, or confirm the target with fournines drill run"
    if key in _NOT_OFF and text in _OFF:
        return _NOT_OFF[key], "remove it"
    if key == ("database", "max_retries") and text != "-1":
        return "a service that starts during a database outage gives up", "remove it"
    if key in _WAITS and _number(text) > (timer := timers[_WAITS[key]]).value:
        return (f"it is {text} s, and recover_within gives {timer.shown} ({timer.name})",
                f"write at most {timer.value:g}, or raise recover_within")
    return None


def _number(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return 0.0
