"""The files of the active-passive broker. They are identical on all nodes, including the node name."""

from __future__ import annotations

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.scripts import script
from fournines.blueprint.volumes import given_to
from fournines.cluster.topology import Cluster, Vip
from fournines.distros import Patch
from fournines.formats import environment, erlang, rabbitmq, systemd
from fournines.layers.common.layer import Site
from fournines.layers.common.resource_agents import shipped
from fournines.layers.rabbitmq.artifacts import (
    ADVANCED,
    BROKER_DROP_IN,
    CONFIG,
    DATADIR,
    DEFINITIONS,
    ENVIRONMENT,
    EPMD_DROP_IN,
    EPMD_PORT,
    LOAD_CODE,
    PORT,
    WRITTEN,
    cookie_file,
    definitions,
    evaluating,
)
from fournines.layers.rabbitmq.spec import MessagingSpec

AGENT = "rabbitmq"
NODENAME = "rabbit@localhost"
HERE = "127.0.0.1"
STOP_S = 120
# See node/rabbitmq_code.py. RabbitMQ puts every available plugin first on the code path and loads each one's
# configuration schema. An empty plugins directory avoids both.
CODE, CODE_SCRIPT = "/usr/lib/fournines/erlang", "/usr/lib/fournines/rabbitmq_code.py"
PLUGINS = "/usr/lib/fournines/rabbitmq-plugins"
WAIT_FOR_COMMIT = "/usr/lib/fournines/rabbitmq_commit.erl"
PATCHES = (LOAD_CODE, WAIT_FOR_COMMIT)
DIRECTORIES = (NodeDirectory(PLUGINS), NodeDirectory(f"{PLUGINS}/rabbit"))
# RabbitMQ 4.0's stable feature flags, and Khepri as the metadata store. Mnesia confirms a new queue before it
# is on disk, so a power loss can erase the queue with its messages. Only a new broker reads this list.
FEATURE_FLAGS = ("khepri_db", "message_containers_deaths_v2", "quorum_queue_non_voters",
                 "rabbit_exchange_type_local_random", "rabbitmq_4.0.0")
# Unlike those of 3.10, RabbitMQ 4's classic queues confirm a message without fsync.
_WRITE_SYNCHRONOUSLY = ("/bin/mount", "--options", "remount,sync", DATADIR)


def vip_of(cluster: Cluster, spec: MessagingSpec) -> Vip:
    """The address that moves with the broker."""
    return cluster.vips[spec.vip] if spec.vip else cluster.service_vip


def files(site: Site, spec: MessagingSpec) -> tuple[NodeFile, ...]:
    """Everything that the broker reads."""
    return (
        cookie_file(site),
        NodeFile(CONFIG, rabbitmq.emit(_config(site, spec)).encode()),
        NodeFile(ADVANCED, erlang.emit(_advanced()).encode()),
        NodeFile(ENVIRONMENT, environment.emit(_environment(spec)).encode()),
        NodeFile(DEFINITIONS, definitions(site, "classic"), 0o640, "root", "rabbitmq", secret=True),
        NodeFile(BROKER_DROP_IN, systemd.emit(_broker_drop_in(site)).encode()),
        NodeFile(EPMD_DROP_IN, systemd.emit(_epmd_drop_in()).encode()),
        script("rabbitmq", CODE_SCRIPT),
        *(script("zed", path, 0o644) for path in patches(site)),
        *shipped([AGENT]))


def patches(site: Site) -> tuple[str, ...]:
    """The Erlang files that the broker evaluates at boot. Only RabbitMQ 3.10, which has no Khepri, gets any.
    """
    return PATCHES if Patch.RABBITMQ in site.distribution.patches else ()


def _config(site: Site, spec: MessagingSpec) -> rabbitmq.Document:
    memory = ({"vm_memory_high_watermark.absolute": f"{spec.memory_limit_mb}MB"} if spec.memory_limit_mb
              else {"vm_memory_high_watermark.relative": spec.memory_share})
    return rabbitmq.document({
        "cluster_name": site.cluster.name,
        "listeners.tcp.vip": f"{vip_of(site.cluster, spec).address}:{PORT}",
        # The resource agent's monitor closes the connection after the AMQP greeting.
        "log.connection.level": "error",
        "loopback_users.guest": True,
        "load_definitions": DEFINITIONS,
        "heartbeat": round(site.timers.seconds("rabbitmq.heartbeat")),
        **memory,
        "disk_free_limit.absolute": f"{spec.disk_reserve_mb}MB",
    })


def _advanced() -> erlang.Term:
    """Distribution listens on loopback, because only local tools use it."""
    address = erlang.Tuple(tuple(int(part) for part in HERE.split(".")))
    return erlang.proplist({"kernel": erlang.proplist({"inet_dist_use_interface": address})})


def _environment(spec: MessagingSpec) -> environment.Document:
    """The node name is part of the data directory's name, so it must not contain the host name."""
    schedulers = f" +S {spec.schedulers}:{spec.schedulers}" if spec.schedulers else ""
    return environment.document({"NODENAME": NODENAME, "ERL_EPMD_ADDRESS": HERE, "PLUGINS_DIR": PLUGINS,
                                 "SERVER_ADDITIONAL_ERL_ARGS": f"-pa {CODE}{schedulers}"})


def _broker_drop_in(site: Site) -> systemd.Document:
    preparations = list(given_to("rabbitmq", DATADIR))
    if patches(site):
        variable = evaluating(*patches(site))
    else:
        variable = f"RABBITMQ_FEATURE_FLAGS={','.join(FEATURE_FLAGS)}"
        preparations.append(_WRITE_SYNCHRONOUSLY)
    return systemd.document({
        "Unit": {"StartLimitIntervalSec": 0},
        "Service": {
            # + runs it as root.
            "ExecStartPre": ["+" + systemd.command(each) for each in preparations],
            "Environment": variable,
            "ExecStartPost": WRITTEN,
            # Debian's ExecStop starts a second Erlang VM to do what SIGTERM does.
            "ExecStop": "",
            # Pacemaker decides where a failed broker restarts.
            "Restart": "no",
            "TimeoutStartSec": "infinity",
            "TimeoutStopSec": STOP_S,
        }})


def _epmd_drop_in() -> systemd.Document:
    return systemd.document({"Socket": {"ListenStream": ["", f"{HERE}:{EPMD_PORT}"]}})
