"""The broker's files on each controller.

Host names resolve to the management network, but cluster traffic must use the replication network. The broker
and its tools therefore get their own hosts table, Erlang's inetrc.
"""

from __future__ import annotations

from ipaddress import IPv4Address

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Patch
from fournines.formats import environment, erlang, rabbitmq, systemd
from fournines.formats.document import Scalar
from fournines.layers.common import backends, tls
from fournines.layers.common.daemon_unit import AS_OTHER_USERS, daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import ENGINE_NICE
from fournines.layers.rabbitmq.accounts import site_definitions
from fournines.layers.rabbitmq.spec import MessagingSpec

PORT, DISTRIBUTION_PORT, EPMD_PORT = backends.BROKER_PORT, 25672, 4369
COOKIE_SECRET = "messaging.cookie"  # noqa: S105 - its name in the secret store
BROKER_UNIT, EPMD_UNIT = "rabbitmq-server.service", "epmd.socket"
COOKIE = "/var/lib/rabbitmq/.erlang.cookie"
CONFIG, ADVANCED = "/etc/rabbitmq/rabbitmq.conf", "/etc/rabbitmq/advanced.config"
ENVIRONMENT = "/etc/rabbitmq/rabbitmq-env.conf"
INETRC, DEFINITIONS = "/etc/rabbitmq/inetrc", "/etc/rabbitmq/definitions.json"
BROKER_DROP_IN = f"/etc/systemd/system/{BROKER_UNIT}.d/fournines.conf"
EPMD_DROP_IN = f"/etc/systemd/system/{EPMD_UNIT}.d/fournines.conf"
LOAD_CODE = "/usr/lib/fournines/rabbitmq_code.erl"
METRICS_PORT = 15692
# Not the package's file: a plugin left enabled there after metrics are turned off would listen everywhere.
PLUGINS = "/etc/rabbitmq/fournines_plugins"
BROKER_FILES = (COOKIE, CONFIG, ADVANCED, ENVIRONMENT, INETRC, BROKER_DROP_IN)
TELL_LEADERS = "/usr/lib/fournines/rabbitmq_leaders.erl"   # clustered brokers only
EPMD_FILES = (EPMD_DROP_IN,)
WATCHDOG_UNIT, WATCHDOG = "fournines-broker-guard.service", "/usr/lib/fournines/broker_guard.py"
WATCHDOG_UNIT_FILE = f"/etc/systemd/system/{WATCHDOG_UNIT}"
DRAIN = "/usr/lib/fournines/drain.erl"
WATCHDOG_QUERIES = ("/usr/lib/fournines/broker_guard.erl", "/usr/lib/fournines/lost_consumers.erl", DRAIN)
WATCHDOG_FILES = (WATCHDOG_UNIT_FILE, WATCHDOG, *WATCHDOG_QUERIES)
IDENTITY = tls.Identity("/etc/rabbitmq/tls", group="rabbitmq", combined=True)
DISTRIBUTION_TLS = "/etc/rabbitmq/inter_node_tls.config"
RELAY_UNIT, RELAY_PORT = "fournines-erl-call-relay.service", 25671
RELAY = "/usr/lib/fournines/erl_call_relay.py"
RELAY_FILES = (f"/etc/systemd/system/{RELAY_UNIT}", RELAY)
SYNC_QUEUES = "/usr/lib/fournines/rabbitmq_sync.erl"

_IPPROTO_TCP, _TCP_USER_TIMEOUT = 6, 18     # netinet/in.h, linux/tcp.h
LOAD_TABLES_ATTEMPTS, LOAD_TABLES_S = 10, 30.0
# A quorum queue frees its log only up to a checkpoint. RabbitMQ 4.0.5 takes the first after 8192 entries and
# then one every 4096, whatever their size (rabbitmq-server issue 13113). 64 is Ra's minimum from 4.0.8 on.
CHECKPOINT_ENTRIES = 64
_CHECKPOINT_PAUSE_MS, _CHECKPOINT_MAX_ENTRIES = 1000, 666_667   # RabbitMQ's defaults
# The volume's mount point. The HA Guide mounts it one level higher, which hides the Erlang cookie.
DATADIR = "/var/lib/rabbitmq/mnesia"
# RabbitMQ does not sync a new virtual host's files. After a power loss within about 30 s they are empty, and
# every start hangs (rabbitmq-server issue 16847; seen with 3.10.8).
WRITTEN = systemd.command(["/bin/sync", "--file-system", DATADIR])


def member(node: str) -> str:
    """The Erlang node name of the broker on that node."""
    return f"rabbit@{node}"


def query_address(cluster: Cluster, node: Node) -> str:
    """Where erl_call on that node reaches its broker, as ``ADDRESS:PORT``."""
    return f"127.0.0.1:{RELAY_PORT}" if cluster.tls.backends else f"{node.replication}:{DISTRIBUTION_PORT}"


def replicas(members: int) -> int:
    """The replica count of a quorum queue: one per broker, but at most five, because each slows writes."""
    return min(members, 5)


def cookie_file(site: Site) -> NodeFile:
    """The broker reads it at its start, and its tools each time."""
    return NodeFile(COOKIE, site.secret(COOKIE_SECRET).encode(), 0o400, "rabbitmq", "rabbitmq", secret=True)


def definitions(site: Site, queue_type: str = "quorum") -> bytes:
    """The accounts and policies that a broker loads at its start."""
    return rabbitmq.emit_definitions(site_definitions(site, queue_type)).encode()


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Everything that the broker on ``node`` reads."""
    spec = site.cluster.spec(MessagingSpec) or MessagingSpec()
    return (
        cookie_file(site),
        NodeFile(CONFIG, rabbitmq.emit(_config(site, node, spec)).encode()),
        NodeFile(ADVANCED, erlang.emit(_advanced(site, node)).encode()),
        NodeFile(ENVIRONMENT, environment.emit(_environment(site, node, spec)).encode()),
        NodeFile(INETRC, _inetrc(site).encode()),
        *(NodeFile(path, b"[rabbitmq_prometheus].\n") for path in plugin_files(site)),
        NodeFile(DEFINITIONS, definitions(site), 0o640, "root", "rabbitmq", secret=True),
        NodeFile(BROKER_DROP_IN, systemd.emit(_broker_drop_in(site)).encode()),
        *(script("zed", path, 0o644) for path in patches(site)),
        script("rabbitmq", SYNC_QUEUES, 0o644),
        NodeFile(EPMD_DROP_IN, systemd.emit(_epmd_drop_in(node)).encode()),
        _watchdog_unit(site, node),
        script("rabbitmq", WATCHDOG),
        *(script("rabbitmq", path, 0o644) for path in WATCHDOG_QUERIES),
        *(_tls_files(site, node) if site.cluster.tls.backends else ()),
    )


def _tls_files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Brokers and rabbitmqctl present the node's certificate to each other."""
    both: dict[str, erlang.Term] = {"cacertfile": IDENTITY.ca, "certfile": IDENTITY.certificate,
                                    "keyfile": IDENTITY.key, "verify": erlang.Atom("verify_peer")}
    options = erlang.proplist({
        "server": erlang.proplist({**both, "fail_if_no_peer_cert": erlang.boolean(True)}),
        "client": erlang.proplist(both)})
    return (*IDENTITY.files(site, node), NodeFile(DISTRIBUTION_TLS, erlang.emit(options).encode()),
            _relay_unit(site, node),
            script("rabbitmq", RELAY))


def plugin_files(site: Site) -> tuple[str, ...]:
    """The list of enabled plugins, if the brokers have metrics."""
    return (PLUGINS,) if has_metrics(site.cluster) else ()


def has_metrics(cluster: Cluster) -> bool:
    """For a Prometheus of the operator's, or for the layer monitoring."""
    return cluster.specs.messaging.metrics or backends.is_monitored(cluster)


def metrics_address(cluster: Cluster, node: Node) -> str:
    """Where a broker serves them."""
    return backends.metrics_address(node, for_clients=cluster.specs.messaging.metrics)


def patches(site: Site) -> tuple[str, ...]:
    """The Erlang files that a clustered broker evaluates at boot. Only RabbitMQ 3.10 gets any."""
    return (LOAD_CODE, TELL_LEADERS) if Patch.RABBITMQ in site.distribution.patches else ()


def evaluating(*files: str, expressions: tuple[str, ...] = ()) -> str:
    """The environment setting that makes Erlang evaluate these files and expressions before RabbitMQ starts.

    Erlang splits the variable into words and removes unescaped quotes, so an expression may contain neither.
    """
    of_files = [f'file:eval(\\"{file}\\")' for file in files]
    flags = [f"-eval {expression}." for expression in (*of_files, *expressions)]
    return systemd.word("ERL_AFLAGS=" + " ".join(flags))


def _takes_checkpoints(site: Site) -> bool:
    return site.distribution.rabbitmq >= (4, 0)


def _checkpoint_expressions(site: Site) -> tuple[str, ...]:
    """How often a queue asks Ra for a checkpoint. RabbitMQ reads that only from a persistent term."""
    if not _takes_checkpoints(site):
        return ()
    limits = f"{{{_CHECKPOINT_PAUSE_MS},{CHECKPOINT_ENTRIES},{_CHECKPOINT_MAX_ENTRIES}}}"
    return (f"persistent_term:put(quorum_queue_checkpoint_config,{limits})",)


def _config(site: Site, node: Node, spec: MessagingSpec) -> rabbitmq.Document:
    peers = {f"cluster_formation.classic_config.nodes.{number}": member(name)
             for number, name in enumerate(site.controllers, 1)}
    memory = ({"vm_memory_high_watermark.absolute": f"{spec.memory_limit_mb}MB"} if spec.memory_limit_mb
              else {"vm_memory_high_watermark.relative": spec.memory_share})
    return rabbitmq.document({
        "cluster_name": site.cluster.name,
        "cluster_formation.peer_discovery_backend": "classic_config",
        **peers,
        "cluster_partition_handling": "pause_minority",
        **_listeners(site.cluster, node),
        # HAProxy's checks open and close several AMQP connections a second. Each would log a warning.
        "log.connection.level": "error",
        "loopback_users.guest": True,
        "load_definitions": DEFINITIONS,
        "net_ticktime": round(site.timers.seconds("rabbitmq.net_ticktime")),
        "heartbeat": round(site.timers.seconds("rabbitmq.heartbeat")),
        **memory,
        **({"prometheus.tcp.ip": metrics_address(site.cluster, node), "prometheus.tcp.port": METRICS_PORT}
           if has_metrics(site.cluster) else {}),
        "disk_free_limit.absolute": f"{spec.disk_reserve_mb}MB",
        # Every message stays in memory until this log is full, and a start replays it. Default: 512 MiB.
        "raft.wal_max_size_bytes": min(128, (spec.memory_limit_mb or 512) // 4) << 20,
        # After a clean stop of all brokers, the others wait for the one that stopped last.
        "mnesia_table_loading_retry_limit": LOAD_TABLES_ATTEMPTS,
        "mnesia_table_loading_retry_timeout": round(LOAD_TABLES_S * 1000),
    })


def _listeners(cluster: Cluster, node: Node) -> dict[str, Scalar]:
    """Clients log in with a password, so they need no certificate."""
    plain: dict[str, Scalar] = ({"listeners.tcp.management": f"{node.management}:{PORT}"}
                                if backends.accepts_plain_text(cluster) else {"listeners.tcp": "none"})
    if not cluster.tls.backends:
        return plain
    return {**plain, "listeners.ssl.management": f"{node.management}:{backends.BROKER_TLS_PORT}",
            "ssl_options.cacertfile": IDENTITY.ca, "ssl_options.certfile": IDENTITY.certificate,
            "ssl_options.keyfile": IDENTITY.key, "ssl_options.verify": "verify_none"}


def _advanced(site: Site, node: Node) -> erlang.Term:
    options = erlang.List((_user_timeout(site),))
    # For the connection to a peer's epmd: without a timeout, each call to a lost broker waits 7 s
    # (net_setuptime). -erl_epmd_port would avoid epmd, but also keep the peers from answering rabbitmqctl.
    no_delay = erlang.Tuple((erlang.Atom("nodelay"), erlang.Atom("true")))   # RabbitMQ's default
    queues: dict[str, erlang.Term] = {"quorum_cluster_size": replicas(len(site.controllers))}
    if _takes_checkpoints(site):   # Ra refuses earlier ones. A replica keeps the value of its creation.
        queues["quorum_min_checkpoint_interval"] = CHECKPOINT_ENTRIES
    return erlang.proplist({
        "kernel": erlang.proplist({
            "inet_dist_use_interface": _address(node.replication),
            "inet_dist_listen_options": options,
            "inet_dist_connect_options": options,
            "inet_default_connect_options": erlang.List((no_delay, _user_timeout(site)))}),
        "rabbit": erlang.proplist(queues),
        "aten": erlang.proplist({"poll_interval": site.timers.ms("rabbitmq.aten_poll_interval")}),
    })


def _user_timeout(site: Site) -> erlang.Term:
    """``{raw, Protocol, Option, Value}``; see inet:setopts/2. The value is a native C integer, which is
    little-endian on all Debian architectures except s390x."""
    value = site.timers.ms("rabbitmq.peer_user_timeout").to_bytes(4, "little")
    return erlang.Tuple((erlang.Atom("raw"), _IPPROTO_TCP, _TCP_USER_TIMEOUT, value))


def _environment(site: Site, node: Node, spec: MessagingSpec) -> environment.Document:
    """Read by the server and by rabbitmqctl, which must resolve node names the same way."""
    resolver = f'-kernel inetrc "{INETRC}"'
    if site.cluster.tls.backends:
        resolver += f" -proto_dist inet_tls -ssl_dist_optfile {DISTRIBUTION_TLS}"
    schedulers = f" +S {spec.schedulers}:{spec.schedulers}" if spec.schedulers else ""
    return environment.document({
        "NODENAME": member(node.name),
        "ERL_EPMD_ADDRESS": node.replication,
        **({"ENABLED_PLUGINS_FILE": PLUGINS} if has_metrics(site.cluster) else {}),
        "SERVER_ADDITIONAL_ERL_ARGS": resolver + schedulers,
        # RabbitMQ 4 passes these through ERL_FLAGS, where Erlang removes bare quotes.
        "CTL_ERL_ARGS": resolver.replace('"', '\\"') if site.distribution.rabbitmq >= (4, 0) else resolver,
    })


def _inetrc(site: Site) -> str:
    """Erlang's hosts table. See Inet Configuration in the ERTS User's Guide."""
    hosts = [(node.replication, node.name) for node in site.cluster.controllers]
    terms: list[erlang.Term] = [
        erlang.Tuple((erlang.Atom("host"), _address(address), erlang.List((name,))))
        for address, name in (*hosts, (IPv4Address("127.0.0.1"), "localhost"))]
    terms.append(erlang.pair("lookup", erlang.List((erlang.Atom("file"), erlang.Atom("native")))))
    return erlang.emit(*terms)


def _address(address: IPv4Address) -> erlang.Tuple:
    return erlang.Tuple(tuple(address.packed))


def _broker_drop_in(site: Site) -> systemd.Document:
    waiting_s = LOAD_TABLES_ATTEMPTS * LOAD_TABLES_S
    return systemd.document({
        "Unit": {
            "After": "network-online.target",
            "Wants": "network-online.target",
            "StartLimitIntervalSec": 0,   # keep retrying, even if the peers return hours later
        },
        "Service": {
            "Restart": "on-failure",
            "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "Nice": ENGINE_NICE,
            "Environment": evaluating(*patches(site), SYNC_QUEUES, expressions=_checkpoint_expressions(site)),
            "ExecStartPost": WRITTEN,
            "TimeoutStartSec": waiting_s + 300,
        },
    })


def _epmd_drop_in(node: Node) -> systemd.Document:
    """epmd reveals the distribution port to any client, so it listens only on replication and loopback."""
    addresses = dict.fromkeys((str(node.replication), "127.0.0.1"))
    return systemd.document({"Socket": {
        "ListenStream": ["", *(f"{address}:{EPMD_PORT}" for address in addresses)],
        "FreeBind": True,
    }})


def _relay_unit(site: Site, node: Node) -> NodeFile:
    command = (RELAY, RELAY_PORT, f"{node.replication}:{DISTRIBUTION_PORT}", IDENTITY.key, IDENTITY.ca)
    return daemon_unit(site, RELAY_UNIT, "TLS relay from erl_call to the local RabbitMQ", command,
                       further={"User": "rabbitmq"})


def _watchdog_unit(site: Site, node: Node) -> NodeFile:
    """It asks as the broker's user, measures the broker's disk, and records in /run that it is full."""
    poll_s = f"{site.timers.seconds('rabbitmq.net_ticktime'):g}"
    command = (WATCHDOG, query_address(site.cluster, node), poll_s,
               member(node.name), *map(member, site.controllers))
    return daemon_unit(site, WATCHDOG_UNIT, "RabbitMQ watchdog: restarts a partitioned or stuck broker",
                       command, after=BROKER_UNIT, capabilities=(*AS_OTHER_USERS, "CAP_DAC_READ_SEARCH"),
                       further={"ReadWritePaths": "/run"})
